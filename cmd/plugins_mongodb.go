//go:build !troupe_minimal || troupe_mongodb

package cmd

import "github.com/troupeio/troupe/connectors/mongodb"

func init() { linkFamily("mongodb", mongodb.Plugins) }
