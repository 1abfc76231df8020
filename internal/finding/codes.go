package finding

// The codes of Troupe's own findings. They are stored and are metric labels, so none is ever renamed.
// docs/troubleshooting.md lists each one with its cure, and a test compares that list with this file.

// The codes of any connector.
const (
	MoreFindings = "more_findings"
)

// The codes that the engine raises for sinks and sources.
const (
	RecordsDeleted     = "records_deleted"
	LogTruncated       = "log_truncated"
	TopicRecreated     = "topic_recreated"
	TopicUnmatched     = "topic_unmatched"
	RecordsSkipped     = "records_skipped"
	DeadLettersDeleted = "dead_letters_deleted"
	RecordsUnaccounted = "records_unaccounted"
	CopyDiffers        = "copy_differs"
)

// The codes of MirrorMaker, which also uses the engine's.
const (
	TopicDeleted    = "topic_deleted"
	TargetTruncated = "target_truncated"
	TargetRecreated = "target_recreated"
	MirrorSetup     = "mirror_setup"
)

// The codes of converters and transforms.
const (
	NullReplaced  = "null_replaced"
	ChangeDropped = "change_dropped"
)

// The codes of the file connectors.
const (
	FileUnread   = "file_unread"
	RowsSkipped  = "rows_skipped"
	PartialRow   = "partial_row"
	TextReplaced = "text_replaced"
)

// The codes of the JDBC connectors.
const (
	PositionBeyondEnd = "position_beyond_end"
	RowsBelowPosition = "rows_below_position"
	RowsAtRisk        = "rows_at_risk"
	ColumnsSkipped    = "columns_skipped"
	ValueChanged      = "value_changed"
	UpsertKeyMismatch = "upsert_key_mismatch"
	RecordsRepeated   = "records_repeated"
	RepeatsPossible   = "repeats_possible"
)

// The codes of change data capture.
const (
	RowsMissing        = "rows_missing"
	DeletesMissed      = "deletes_missed"
	RowsRepeated       = "rows_repeated"
	ColumnValueLost    = "column_value_lost"
	ChangesNotCaptured = "changes_not_captured"
	NoTableMatches     = "no_table_matches"
	SnapshotHindered   = "snapshot_hindered"
	UnsafeKey          = "unsafe_key"
	NoReplicaIdentity  = "no_replica_identity"
	ColumnInexact      = "column_inexact"
	ColumnNotMasked    = "column_not_masked"
	PositionAtRisk     = "position_at_risk"
	WALRetained        = "wal_retained"
	CaptureSetup       = "capture_setup"
	ReaderConflict     = "reader_conflict"
	FilterIgnored      = "filter_ignored"
)

// The codes of the MongoDB sink.
const (
	IndexMissing = "index_missing"
)

// The codes of the Iceberg sink, which also uses FieldsDropped.
const (
	RecordsUnrouted = "records_unrouted"
	TableReset      = "table_reset"
	TableUpkeep     = "table_upkeep"
)

// The codes of the S3, search and HTTP connectors.
const (
	FieldsDropped    = "fields_dropped"
	TimeMisread      = "time_misread"
	ObjectReplaced   = "object_replaced"
	NamesCollide     = "names_collide"
	OriginUnchecked  = "origin_unchecked"
	RestoreSkipped   = "restore_skipped"
	ObjectsIgnored   = "objects_ignored"
	ArchiveGap       = "archive_gap"
	RestoreExpires   = "restore_expires"
	RestoreUnchecked = "restore_unchecked"
	TombstoneOrder   = "tombstone_order"
	DocumentsDropped = "documents_dropped"
	DateAsDays       = "date_as_days"

	ConflictsUnchecked = "conflicts_unchecked"
	IDsUnprotected     = "ids_unprotected"
	LateWrite          = "late_write"
	TombstonesIgnored  = "tombstones_ignored"
	ValueUnavailable   = "value_unavailable"
)
