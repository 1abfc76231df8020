// Package s3 writes topics to S3 and compatible object stores, and restores them. It takes the class names and the
// settings of Confluent's and Aiven's connectors, and writes the same objects.
package s3

import (
	"context"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/objects/engine"
	"github.com/troupeio/troupe/connectors/internal/objects/sink"
	"github.com/troupeio/troupe/connectors/internal/s3/store"
	"github.com/troupeio/troupe/connectors/s3/internal/restore"
)

const metricPrefix = "troupe_s3_"

const (
	high, medium, low = configdef.High, configdef.Medium, configdef.Low

	text, boolean, integer = configdef.String, configdef.Boolean, configdef.Int
	long, secret, list     = configdef.Long, configdef.PasswordType, configdef.List
)

type key = configdef.Key

// Plugins returns the connectors.
func Plugins() []connectors.Plugin {
	return []connectors.Plugin{confluentPlugin(), aivenPlugin(), restore.Plugin()}
}

// connection returns a sink's access to a bucket.
func connection(config store.Config) sink.Connection {
	return sink.Connection{
		Open:  func() (engine.Store, error) { return store.New(config) },
		Check: func(ctx context.Context) error { return checkBucket(ctx, config) },
		Pause: config.Pause, BucketSetting: config.Settings.Bucket,
	}
}

// checkBucket sends one request to the bucket.
func checkBucket(ctx context.Context, config store.Config) error {
	config.Attempts = 1
	client, err := store.New(config)
	if err != nil {
		return err
	}
	defer client.Close()
	return client.CheckBucket(ctx)
}
