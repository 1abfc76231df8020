package jdbc

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/finding"
)

// sourceWith returns a source's settings with some changed.
func sourceWith(changes map[string]string) map[string]string {
	config := map[string]string{urlKey: "jdbc:postgresql://127.0.0.1/shop", modeKey: incrementing}
	maps.Copy(config, changes)
	return config
}

func TestWarningOfLateRows(t *testing.T) {
	const mysql = "jdbc:mysql://127.0.0.1/shop"
	for name, test := range map[string]struct {
		changes map[string]string
		warns   bool
	}{
		"a table of PostgreSQL":         {nil, false},
		"a query":                       {map[string]string{queryKey: "SELECT * FROM o"}, true},
		"another database":              {map[string]string{urlKey: mysql}, true},
		"SQLite":                        {map[string]string{urlKey: "jdbc:sqlite:shop.db"}, false},
		"a timestamp":                   {map[string]string{modeKey: timestamp}, true},
		"a timestamp, another database": {map[string]string{modeKey: timestampIncrementing, urlKey: mysql}, true},
		"a delay":                       {map[string]string{modeKey: timestamp, delayKey: "3000"}, false},
		"bulk":                          {map[string]string{modeKey: bulk, urlKey: mysql}, false},
	} {
		risks := (&SourceConnector{vendor: confluent}).Risks(sourceWith(test.changes))
		if slices.ContainsFunc(risks, func(f connectors.Finding) bool {
			return f.Code == finding.RowsAtRisk && strings.Contains(f.Cure.Text, delayKey)
		}) != test.warns {
			t.Errorf("%s: got the risks %+v", name, risks)
		}
	}
}

func TestWhatATaskKnowsOfItsConnector(t *testing.T) {
	transform := func(class string) map[string]string {
		return map[string]string{"transforms": "key, t", "transforms.t.type": class,
			"transforms.key.type": "org.apache.kafka.connect.transforms.ValueToKey"}
	}
	for name, test := range map[string]struct {
		changes                 map[string]string
		fixedTopics, otherTasks bool
	}{
		"defaults":             {nil, true, false},
		"a transform of value": {transform("org.apache.kafka.connect.transforms.Cast$Value"), true, false},
		"a router":             {transform("org.apache.kafka.connect.transforms.RegexRouter"), false, false},
		"an unknown transform": {transform("com.example.Rename"), false, false},
		"two tasks":            {map[string]string{"tasks.max": "2"}, true, true},
		"two tasks, one table": {map[string]string{"tasks.max": "2", whitelistKey: "o"}, true, false},
		"two tasks, a query":   {map[string]string{"tasks.max": "2", queryKey: "SELECT 1"}, true, false},
	} {
		c, err := confluent.sourceConfig(sourceWith(test.changes))
		if err != nil || c.FixedTopics != test.fixedTopics || c.OtherTasks != test.otherTasks {
			t.Errorf("%s: got FixedTopics %v, OtherTasks %v, %v", name, c.FixedTopics, c.OtherTasks, err)
		}
	}
}
