package finding

// The codes of Troupe's own findings. They are stored and are metric labels, so none is ever renamed.
// docs/troubleshooting.md lists each one with its cure, and a test compares that list with this file.

// The codes of any connector.
const (
	MoreFindings = "more_findings"
)

// The codes that the engine raises for sinks and sources.
const ()

// The codes of converters and transforms.
const (
	NullReplaced  = "null_replaced"
	ChangeDropped = "change_dropped"
)

// The codes of the file connectors.
const ()

// The codes of the JDBC connectors.
const ()

// The codes of change data capture.
const ()

// The codes of the S3, search and HTTP connectors.
const ()
