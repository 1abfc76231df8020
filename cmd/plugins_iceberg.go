//go:build !troupe_minimal || troupe_iceberg

package cmd

import "github.com/troupeio/troupe/connectors/iceberg"

func init() { linkFamily("iceberg", iceberg.Plugins) }
