// Package settings declares and checks the settings of the search sinks, and reads those of each class into one
// [Config].
package settings

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/internal/awsauth"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/redact"
)

// Class is the Java class whose settings and behaviour a connector has.
type Class uint8

// The classes. Aiven renamed its class in version 4.
const (
	Confluent Class = iota
	Aiven3
	Aiven4
)

// WriteMethodKey returns the name of the setting that selects upserts.
func (c Class) WriteMethodKey() string { return choose(c, "write.method", "index.write.method") }

// ResourcesKey returns the name of the setting that maps topics to existing resources.
func (c Class) ResourcesKey() string {
	return choose(c, "topic.to.external.resource.mapping", "topic.to.existing.resource.mapping")
}

// TLSPrefix returns the prefix of the ssl.* settings.
func (c Class) TLSPrefix() string { return choose(c, "elastic.https.", "connection.") }

// Behavior is the value of a behavior.on.* setting, in lower case.
type Behavior string

// The behaviours.
const (
	Fail   Behavior = "fail"
	Ignore Behavior = "ignore"
	Warn   Behavior = "warn"
	Report Behavior = "report"
	Delete Behavior = "delete"
)

// IDSource is the source of a document's id.
type IDSource uint8

// The sources of ids.
const (
	OffsetID IDSource = iota // <topic>+<partition>+<offset>
	KeyID
	NoID // the server chooses the id
)

// Topics is a setting that holds for all topics or for some.
type Topics struct {
	All   bool
	Names []string
}

// Has reports whether the setting holds for a topic.
func (t Topics) Has(topic string) bool { return t.All || slices.Contains(t.Names, topic) }

// Stream describes the data streams that a connector writes to.
type Stream struct {
	Name            string // may contain ${topic}
	TimestampFields []string
	Template        string // Aiven's named index template, or ""
}

// NameFor returns the name of the data stream for a topic that is already in its final form.
func (s *Stream) NameFor(topic string) string {
	return strings.ReplaceAll(s.Name, topicVariable, topic)
}

// Proxy is an HTTP proxy. Without Host there is none.
type Proxy struct {
	Host     string
	Port     int
	Username string
	Password configdef.Password
}

// Config is a valid configuration of any class.
type Config struct {
	Class Class

	URLs             []*url.URL
	Username         string
	Password, APIKey configdef.Password
	AWS              awsauth.Options // requests are signed if it has a region
	AWSService       string
	Secrets          []string          // for errors to omit
	TLS              map[string]string // Kafka's ssl.* settings
	TrustAll         bool
	Proxy            Proxy
	Compress         bool

	ConnectTimeout, ReadTimeout, IdleTimeout time.Duration // the first two have no limit if they are 0

	BatchRecords, BatchBytes, InFlight, Buffered, Retries int
	Linger, FlushTimeout, Backoff                         time.Duration

	Resources    map[string]string // by topic; nil if topics are not mapped
	Stream       *Stream           // nil: indices
	IgnoreKey    Topics
	IgnoreSchema Topics
	CompactMaps  bool
	KeepNulls    bool

	IgnoredKeyID   IDSource // for the topics of IgnoreKey
	GeneratedIDs   bool     // inserts have no id
	VersionHeader  string
	Upsert         bool
	UpdateRetries  int // retry_on_conflict
	RouteByKey     bool
	RoutingPointer string

	Tombstones Behavior // Delete, Ignore or Fail; "" if Confluent's default applies, which errors.tolerance overrides
	Malformed  Behavior // "" if it is not set
	Invalid    Behavior // Warn or Fail, from drop.invalid.message; "" if it is not set
	Conflicts  Behavior // "" for Confluent's class
	Tolerant   bool     // errors.tolerance=all
}

// defaultReadTimeout replaces the Java classes' three seconds, which a bulk request often exceeds.
const defaultReadTimeout = time.Minute

// Parse reads a configuration. Its error has the class Configuration.
func (c Class) Parse(config map[string]string) (*Config, error) {
	v, err := keydef.Parse(c.Def(), config)
	if err != nil {
		return nil, err
	}
	return newConfig(c, v), nil
}

func newConfig(class Class, v *configdef.Values) *Config {
	config := v.Originals()
	c := &Config{
		Class:    class,
		Username: v.String(UsernameKey), Password: v.Password(PasswordKey), APIKey: v.Password(APIKeyKey),
		AWS: awsauth.Options{
			Region:      v.String(RegionKey),
			AccessKeyID: v.String("aws.access_key_id"), SecretAccessKey: v.Password("aws.secret_access_key").Reveal(),
			RoleARN: v.String("aws.sts.role.arn"), SessionName: v.String("aws.sts.role.session.name"),
			ExternalID:   v.String("aws.sts.role.external.id"),
			RoleDuration: time.Duration(v.Int("aws.sts.role.session.duration")) * time.Second,
		},
		AWSService: v.String("aws.service.signing.name"),
		TLS:        class.tlsSettings(v),

		ConnectTimeout: keydef.Millis(v.Long("connection.timeout.ms")),
		ReadTimeout:    defaultReadTimeout, IdleTimeout: time.Minute,

		BatchRecords: v.Int("batch.size"), BatchBytes: v.Int("bulk.size.bytes"),
		InFlight: v.Int("max.in.flight.requests"), Buffered: v.Int("max.buffered.records"),
		Retries: v.Int("max.retries"), Backoff: keydef.Millis(v.Long("retry.backoff.ms")),
		Linger: keydef.Millis(v.Long("linger.ms")), FlushTimeout: keydef.Millis(v.Long("flush.timeout.ms")),

		IgnoreKey:    Topics{v.Bool(KeyIgnoreKey), v.List("topic.key.ignore")},
		IgnoreSchema: Topics{v.Bool(SchemaIgnoreKey), v.List("topic.schema.ignore")},
		CompactMaps:  v.Bool("compact.map.entries"),
		KeepNulls:    !v.Bool(ReplaceNullKey),
		Upsert:       word(v, class.WriteMethodKey()) == "upsert",
		Tombstones:   Behavior(word(v, NullValuesKey)),
		Tolerant:     commonconfig.Parse(config).Errors.TolerateAll,
	}
	c.Secrets = redact.Secrets(config, map[string]bool{PasswordKey: true, APIKeyKey: true})
	for _, text := range v.List(URLKey) {
		c.URLs = append(c.URLs, class.parseURL(text))
	}
	if v.Given(ReadTimeoutKey) {
		c.ReadTimeout = keydef.Millis(v.Long(ReadTimeoutKey))
	}
	if c.Tombstones == Fail && !v.Given(NullValuesKey) {
		c.Tombstones = ""
	}
	if v.Given(MalformedKey) {
		c.Malformed = Behavior(word(v, MalformedKey))
	}
	if v.Bool(DropInvalidKey) {
		c.Invalid = Warn
	} else if v.Given(DropInvalidKey) {
		c.Invalid = Fail
	}
	if class != Aiven3 {
		c.Resources, _ = parseResources(v.List(class.ResourcesKey())) // checked by a rule
	}
	if class == Confluent {
		c.readConfluent(v)
	} else {
		c.readAiven(v)
	}
	return c
}
