package iceberg_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg"
	"github.com/troupeio/troupe/internal/contract"
)

func offline(settings ...string) map[string]string {
	return with(map[string]string{"iceberg.tables": table, "iceberg.catalog.type": "rest",
		"iceberg.catalog.uri": "http://127.0.0.1:1"}, settings...)
}

func TestInvalidSettings(t *testing.T) {
	p := iceberg.Plugins()[0]
	for _, c := range []struct {
		setting, message string
		needsJar         bool
	}{
		{"iceberg.catalog.type=", "the default, hive", true},
		{"iceberg.catalog.type=hadoop", "does not support hadoop", true},
		{"iceberg.catalog.catalog-impl=org.apache.iceberg.aws.glue.GlueCatalog", "amazonaws.com/iceberg", true},
		{"iceberg.catalog.io-impl=org.apache.iceberg.gcp.gcs.GCSFileIO", "GCSFileIO", true},
		{"iceberg.catalog.warehouse=gs://b", "gs://", true},
		{tables + "write-props.write.format.default=orc", "does not support orc", true},
		{create + "format-version=1", "format-version", true},
		{"iceberg.catalog.uri=", "needs iceberg.catalog.uri", false},
		{"iceberg.tables=", "exactly one", false},
		{tables + "dynamic-enabled=true", "exactly one", false},
		{"iceberg.tables=t", "namespace.table", false},
		{"iceberg.table.db.t.partition-by=week(t)", "db.t.partition-by", false},
		{"iceberg.table.db.t.route-regex=(", "db.t.route-regex", false},
	} {
		config := offline(c.setting)
		_, err := p.Def().Parse(config)
		wantError(t, err, c.message)
		if got := p.Def().NotBuilt(config) != nil || p.Lacks(config) != nil; got != c.needsJar {
			t.Errorf("%s needs the jar: %t", c.setting, got)
		}
	}
}

func TestWarningsAndRisks(t *testing.T) {
	c := iceberg.Plugins()[0].NewConnector()
	for settings, want := range map[string]string{
		upsert:                           "[] []",
		upsert + " tasks.max=2":          "prefer one task",
		tables + "route-field=f":         "no route-regex",
		tables + "default-id-columns=id": "no effect",
		"tasks.max=61":                   "305000",
	} {
		config := offline(strings.Fields(settings)...)
		got := fmt.Sprint(c.(contract.Warner).Warnings(config), c.(connectors.RiskAssessor).Risks(config))
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", settings, got, want)
		}
	}
}
