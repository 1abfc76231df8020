- cases: ["*/resume_key_change"]
  reason: A restart loses the tombstone or the row with the new key. Troupe sends exactly the rest.

- cases: ["*/resume_transaction_metadata", "*/resume_without_gtids", "*/resume_interleaved", "*/resume_truncate_and_message"]
  reason: A restart repeats a record. Troupe sends exactly the rest.

- cases: ["postgres/quiet_tables*"]
  reason: The slot holds WAL while only other tables change. Troupe confirms the idle position.
  set:
    /steps/4/sql: ["CREATE TABLE other AS SELECT generate_series(1, 1000) i, pg_current_wal_insert_lsn() l"]
    /steps/10/query: SELECT confirmed_flush_lsn > (SELECT max(l) FROM other) FROM pg_replication_slots
    /steps/10/rows: [[t]]

- cases: [postgres/slot_ahead_no_validation, postgres/slot_ahead_trust_offset]
  reason: The changes between the offset and the slot are skipped silently. Troupe fails.
  set: {/steps/7/records: [], /steps/7/fails: slot}

- cases: [postgres/slot_ahead_trust_slot, postgres/slot_ahead_trust_greater_lsn]
  reason: Troupe warns about the gap that the user has accepted.
  set: {/steps/7/warns: slot}

- cases: ["*/history_missing"]
  reason: A lost history fails the task. Troupe reads the table's definition again, also in the mode recovery.
  remove: [/steps/7/error, /steps/7/logged]
  set:
    /steps/7/records: &gap [{table: a, key: {id: 3}, op: c, after: {id: 3, v: in the gap, "n": 1}}]
    /steps/8: {stop: true}
    /steps/9: {start: {snapshot.mode: recovery}, fromRecord: 1, records: *gap}

- cases: ["*/file_and_position_only"]
  reason: An offset without GTIDs fails the task. Troupe continues at the start of the offset's transaction.
  remove: [/steps/6/error, /steps/6/logged]
  set:
    /steps/6/records:
      - {table: a, key: {id: 2}, op: c, after: {id: 2, v: b, "n": 1}}
      - {table: a, key: {id: 3}, op: c, after: {id: 3, v: in the gap, "n": 1}}

- cases: [mariadb/purged_when_needed]
  reason: The task fails on a purged binlog. Troupe takes the snapshot that the mode asks for.
  remove: [/steps/11/error]
  set:
    /steps/11/records:
      - {table: a, key: {id: 1}, op: r, after: {id: 1, v: a, "n": null}, snapshot: first}
      - {table: a, key: {id: 2}, op: r, after: {id: 2, v: b, "n": 1}}
      - {table: a, key: {id: 3}, op: r, after: {id: 3, v: in the gap, "n": 1}}
      - {table: a, key: {id: 4}, op: r, after: {id: 4, v: d, "n": 1}, snapshot: last}

- cases: [postgres/publication_filtered_no_match]
  reason: Filters that match no table fail the task. Troupe waits until a table matches.
  remove: [/steps/1/error]
  set: {/steps/1/waits: No table matches}
