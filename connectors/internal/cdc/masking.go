package cdc

import (
	"strings"

	"github.com/troupeio/troupe/internal/contract"
)

var (
	_ contract.PublicSettings = (*connector)(nil)
	_ contract.PublicOffsets  = (*logConnector)(nil)
)

// IsPublicSetting implements [contract.PublicSettings]. The values of these settings list columns.
func (*connector) IsPublicSetting(name string) bool {
	return strings.HasPrefix(name, "column.mask.") || strings.HasPrefix(name, "column.truncate.")
}

// PublicOffsetMembers implements [contract.PublicOffsets]. The progress of snapshots holds primary keys and conditions,
// and applications choose the ids of XA transactions.
func (*logConnector) PublicOffsetMembers() []string {
	return []string{sentKey, sentOfKey, transactionKey, "snapshot", "snapshot_completed", "last_snapshot_record",
		// PostgreSQL
		"lsn", "lsn_proc", "lsn_commit", "lsn_events_processed", "messageType", "txId", "xmin", "ts_usec",
		"troupe_start", "troupe_tx_commit", "troupe_system_id", "troupe_timeline", "troupe_server_start",
		"troupe_slot_restart",
		// MongoDB
		"sec", "ord", "initsync",
		// MySQL and MariaDB
		"ts_sec", "file", "pos", "gtids", "row", "server_id", "event", "troupe_server", "troupe_file",
		"troupe_transaction", "troupe_table", "troupe_rows"}
}
