package cdcgolden

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"testing"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectortest"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/golden/validation"
)

// runSettings runs the lines of a config file.
func (s *suite) runSettings(t *testing.T, lines []*line) {
	if len(lines) == 0 {
		return
	}
	db, def := s.usual.lend(t, false, nil), s.plugin.Def()
	for _, l := range lines {
		t.Run(l.name(), func(t *testing.T) {
			config := db.config(l.release, nil)
			var differences []string
			switch l.content["kind"] {
			case "key":
				differences = compareKey(def, l.content)
			case "connector":
				differences = s.compareConnector(t, config, l.content)
			case "validate":
				differences = s.compareValidation(t, config, l.content)
			case "alterOffsets":
				differences = s.compareAlterOffsets(t, config, l.content)
			default:
				t.Fatalf("%s is of an unknown kind", l.id)
			}
			l.report(t, differences, "")
		})
	}
}

// compareKey compares the parts of a setting's definition that configurations depend on.
func compareKey(def *configdef.Def, want object) (out []string) {
	name := str(want["name"])
	key := def.Key(name)
	if key == nil {
		return []string{"no setting " + name}
	}
	info := key.Info("")
	got := clone(object{"type": info.Type, "required": info.Required, "default": info.DefaultValue})
	if info.Type == "PASSWORD" && want["type"] == "STRING" {
		got["type"] = "STRING"
	}
	for _, member := range slices.Sorted(maps.Keys(got)) {
		out = append(out, diff(name+"/"+member, got[member], want[member])...)
	}
	return out
}

func (s *suite) compareConnector(t *testing.T, config map[string]string, want object) (out []string) {
	connector := s.plugin.NewConnector()
	support := map[bool]string{true: "SUPPORTED", false: "UNSUPPORTED"}
	once, ok := connector.(connectors.ExactlyOnceSupport)
	got := object{
		"exactlyOnce":           support[ok && once.ExactlyOnceSupport(config)],
		"transactionBoundaries": support[ok && once.CanDefineTransactionBoundaries(config)],
	}
	check(t, connector.Start(t.Context(), connectortest.NewContext(t), config))
	tasks, err := connector.TaskConfigs(t.Context(), 4)
	check(t, connector.Stop(t.Context()))
	if got["tasksForFour"] = json.Number(strconv.Itoa(len(tasks))); err != nil {
		got["tasksForFour"] = err.Error()
	}
	for _, member := range slices.Sorted(maps.Keys(got)) {
		out = append(out, diff(member, got[member], want[member])...)
	}
	return out
}

// compareValidation compares which settings have errors.
func (s *suite) compareValidation(t *testing.T, config map[string]string, want object) []string {
	changes := members(want["validate"])
	for name, value := range changes {
		if delete(config, name); value != nil {
			config[name] = str(value)
		}
	}
	// Another port or host stands for an unreachable server. The test connects only to its own sockets.
	port, err := strconv.Atoi(str(changes["database.port"]))
	if err == nil && port > 0 && port < 1<<16 || str(changes["database.hostname"]) != "" {
		config["database.hostname"], config["database.port"], err = net.SplitHostPort(dbtest.Deaf(t))
		check(t, err)
	}
	got := validation.Errors(t, s.plugin, config)

	settings := slices.Sorted(maps.Keys(members(want["errors"])))
	// Debezium blames the host name for every failed connection. Troupe names the setting at fault.
	_, changesHost := changes["database.hostname"]
	failedConnection := slices.Equal(settings, []string{"database.hostname"}) && !changesHost
	if failedConnection && len(got) > 0 || slices.Equal(slices.Sorted(maps.Keys(got)), settings) {
		return nil
	}
	return []string{fmt.Sprintf("got the errors %q, want errors for %q", got, settings)}
}

func (s *suite) compareAlterOffsets(t *testing.T, config map[string]string, want object) []string {
	var got any = false
	var err error
	if alterer, ok := s.plugin.NewConnector().(connectors.OffsetAlterer); ok {
		got, err = alterer.AlterOffsets(t.Context(), config, []connectors.PartitionOffset{{
			Partition: toMap(members(at(want, "alterOffsets", "partition"))),
			Offset:    toMap(members(at(want, "alterOffsets", "offset"))),
		}})
	}
	// Any response but a boolean is an exception.
	if _, accepts := want["answer"].(bool); accepts != (err == nil) {
		return []string{fmt.Sprintf("got the error %v, want %s", err, brief(want["answer"]))}
	}
	if err != nil {
		return nil
	}
	return diff("answer", got, want["answer"])
}
