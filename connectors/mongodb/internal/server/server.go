// Package server connects to MongoDB with the settings of the Java connectors, and classifies its errors.
package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/readpref"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/tlsconfig"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/confine"
)

const (
	// selectionTimeout is shorter than the driver's default, so that a task reports an outage soon.
	selectionTimeout = 5 * time.Second
	// closeTimeout bounds the release of cursors and sessions, which the server also expires by itself.
	closeTimeout = time.Second
)

// Store is a Java key store or trust store.
type Store struct{ Setting, Path, Password string }

// Settings describes a connection.
type Settings struct {
	*URI
	KeyStore, TrustStore Store
	TLS, AnyHost         bool // in addition to the options of the URI
	// Adjust applies the connector's other settings after the URI.
	Adjust func(*options.ClientOptions)
}

// CheckFiles returns a [configdef.Error] if the worker forbids a file of the settings.
func (s *Settings) CheckFiles() error {
	files := []Store{s.KeyStore, s.TrustStore}
	for _, path := range s.files {
		files = append(files, Store{Setting: s.setting, Path: path})
	}
	for _, f := range files {
		if err := confine.Check(f.Path, confine.Read); f.Path != "" && err != nil {
			return configdef.ErrorOn(f.Setting, "%s: %v", f.Setting, err)
		}
	}
	return nil
}

// Client is a pool of connections.
type Client struct {
	*mongo.Client
	uri     *URI
	reading *readpref.ReadPref
}

// Connect returns a client. It resolves SRV names, but does not wait for a server.
func (s *Settings) Connect() (*Client, error) {
	c := &Client{uri: s.URI}
	o, err := s.clientOptions()
	if err == nil {
		c.reading = cmp.Or(o.ReadPreference, readpref.Primary())
		c.Client, err = mongo.Connect(o)
	}
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return nil, c.Explain(err)
	} else if err != nil {
		return nil, advice.With(connectors.ConfigError("the connection of %s: %v", s.setting, err),
			advice.Configuration, advice.Edit("Correct the connection string or the TLS settings.", s.setting))
	}
	return c, nil
}

func (s *Settings) clientOptions() (*options.ClientOptions, error) {
	text, err := s.forDriver()
	if err := cmp.Or(err, s.CheckFiles()); err != nil {
		return nil, err
	}
	o := options.Client().SetAppName("troupe").SetServerSelectionTimeout(selectionTimeout).ApplyURI(text)
	if s.Adjust(o); o.TLSConfig != nil || s.TLS {
		o.TLSConfig, err = s.tlsConfig(cmp.Or(o.TLSConfig, &tls.Config{}))
	}
	return o, err
}

// tlsConfig combines the stores with the PEM files of the URI.
func (s *Settings) tlsConfig(fromURI *tls.Config) (*tls.Config, error) {
	props := map[string]string{}
	for name, store := range map[string]Store{"ssl.keystore": s.KeyStore, "ssl.truststore": s.TrustStore} {
		if store.Path != "" {
			props[name+".location"] = store.Path
		}
		if store.Path != "" && store.Password != "" {
			props[name+".password"] = store.Password
		}
	}
	if path := s.files["tlscafile"]; path != "" && s.TrustStore.Path == "" {
		props["ssl.truststore.location"], props["ssl.truststore.type"] = path, "PEM"
	}
	if s.AnyHost || s.anyHost {
		props["ssl.endpoint.identification.algorithm"] = ""
	}
	c, err := tlsconfig.NewClient(props, tlsconfig.JVMTrustStore|tlsconfig.JVMKeyStore)
	if err != nil {
		return nil, errors.New(strings.NewReplacer("ssl.keystore.location", s.KeyStore.Setting,
			"ssl.truststore.location", s.TrustStore.Setting).Replace(err.Error()))
	}
	if fromURI.Certificates != nil {
		c.Certificates, c.GetClientCertificate = fromURI.Certificates, nil
	}
	return c, nil
}

// Validate logs in, runs check, and returns the error by setting.
func (s *Settings) Validate(ctx context.Context, check func(*Client) error) map[string][]string {
	c, err := s.Connect()
	if err == nil {
		defer c.Close()
		_, err = c.Run(ctx, "admin", document.Of("ping", 1))
	}
	if err == nil {
		err = check(c)
	}
	if err == nil {
		return nil
	}
	setting, a := s.setting, advice.Of(err)
	if len(a.Cures) > 0 && len(a.Cures[0].Edit) > 0 {
		setting = a.Cures[0].Edit[0]
	}
	return map[string][]string{setting: {strings.TrimSpace(strings.TrimSuffix(err.Error(), ".") + ". " + a.Text())}}
}

// Close closes the connections. c may be nil.
func (c *Client) Close() {
	if c != nil {
		Release(c.Disconnect)
	}
}

// Release calls a function that closes a resource of the driver, and ignores its error.
func Release(closer func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	_ = closer(ctx)
}

// Run runs a command that only reads.
func (c *Client) Run(ctx context.Context, database string, command document.Doc) (document.Doc, error) {
	raw, err := c.Database(database).RunCommand(ctx, bson.Raw(command),
		options.RunCmd().SetReadPreference(c.reading)).Raw()
	return document.Doc(raw), c.Explain(err)
}

// Query runs a command that returns a cursor.
func (c *Client) Query(ctx context.Context, database string, command document.Doc) (*mongo.Cursor, error) {
	cursor, err := c.Database(database).RunCommandCursor(ctx, bson.Raw(command),
		options.RunCmd().SetReadPreference(c.reading))
	return cursor, c.Explain(err)
}

// List returns all results of [Client.Query].
func (c *Client) List(ctx context.Context, database string, command document.Doc) (all []document.Doc, _ error) {
	cursor, err := c.Query(ctx, database, command)
	if err != nil {
		return nil, err
	}
	defer Release(cursor.Close)
	for cursor.Next(ctx) {
		all = append(all, append(document.Doc(nil), cursor.Current...))
	}
	return all, c.Explain(cursor.Err())
}

// Namespace names a collection, or a database if Collection is empty.
type Namespace struct{ Database, Collection string }

// ParseNamespace is the inverse of [Namespace.String].
func ParseNamespace(name string) (n Namespace) {
	n.Database, n.Collection, _ = strings.Cut(name, ".")
	return n
}

// String returns "database.collection".
func (n Namespace) String() string {
	if n.Collection == "" {
		return n.Database
	}
	return n.Database + "." + n.Collection
}
