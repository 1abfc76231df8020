package cdc

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/troupeio/troupe/connectors/connectortest"
)

func TestBadSettings(t *testing.T) {
	for _, c := range []struct {
		settings, want string
		needsJar       bool
	}{
		{"topic.prefix=", "topic.prefix is required", false},
		{"table.include.list=a( b", "not a valid regular expression", false},
		{"message.key.columns=a:", "table:column", false},
		{"unavailable.value.placeholder=hex:0", "unavailable.value.placeholder", false},
		{"column.mask.with.x.chars=a", "column.mask.with.N.chars", false},
		{"column.mask.with.99999999999.chars=a", "column.mask.with.N.chars", false},
		{"column.mask.hash.SHA3-256.with.salt.secret=a", "supported hash algorithms", true},
		{"time.precision.mode=structured", "time.precision.mode=structured", true},
		{"signal.enabled.channels=source,file", "signal.enabled.channels=file", true},
		{"topic.naming.strategy=com.example.Topics", "com.example.Topics", true},
		{"converters=c;c.type=com.example.Converter", "com.example.Converter", true},
		{"post.processors=p;post.processors.p.type=com.example.Processor", "com.example.Processor", true},
		{"post.processors=p", "post.processors.p.type", false},
	} {
		d, config := fakeDialect(nil), configOf(strings.Split(c.settings, ";")...)
		_, err := Parse(d, config)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want %q", c.settings, err, c.want)
		}
		if needsJar := d.Def().NotBuilt(config) != nil || lacks(d, config) != nil; needsJar != c.needsJar {
			t.Errorf("%s: needs the jar: %t", c.settings, needsJar)
		}
	}
}

func TestCaptures(t *testing.T) {
	s := settingsOf(t, `table.include.list=s\.a{1,2}, .*\.(b|c),pg_catalog.x`, `signal.data.collection=s."my.signals"`)
	for id, want := range map[TableID]bool{
		{"S", "aA"}: true, {"s", "aaa"}: false, {"x", "c"}: true, {"s", "cd"}: false, {"pg_catalog", "x"}: false,
		{"s", "my.signals"}: true,
	} {
		if s.Captures(id) != want {
			t.Errorf("%v: want %t", id, want)
		}
	}
}

func TestInitialStatements(t *testing.T) {
	expectLines(t, "statements", splitStatements(" SET a = ';;' ; SET b = 1;"), []string{"SET a = ';'", "SET b = 1"})
}

func TestPlan(t *testing.T) {
	gap, noSchema := State{Gap: errors.New("gap")}, State{NoSchema: errors.New("no schema")}
	stored, interrupted := situation{hasOffset: true}, situation{State{InSnapshot: true}, true, false}
	const based = "configuration_based;snapshot.mode.configuration.based.start.stream=true"
	for _, c := range []struct {
		mode   string
		binlog bool
		now    situation
		want   string // the plan's flags, or a part of the error
	}{
		{"initial", false, situation{}, "Data Stream Fresh"},
		{"initial", true, situation{}, "Data Schema Stream Fresh"},
		{"initial", false, stored, "Stream"},
		{"initial", false, interrupted, "Data Stream Resume"},
		{"initial", false, situation{gap, true, false}, "gap"},
		{"initial", true, situation{noSchema, true, false}, "no schema"},
		{"always", false, stored, "Data Stream Fresh"},
		{"always", false, situation{State{}, true, true}, "Stream"},
		{"always", false, interrupted, "Data Stream Resume"},
		{"when_needed", false, situation{gap, true, true}, "Data Stream Fresh"},
		{"initial_only", false, situation{}, "Data Fresh"},
		{"initial_only", false, situation{gap, true, false}, ""},
		{"schema_only", true, situation{}, "Schema Stream Fresh"},
		{"no_data", false, interrupted, "would omit the remaining rows"},
		{"never", false, situation{}, "Stream Fresh"},
		{"never", true, situation{}, "oldest binlog"},
		{"recovery", true, situation{}, "requires a stored offset"},
		{"recovery", true, situation{noSchema, true, false}, "Schema Stream Recover"},
		{"recovery", true, situation{State{}, true, true}, "Stream"},
		{based, false, situation{gap, true, false}, "gap"},
		{based + ";snapshot.mode.configuration.based.snapshot.on.data.error=true", false, situation{gap, true, false},
			"Data Stream Fresh"},
	} {
		d := fakeDialect(nil)
		d.Binlog = c.binlog
		s, err := Parse(d, configOf(strings.Split("snapshot.mode="+c.mode, ";")...))
		if err != nil {
			t.Fatal(err)
		}
		plan, err := s.plan(c.now)
		var flags []string
		for flag := range strings.FieldsSeq(strings.Trim(fmt.Sprintf("%+v", plan), "{}")) {
			if name, set := strings.CutSuffix(flag, ":true"); set {
				flags = append(flags, name)
			}
		}
		if got := strings.Join(flags, " "); err == nil && got != c.want ||
			err != nil && (c.want == "" || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s, %+v: got %q, %v; want %q", c.mode, c.now, got, err, c.want)
		}
	}
}

type withJar struct {
	*connectortest.Context
	version string
}

func (c withJar) InstalledVersion() string { return c.version }

func TestReleaseFollowsTheInstalledJar(t *testing.T) {
	for _, c := range []struct{ jar, setting, want string }{
		{"", "", "3.7.1.Final"},
		{"3.4.0.Final", "", "3.4.0.Final"},
		{"3.4.0.Final", "3.7", "3.7.1.Final"},
		{"3.7.2.Final", "", "3.7.1.Final"},
		{"2.7.3.Final", "3.4", "3.4.0.Final"},
		{"2.7.3.Final", "", ""},
	} {
		conn := &logConnector{dialect: fakeDialect(nil)}
		err := conn.Start(t.Context(), withJar{connectortest.NewContext(t), c.jar},
			configOf(ReleaseSetting+"="+c.setting))
		tk := &task{dialect: fakeDialect(&fakeDatabase{})}
		config := configOf(ReleaseSetting + "=" + c.setting)
		taskErr := tk.Start(t.Context(), withJar{connectortest.NewContext(t), c.jar}, config)
		if err := tk.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		if problems := conn.ValidateReplacing(c.jar, config); (problems[ReleaseSetting] != nil) != (c.want == "") {
			t.Errorf("%+v: validation returned %v", c, problems)
		}
		if c.want == "" {
			if err == nil || taskErr == nil || !strings.Contains(err.Error(), ReleaseSetting) {
				t.Errorf("%+v: got %v and %v", c, err, taskErr)
			}
			continue
		}
		if taskErr != nil || tk.settings.Release.Version() != c.want {
			t.Errorf("%+v: a task with the jar's configuration has another release, or %v", c, taskErr)
		}
		configs, _ := conn.TaskConfigs(t.Context(), 4)
		s, err := Parse(conn.dialect, configs[0])
		if err != nil || len(configs) != 1 || s.Release.Version() != c.want {
			t.Errorf("%+v: got %v, %v", c, configs, err)
		}
	}
}
