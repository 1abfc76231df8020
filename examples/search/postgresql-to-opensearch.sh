#!/usr/bin/env bash
# Keeps an OpenSearch index equal to the PostgreSQL table accounts, through Kafka and without a Java plugin. It changes
# some rows and compares the index with the table. In a terminal it then keeps running, so that you can make your own
# changes. It installs PostgreSQL (on Debian) and OpenSearch (with micromamba) if they are missing. It starts its own
# servers, with the data in temporary directories, and stops them.
set -euo pipefail
cd "$(dirname "$0")/../.."

# shellcheck source=examples/servers.sh
. examples/servers.sh
start_servers postgresql opensearch
postgresql=$(sed -n 1p "$dir/urls") opensearch=$(sed -n 2p "$dir/urls")
address=postgresql://postgres@127.0.0.1:$(port "$postgresql")/g
search="$opensearch/shop.public.accounts/_search?size=100"
sql() { psql -X -q -v ON_ERROR_STOP=1 "$address" "$@"; }
sql -f examples/databases/accounts.sql -f examples/databases/status.sql

# The example's files, with the addresses of these servers.
capture_settings "$postgresql" >"$dir/changes.properties"
sed "s|^connection.url=.*|connection.url=$opensearch|" examples/search/opensearch-index.properties \
  >"$dir/index.properties"
start_troupe "$dir/changes.properties" "$dir/index.properties"

# documents RESPONSE QUERY runs a query in which "documents" are the hits of a search response, as rows.
documents() {
  sql -v response="$1" "${@:3}" <<SQL
WITH documents AS (
  SELECT (hit ->> '_id')::integer AS id, (hit #>> '{_source,owner}')::varchar AS owner,
    (hit #>> '{_source,balance}')::decimal(12,2) AS balance,
    timestamp 'epoch' + ((hit #>> '{_source,changed}') || ' microseconds')::interval AS changed,
    (hit #>> '{_source,status}')::varchar AS status
  FROM json_array_elements(:'response'::json #> '{hits,hits}') AS hit)
$2;
SQL
}

# await_index TITLE waits until the index equals the table, and prints its documents.
await_index() {
  local response difference='(TABLE accounts EXCEPT TABLE documents) UNION (TABLE documents EXCEPT TABLE accounts)'
  for _ in $(seq 1 300); do
    kill -0 "$troupe" 2>/dev/null || break
    if response=$(curl -fs --noproxy '*' "$search") &&
      [ "$(documents "$response" "SELECT count(*) FROM ($difference) AS difference" -At)" = 0 ]; then
      echo "$1"
      documents "$response" 'SELECT * FROM documents ORDER BY id'
      return
    fi
    sleep 0.3
  done
  cat "$dir/log" >&2
  echo "The index still differs from the table: $response" >&2
  exit 1
}

await_index "The index after the snapshot:"
sql -c "INSERT INTO accounts (id, owner, balance) VALUES (4, 'Dana', 7.25)" \
  -c 'UPDATE accounts SET balance = balance + 100 WHERE id = 1' \
  -c 'UPDATE accounts SET id = 30 WHERE id = 3' \
  -c 'DELETE FROM accounts WHERE id = 2'
await_index "The index after an insert, an update, a changed key and a delete:"

if [ -t 0 ]; then
  echo "To make your own changes, run this in another terminal: psql $address"
  echo "To see the index: curl '$search&pretty'"
  read -r -p "Press Enter to stop. "
fi
