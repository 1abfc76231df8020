#!/usr/bin/env bash
# Keeps the PostgreSQL table accounts_copy equal to the table accounts, through Kafka and without Java. It changes
# some rows and compares the tables. In a terminal it then keeps running, so that you can make your own changes.
# On Debian it installs PostgreSQL if it is missing. It starts its own server, with the data in a temporary directory.
set -euo pipefail
cd "$(dirname "$0")/../.."

# shellcheck source=examples/servers.sh
. examples/servers.sh
start_servers postgresql
url=$(cat "$dir/urls")
address=postgresql://postgres@127.0.0.1:$(port "$url")/g
sql() { psql -X -q -v ON_ERROR_STOP=1 "$address" "$@"; }
sql -f examples/databases/accounts.sql -f examples/databases/status.sql \
  -c 'CREATE TABLE accounts_copy (LIKE accounts INCLUDING ALL)'

# The example's files, with the address of this server.
capture_settings "$url" >"$dir/postgresql-changes.properties"
sed -e "s|^connection.url=.*|connection.url=$url|" -e '/^connection.user=/d' -e '/^connection.password=/d' \
  examples/databases/postgresql-copy.properties >"$dir/postgresql-copy.properties"
start_troupe "$dir/postgresql-changes.properties" "$dir/postgresql-copy.properties"

# await_copy TITLE waits until the tables are equal, and prints the copy.
await_copy() {
  local difference='(TABLE accounts EXCEPT TABLE accounts_copy) UNION (TABLE accounts_copy EXCEPT TABLE accounts)'
  for _ in $(seq 1 300); do
    kill -0 "$troupe" 2>/dev/null || break
    if [ "$(sql -At -c "SELECT count(*) FROM ($difference) AS difference")" = 0 ]; then
      echo "$1"
      sql -c 'SELECT * FROM accounts_copy ORDER BY id'
      return
    fi
    sleep 0.2
  done
  cat "$dir/log" >&2
  echo "The tables still differ." >&2
  exit 1
}

await_copy "The copy after the snapshot:"
sql -c "INSERT INTO accounts (id, owner, balance) VALUES (4, 'Dana', 7.25)" \
  -c 'UPDATE accounts SET balance = balance + 100 WHERE id = 1' \
  -c 'UPDATE accounts SET id = 30 WHERE id = 3' \
  -c 'DELETE FROM accounts WHERE id = 2'
await_copy "The copy after an insert, an update, a changed key and a delete:"

if [ -t 0 ]; then
  echo "To make your own changes, run this in another terminal: psql $address"
  read -r -p "Press Enter to stop. "
fi
