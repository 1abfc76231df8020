//go:build !troupe_minimal || troupe_mirror

package cmd

import "github.com/troupeio/troupe/connectors/mirror"

func init() { linkFamily("mirror", mirror.Plugins) }
