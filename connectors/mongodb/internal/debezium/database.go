package debezium

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/mongodb/internal/changes"
	"github.com/troupeio/troupe/connectors/mongodb/internal/server"
	"github.com/troupeio/troupe/internal/advice"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/finding"
)

// database implements [cdc.Database].
type database struct {
	settings *cdc.Settings
	server   *server.Settings
	options  changes.Options
	queries  map[string]document.Doc // by collection
	fields   []fieldRule
	maxSize  int // of a streamed document; 0 for no limit

	gap error // found by the last connection's stream; owned by the task's reading goroutine
}

func newDatabase(s *cdc.Settings) (*database, error) {
	v := s.Values
	db := &database{settings: s, server: connection(s), options: streamOptions(s), queries: map[string]document.Doc{}}
	excluded, _ := parseExclusions(v.String("field.exclude.list")) // the validators have accepted both
	renamed, _ := parseRenames(v.String("field.renames"))
	db.fields = append(excluded, renamed...)
	errs := []error{db.server.CheckFiles()}
	if mode, scope := s.Mode("capture.scope"), db.options.Scope; mode != "deployment" &&
		(scope.Database == "" || (mode == "collection") != (scope.Collection != "")) {
		errs = append(errs,
			configdef.ErrorOn("capture.target", "capture.target must name the %s of capture.scope", mode))
	}
	if s.Mode("cursor.oversize.handling.mode") == "skip" {
		const threshold = "cursor.oversize.skip.threshold"
		if db.maxSize = v.Int(threshold); db.maxSize == 0 {
			errs = append(errs, configdef.ErrorOn(threshold, "The mode skip needs %s", threshold))
		}
	}
	for _, name := range configdef.SplitList(v.String(queriesSetting)) {
		query, err := document.Parse(s.Raw[queriesSetting+"."+name])
		if db.queries[name] = query; err != nil {
			errs = append(errs, configdef.ErrorOn(queriesSetting, "%s.%s: %v", queriesSetting, name, err))
		}
	}
	return db, errors.Join(errs...)
}

func connection(s *cdc.Settings) *server.Settings {
	v := s.Values
	uri, _ := server.ParseURI(uriSetting, v.Password(uriSetting).Reveal()) // its validator has accepted it
	store := func(name string) server.Store {
		return server.Store{Setting: name, Path: v.String(name), Password: v.Password(name + ".password").Reveal()}
	}
	return &server.Settings{URI: uri, KeyStore: store("mongodb.ssl.keystore"),
		TrustStore: store("mongodb.ssl.truststore"),
		TLS:        v.Bool("mongodb.ssl.enabled"), AnyHost: v.Bool("mongodb.ssl.invalid.hostname.allowed"),
		Adjust: func(o *options.ClientOptions) {
			o.ConnectTimeout = cmp.Or(o.ConnectTimeout, new(s.Millis("mongodb.connect.timeout.ms")))
			o.HeartbeatInterval = cmp.Or(o.HeartbeatInterval, new(s.Millis("mongodb.heartbeat.frequency.ms")))
			if timeout := s.Millis("mongodb.server.selection.timeout.ms"); timeout > 0 {
				o.SetServerSelectionTimeout(timeout)
			}
			if user := v.String("mongodb.user"); user != "" && (o.Auth == nil || o.Auth.Username == "") {
				o.SetAuth(options.Credential{Username: user, Password: v.Password("mongodb.password").Reveal(),
					AuthSource: v.String("mongodb.authsource")})
			}
		}}
}

func tableID(n server.Namespace) cdc.TableID {
	return cdc.TableID{Schema: n.Database, Name: n.Collection}
}

func streamOptions(s *cdc.Settings) changes.Options {
	o := changes.Options{BatchSize: cmp.Or(s.Values.Int("snapshot.fetch.size"), 1000),
		Await: cmp.Or(s.Millis("cursor.max.await.time.ms"), changes.MaxAwait),
		Captures: func(n server.Namespace) bool {
			return n.Collection == "" && s.CapturesSchema(n.Database) || s.Captures(tableID(n))
		}}
	if s.Mode("capture.scope") != "deployment" {
		o.Scope = server.ParseNamespace(s.Values.String("capture.target"))
	}
	if strings.Contains(s.Mode("capture.mode"), "update_full") {
		o.FullDocument = "updateLookup"
		if s.Mode("capture.mode.full.update.type") == "post_image" {
			o.FullDocument = "whenAvailable"
		}
	}
	if strings.HasSuffix(s.Mode("capture.mode"), "pre_image") {
		o.PreImage = "whenAvailable"
	}
	o.Pipeline, _ = document.ParseList(s.Values.String("cursor.pipeline"))
	if len(o.Pipeline) > 0 {
		o.PipelineSetting = "cursor.pipeline"
	}
	switch s.Mode("cursor.pipeline.order") {
	case "internal_first":
		o.Pipeline = slices.Concat(namespaceStages(s), o.Pipeline)
	case "user_first":
		o.Pipeline = slices.Concat(o.Pipeline, namespaceStages(s))
	}
	return o
}

// Validate checks that the user can open the stream.
func (db *database) Validate(ctx context.Context) map[string][]string {
	return db.server.Validate(ctx, func(c *server.Client) error {
		_, err := (&changes.Reader{Client: c, Options: db.options}).Now(ctx)
		return err
	})
}

// Warnings returns the options of the connection string that have no effect.
func (db *database) Warnings() []string { return db.server.Warnings() }

// Inspect returns the risks of the filters and of a stored offset, which may be nil.
func (db *database) Inspect(ctx context.Context, stored *data.MapValue) (f capture.Findings, _ error) {
	client, err := db.server.Connect()
	if err != nil {
		return f, err
	}
	defer client.Close()
	r := &changes.Reader{Client: client, Options: db.options}
	all, err := r.Collections(ctx)
	if err != nil {
		return f, err
	}
	if f.Risks = append(r.Unwatched(all), db.settings.UnusedPatterns(tableIDs(all))...); stored != nil {
		_, err = checkOffset(ctx, r, stored)
	}
	if changes.IsLost(err) {
		f.Risks, err = append(f.Risks, connectors.Finding{Code: finding.PositionAtRisk, Subject: "the stored offset",
			Message: "The stored offset is lost: " + err.Error() + ".", Cure: cureSnapshot}), nil
	}
	return f, err
}

var cureSnapshot = advice.Set("Set snapshot.mode=when_needed to read the collections again. A larger oplog allows "+
	"longer stops.", "snapshot.mode", "when_needed")

func tableIDs(all []changes.Collection) (ids []cdc.TableID) {
	for _, c := range all {
		ids = append(ids, tableID(c.Namespace))
	}
	return ids
}
