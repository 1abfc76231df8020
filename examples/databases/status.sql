-- A NULL in a column with a default. A copy keeps it only if every stage has replace.null.with.default=false.
ALTER TABLE accounts ADD status VARCHAR(10) DEFAULT 'new';
UPDATE accounts SET status = NULL WHERE id = 1;
