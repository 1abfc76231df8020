package dbcopy

import (
	"cmp"
	"maps"
	"strings"

	"github.com/troupeio/troupe/internal/tablecopy"
)

const (
	// iceberg is the kind of an address that names a REST catalog.
	iceberg = "iceberg"
	// namespaceParameter is the only parameter of such an address that is not a property of the catalog.
	namespaceParameter = "namespace"

	catalogPrefix = "iceberg.catalog."
	icebergFormat = "troupe.iceberg.table.format"
)

// setIceberg replaces the sink of a new copy by an Iceberg sink, and has the source send whole rows.
func (p *planning) setIceberg() {
	p.sink = config{
		"connector.class":                    "org.apache.iceberg.connect.IcebergSinkConnector",
		"troupe.plugin.prefer":               "native",
		tablecopy.TargetSetting:              "true",
		catalogPrefix + "type":               "rest",
		"iceberg.control.commit.interval-ms": "60000",
	}
	if p.from.kind != postgres { // a capture of MySQL requires whole rows in the binlog
		return
	}
	maps.Copy(p.source, config{
		"post.processors":                            "whole",
		"post.processors.whole.type":                 "io.debezium.processors.reselect.ReselectColumnsPostProcessor",
		"post.processors.whole.reselect.null.values": "false",
	})
	p.note("Iceberg needs whole rows, so the source queries the large values that an update leaves unchanged. " +
		"To avoid these queries for a table, run: ALTER TABLE name REPLICA IDENTITY FULL;")
}

// setCatalog applies the target's URL. A login is a pair of OAuth2 client credentials, and a password alone a token.
func (p *planning) setCatalog() {
	for name, value := range p.to.parameters {
		if name != namespaceParameter {
			p.sink[catalogPrefix+name] = value
		}
	}
	p.sink[catalogPrefix+"uri"] = p.to.catalog
	switch {
	case p.to.password == "":
	case p.to.user == "":
		p.sink[catalogPrefix+"token"] = p.to.password
	default:
		p.sink[catalogPrefix+"credential"] = p.to.user + ":" + p.to.password
	}
}

func (p *planning) namespace() string {
	return cmp.Or(p.to.parameters[namespaceParameter], strings.ReplaceAll(p.request.Name, "-", "_"))
}

// sameCatalog reports whether a stored sink writes to the request's target. The request may omit parameters.
func (p *planning) sameCatalog(sink config) bool {
	warehouse, namespace := p.to.parameters["warehouse"], p.to.parameters[namespaceParameter]
	return sink[catalogPrefix+"uri"] == p.to.catalog &&
		(warehouse == "" || warehouse == sink[catalogPrefix+"warehouse"]) &&
		(namespace == "" || strings.HasPrefix(sink[icebergFormat], namespace+"."))
}
