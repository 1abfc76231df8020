package worker

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/actors/supervise"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/converters"
	"github.com/troupeio/troupe/internal/advice"
)

// TestConverterErrorsNameTheSetting makes converters that lack something or don't exist.
func TestConverterErrorsNameTheSetting(t *testing.T) {
	reg, err := connectors.NewRegistry(converters.Plugins())
	if err != nil {
		t.Fatal(err)
	}
	const avro = "io.confluent.connect.avro.AvroConverter"
	worker := map[string]string{"key.converter": "StringConverter", "value.converter": "AvroConverter"}
	for name, row := range map[string]struct {
		config map[string]string
		want   string
	}{
		"no registry": {map[string]string{"value.converter": avro},
			`value.converter is ` + avro + `: Missing required configuration "value.converter.schema.registry.url" which has no default value.`},
		"no registry, by the worker": {map[string]string{},
			`value.converter is ` + avro + `, by the worker's properties: Missing required configuration "value.converter.schema.registry.url" which has no default value.`},
		"a reference": {map[string]string{"value.converter": avro, "value.converter.schema.registry.url": "${env:NONE}"},
			`value.converter is ` + avro + `: Invalid value [hidden] for configuration value.converter.schema.registry.url: each address must look like http://host:port or https://host:port`},
		"an unknown class": {map[string]string{"value.converter": "Avrow"}, "Invalid value Avrow for configuration value.converter: Class Avrow could not be found."},
	} {
		t.Run(name, func(t *testing.T) {
			b := &builder{w: &Worker{Config: Config{Registry: reg, Props: worker}}}
			_, err := b.converters(t.Context(), &parts{config: row.config}, &PartNames{})
			if err == nil || err.Error() != row.want || connectors.ClassOf(err) != connectors.Configuration {
				t.Errorf("got  %v\nwant %s", err, row.want)
			}
		})
	}
}

func TestUnresolvedExplains(t *testing.T) {
	var u unresolved
	var log strings.Builder
	logger := slog.New(slog.NewTextHandler(&log, nil))
	if err := u.explain(fs.ErrNotExist); err != fs.ErrNotExist { //nolint:errorlint // nothing is wrapped around it
		t.Errorf("before anything is known: %v", err)
	}
	w := &Worker{Config: Config{Unresolved: func(config, _ map[string]string) []string {
		return slices.Collect(maps.Keys(config))
	}}}
	for _, row := range []struct {
		config map[string]string
		want   string
		cause  advice.Cause
	}{
		{map[string]string{"template": "id ${header:id}"}, "context deadline exceeded; template", ""},
		{map[string]string{"user": "${env:A}", "a.url": "http://${env:B}/", "c": "d"},
			"a.url; user: context deadline exceeded", advice.UnresolvedReference},
	} {
		u.find(w, row.config, nil)
		err := u.explain(connectors.Retriable(context.DeadlineExceeded))
		if supervise.Cause(err) != row.want || advice.Of(err).Cause != row.cause || !errors.Is(err, context.DeadlineExceeded) ||
			connectors.ClassOf(err) != connectors.Transient || connectors.JavaClass(err) != connectors.RetriableException {
			t.Errorf("%v, %v, %s", err, connectors.ClassOf(err), connectors.JavaClass(err))
		}
	}
	u.warn(logger, "rows")
	if want := "connector rows is not resolved: a.url; user"; !strings.Contains(log.String(), want) {
		t.Errorf("the log is %s", log.String())
	}
}
