// Package aiven implements the class io.aiven.kafka.connect.http.HttpSinkConnector.
package aiven

import (
	"context"
	"sync"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/keydef"
)

// Plugin returns the connector.
func Plugin() connectors.Plugin {
	const prefix = "io.aiven.kafka.connect.http."
	return connectors.Plugin{
		Class: prefix + "HttpSinkConnector", TaskClass: prefix + "HttpSinkTask",
		Kind: connectors.SinkKind, Version: connectors.TroupeVersion,
		Def:          definition,
		Yields:       func(string, map[string]string) bool { return true },
		LongNumbers:  true,
		NewConnector: func() connectors.Connector { return &connector{keydef.Connector{Def: definition}} },
		NewSinkTask:  func() connectors.SinkTask { return &task{} },
	}
}

var definition = sync.OnceValue(define)

// connector gives every task its whole configuration.
type connector struct{ keydef.Connector }

// Validate implements [connectors.Validator]. It reads the trust store, and sends no request: the endpoint would take
// any request for a record.
func (c *connector) Validate(_ context.Context, config map[string]string) (map[string][]string, error) {
	if v, err := definition().Parse(config); err == nil {
		return trustStoreErrors(v), nil
	}
	return nil, nil // the definition reports its own errors
}
