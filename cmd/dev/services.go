// Package dev has what `troupe dev` runs alongside a worker: a broker, a schema registry and
// a demonstration.
package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/troupeio/troupe/actors/telemetry"
	"github.com/troupeio/troupe/cluster/node"
	"github.com/troupeio/troupe/cmd/dev/devbroker"
	"github.com/troupeio/troupe/cmd/dev/devregistry"
	"github.com/troupeio/troupe/internal/hostcheck"
)

// Options say where the services listen and keep their data.
type Options struct {
	Data            string // a directory; "": one in the user's state directory
	Ephemeral       bool   // remove the data at the end
	Kafka, Registry string // host:port
	Logs            *telemetry.Logs
	Hosts           hostcheck.List // further names under which the registry is reached
}

// Services are a broker and a schema registry in this process.
type Services struct {
	Dir      string
	Broker   *devbroker.Broker
	Registry *devregistry.Registry

	ephemeral bool
}

// Start starts the services.
func Start(ctx context.Context, o Options) (_ *Services, err error) {
	s := &Services{Dir: o.Data, ephemeral: o.Ephemeral}
	if o.Ephemeral {
		if s.Dir, err = os.MkdirTemp("", "troupe-dev-"); err != nil {
			return nil, err
		}
	} else if s.Dir == "" {
		state, err := node.StateDir()
		if err != nil {
			return nil, fmt.Errorf("%w; --data names one", err)
		}
		s.Dir = filepath.Join(state, "dev")
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Close())
		}
	}()
	if s.Dir, err = filepath.Abs(s.Dir); err != nil {
		return nil, err
	}
	if s.Broker, err = devbroker.Start(ctx, devbroker.Options{Dir: filepath.Join(s.Dir, "kafka"), Addr: o.Kafka, Logger: o.Logs.Logger(telemetry.LogBroker)}); err != nil {
		return nil, err
	}
	// The broker's lock keeps a second process from this file too.
	s.Registry, err = devregistry.Start(ctx, devregistry.Options{File: filepath.Join(s.Dir, "schema-registry.json"), Addr: o.Registry,
		Hosts: o.Hosts, Logger: o.Logs.Logger(telemetry.LogRegistry)})
	return s, err
}

// Close stops what runs.
func (s *Services) Close() error {
	var errs []error
	if s.Registry != nil {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		errs = append(errs, s.Registry.Close(ctx))
		cancel()
	}
	if s.Broker != nil {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		errs = append(errs, s.Broker.Close(ctx))
		cancel()
	}
	if s.ephemeral {
		errs = append(errs, os.RemoveAll(s.Dir))
	}
	return errors.Join(errs...)
}

// Properties are those of a worker that uses the broker at kafka and answers REST at rest.
func Properties(kafka, rest string) map[string]string {
	return map[string]string{
		"bootstrap.servers":                 kafka,
		"group.id":                          "troupe-dev",
		"listeners":                         "http://" + rest,
		"rest.ui.enable":                    "true",
		"key.converter":                     "org.apache.kafka.connect.json.JsonConverter",
		"value.converter":                   "org.apache.kafka.connect.json.JsonConverter",
		"config.storage.topic":              "connect-configs",
		"offset.storage.topic":              "connect-offsets",
		"status.storage.topic":              "connect-status",
		"config.storage.replication.factor": "1",
		"offset.storage.replication.factor": "1",
		"status.storage.replication.factor": "1",
	}
}
