package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/actors/worker"
	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/configprovider"
	"github.com/troupeio/troupe/connectors/connectconfig"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/contract"
	"github.com/troupeio/troupe/internal/family"
	"github.com/troupeio/troupe/internal/kafkaprops"
)

// unreadable collects what the stores log of records that they could not read.
type unreadable struct {
	slog.Handler
	mu   *sync.Mutex
	list *[]string
}

func (u unreadable) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelWarn }

func (u unreadable) Handle(_ context.Context, r slog.Record) error {
	text := r.Message
	r.Attrs(func(a slog.Attr) bool {
		text += fmt.Sprintf(", %s %v", a.Key, a.Value)
		return true
	})
	u.mu.Lock()
	defer u.mu.Unlock()
	*u.list = append(*u.list, text)
	return nil
}

// examineConnectors reads the config and the offset topic and judges each connector.
func (d *doctor) examineConnectors(ctx context.Context, names [2]string) error {
	var odd []string
	log := slog.New(unreadable{slog.DiscardHandler, &sync.Mutex{}, &odd})
	reading, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	held, err := store.Look(reading, store.Options{Client: d.client, Log: log}, names[0], names[1])
	if err != nil {
		return fmt.Errorf("reading the internal topics: %w", err)
	}
	for _, text := range odd {
		d.report.Topics = append(d.report.Topics, finding{levelNote, "a record that is ignored, as Kafka Connect ignores it", text, ""})
	}
	v := d.settings.Values
	catalog := &plugins.Catalog{Registry: d.Registry, Resolver: d.resolver, Props: d.settings.Props,
		Policy: d.settings.Policy, GroupID: d.report.Group, ExactlyOnce: d.settings.ExactlyOnce,
		FlushInterval: d.settings.FlushInterval,
		Stored:        func(context.Context) plugins.Configs { return held.Configs },
		Worker: connectconfig.Worker{KeyConverter: v.String("key.converter"),
			ValueConverter: v.String("value.converter"), HeaderConverter: v.String("header.converter")}}
	for _, name := range held.Configs.Connectors() {
		c := connectorReport{Name: name, Kind: "unknown", Tasks: held.Configs.TaskCount(name)}
		target, ok := held.Configs.TargetState(name)
		if !ok {
			target = connectors.Started
		}
		c.Target = target.String()
		d.examineConnector(ctx, &c, catalog, held)
		d.report.Connectors = append(d.report.Connectors, c)
	}
	for _, name := range slices.Sorted(maps.Keys(held.Offsets)) {
		if !held.Configs.Contains(name) && !cluster.IsLetterOwner(name) {
			d.report.Topics = append(d.report.Topics, finding{levelNote, "offsets of " + name, fmt.Sprintf("%d partitions of a connector that is not configured; they are left as they are", len(held.Offsets[name])), ""})
		}
	}
	return nil
}

func (d *doctor) examineConnector(ctx context.Context, c *connectorReport, catalog *plugins.Catalog,
	held *store.Contents) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	raw := held.Configs.Config(c.Name)
	config, _, err := d.resolver.Resolve(ctx, raw)
	if err != nil {
		c.add(levelProblem, "config provider", err.Error(), "give the worker what the provider needs")
		config = raw
	}
	for _, key := range slices.Sorted(maps.Keys(raw)) {
		if err == nil && configprovider.HasReference(raw[key]) && config[key] == raw[key] {
			c.add(levelProblem, key, "the reference in it is not resolved: "+raw[key], "add the provider to config.providers, or the key to what it reads")
		}
	}
	c.Class = config["connector.class"]
	d.Registry.Await(ctx, connectors.Choices(config)...)
	plugin, known := d.Registry.Choose(connectors.ConnectorChoice(config))
	if known {
		c.Kind, c.Class = string(plugin.Kind), plugin.Class
	} else if s := commonconfig.Parse(config); len(s.Topics) > 0 || s.TopicsRegex != "" {
		c.Kind = string(connectors.SinkKind)
	}
	d.examinePlugins(c, config, plugin)
	if known {
		d.examineClients(c, plugin.Kind, config)
		d.validate(ctx, c, catalog, raw)
		d.examineNames(c, config)
		d.examineParts(ctx, c, plugin.Kind, raw, config)
		d.examineRisks(ctx, c, catalog, raw, config)
		d.examineTakeover(ctx, c, plugin, config)
	}
	if held.Configs.Inconsistent(c.Name) {
		c.add(levelNote, "tasks", "their configurations are incomplete, as after a crash or compaction; they are made anew", "")
	}
	d.examineOffsets(ctx, c, config, held)
}

// examineTakeover adds the differences between a built-in connector and its jar, and any work that the jar must finish.
func (d *doctor) examineTakeover(ctx context.Context, c *connectorReport, plugin *connectors.Plugin,
	config map[string]string) {
	if plugin.Takeover == nil {
		return
	}
	warnings := plugin.Takeover(ctx, config)
	for _, setting := range slices.Sorted(maps.Keys(warnings)) {
		c.add(levelNote, setting, warnings[setting], "")
	}
	successor, ok := plugin.NewConnector().(contract.Successor)
	if !ok {
		return
	}
	connection := kafkaprops.Connection(kafkaprops.ConsumerProps(d.props, config, c.Name, "doctor"))
	if err := successor.CheckTakeover(ctx, config, connection); connectors.IsRetriable(err) {
		c.add(levelNotChecked, "takeover", err.Error(), "")
	} else if err != nil {
		c.add(levelProblem, "takeover", err.Error(), "")
	}
}

// examineRisks adds the risks of a connector. For change data capture, it adds the warnings about the settings too.
func (d *doctor) examineRisks(ctx context.Context, c *connectorReport, catalog *plugins.Catalog,
	raw, config map[string]string) {
	if catalog.CanInspect(raw) {
		for _, w := range catalog.PluginWarnings(raw, config) {
			c.add(levelNote, w.Setting, w.Message, "")
		}
	}
	risks, err := catalog.AllRisks(ctx, raw, config)
	if err != nil && !c.has(levelProblem) { // validation has probably reported the same error
		c.add(levelNotChecked, "database", err.Error(), "")
	}
	for _, risk := range risks {
		w := cluster.WarningOf(risk)
		c.add(levelNote, cmp.Or(w.Setting, risk.Subject), w.Message, "")
	}
}

// examinePlugins lists the plugins that the configuration names. connector is its own, nil
// where there is none.
func (d *doctor) examinePlugins(c *connectorReport, config map[string]string, connector *connectors.Plugin) {
	c.Plugins = []pluginUse{{Setting: "connector.class", Class: c.Class, Known: connector != nil}}
	switch {
	case connector == nil:
		text := fmt.Sprintf("Troupe has no connector %q", c.Class)
		if path := d.props["plugin.path"]; path != "" {
			text += ", and neither has plugin.path, " + path
		}
		if v := config["connector.plugin.version"]; v != "" {
			text += ", in version " + v
		} else if tag := family.Tag(c.Class); tag != "" {
			text += "; this build lacks the tag " + tag
		}
		if meant := connectconfig.NearestConnector(connectconfig.FromRegistry(d.Registry), c.Class); meant != "" {
			text += "; did you mean " + meant + "?"
		}
		c.add(levelProblem, "connector.class", text,
			"install the plugin on plugin.path. Until then it shows as FAILED with this reason, and its configuration and offsets stay as they are")
	case connector.Location != "":
		c.Plugins[0].Location = connector.Location
		d.examineJar(c, connector)
	}
	use := func(setting, what string, kind connectors.Kind) {
		from := config
		if config[setting] == "" && strings.HasSuffix(setting, ".converter") {
			from = d.props
		}
		class := strings.TrimSpace(from[setting])
		if class == "" {
			return
		}
		p, ok := d.Registry.Choose(connectors.PartChoice(from, setting, kind))
		if config[setting] == "" && (!ok || p.Location == "") {
			return // the worker's settings cover it
		}
		u := pluginUse{Setting: setting, Class: class, Known: ok}
		if !ok {
			c.add(levelProblem, setting, fmt.Sprintf("Troupe has no %s %q", what, class), "install its jar on plugin.path, or replace it")
		} else if u.Location = p.Location; p.Location != "" {
			c.add(levelNote, setting, fmt.Sprintf("%s runs from %s, in a JVM beside Troupe", class, p.Location), "")
			d.examineJVM(c, p)
		}
		c.Plugins = append(c.Plugins, u)
	}
	use("key.converter", "converter", connectors.ConverterKind)
	use("value.converter", "converter", connectors.ConverterKind)
	use("header.converter", "header converter", connectors.HeaderConverterKind)
	for _, part := range []struct {
		list, what string
		kind       connectors.Kind
	}{{"transforms", "transformation", connectors.TransformationKind}, {"predicates", "predicate", connectors.PredicateKind}} {
		for _, alias := range commonconfig.List(config[part.list]) {
			use(part.list+"."+alias+".type", part.what, part.kind)
		}
	}
}

// examineJar says what runs a connector from plugin.path, and what is missing for that.
func (d *doctor) examineJar(c *connectorReport, p *connectors.Plugin) {
	c.add(levelNote, "connector.class", fmt.Sprintf("version %s runs from %s, in a JVM beside Troupe", p.Version, p.Location), "")
	d.examineJVM(c, p)
}

// examineJVM says what a plugin from plugin.path needs and this machine doesn't have.
func (d *doctor) examineJVM(c *connectorReport, p *connectors.Plugin) {
	if err := d.Missing(p); err != nil {
		for line := range strings.Lines(err.Error()) {
			c.add(levelProblem, "Java", strings.TrimSpace(line), "")
		}
	}
}

// validate checks the configuration as REST does when it is sent.
func (d *doctor) validate(ctx context.Context, c *connectorReport, catalog *plugins.Catalog, raw map[string]string) {
	raw, doubled := connectconfig.FixLists(connectconfig.FromRegistry(d.Registry), raw)
	for _, setting := range doubled {
		c.add(levelNote, setting, "it has blank or repeated elements, which are left out; a new configuration must not have them", "")
	}
	do := "correct it: PUT /connectors/" + url.PathEscape(c.Name) + "/config"
	answer, err := catalog.Validate(ctx, raw["connector.class"], configdef.Nullable(raw), nil)
	if ctx.Err() != nil {
		c.add(levelNotChecked, "configuration", "its validation did not end in time", "")
		return
	}
	if err != nil {
		c.add(levelProblem, "configuration", err.Error(), do)
		return
	}
	infos, ok := answer.(configdef.Infos)
	if !ok {
		c.add(levelNotChecked, "configuration", "it could not be validated", "")
		return
	}
	missing := make(map[string]bool) // plugins that are named already
	for _, p := range c.Plugins {
		missing[p.Setting] = !p.Known
	}
	for _, info := range infos.Configs {
		if info.Value == nil || missing[info.Value.Name] {
			continue
		}
		for _, e := range info.Value.Errors {
			if v := raw[info.Value.Name]; configprovider.HasReference(v) {
				e += ": " + v
			}
			c.add(levelProblem, info.Value.Name, e, do)
		}
	}
}

// examineNames names the settings that nothing reads.
func (d *doctor) examineNames(c *connectorReport, config map[string]string) {
	for _, u := range worker.Unread(d.Registry, config) {
		text, do := "nothing reads it", ""
		if u.Why != "" {
			text += ": " + u.Why
		}
		if u.Meant != "" {
			do = "did you mean " + u.Meant + "?"
		}
		l := levelNote
		if strings.HasSuffix(u.Setting, ".blacklist") && strings.HasSuffix(u.Meant, ".exclude") ||
			strings.HasSuffix(u.Setting, ".whitelist") && strings.HasSuffix(u.Meant, ".include") {
			l = levelProblem
			text += ". Kafka 3 obeys it, so fields that were removed there would be written"
			do = "rename it to " + u.Meant + ", or set plugin.host.libs to the jars of the old worker"
		}
		c.Found = append(c.Found, finding{l, u.Setting, text, do})
	}
}

// examineClients checks the overrides, by the policy and against what the clients
// can do.
func (d *doctor) examineClients(c *connectorReport, kind connectors.Kind, config map[string]string) {
	used := worker.ClientProps(d.props, config, kind)
	for _, k := range []kafkaprops.Kind{kafkaprops.Producer, kafkaprops.Consumer, kafkaprops.Admin} {
		if lacks := kafkaprops.Lacks(k, d.props, used[k]); used[k] != nil && lacks != nil {
			c.add(levelProblem, k.String()+" client", kafkaprops.LacksText(k, lacks), "add them; the values are those without the prefix")
		}
		prefix := kafkaprops.OverridePrefix(k)
		for _, v := range d.settings.Policy.Check(kafkaprops.Overrides(k, config)) {
			c.add(levelProblem, prefix+v.Name, v.Message, "remove it, or set connector.client.config.override.policy in the worker's properties")
		}
		if props := used[k]; props != nil {
			if err := kafkaprops.Validate(k, props); err != nil {
				for line := range strings.Lines(err.Error()) {
					c.add(levelProblem, strings.TrimSuffix(prefix, ".override.")+" client", strings.TrimSpace(line), "change the property in the connector or the worker")
				}
			}
		}
	}
}

// examineOffsets counts what is stored of where the connector was.
func (d *doctor) examineOffsets(ctx context.Context, c *connectorReport, config map[string]string, held *store.Contents) {
	if c.Kind != string(connectors.SinkKind) {
		n := len(held.Offsets[c.Name])
		c.Offsets = &n
		if n == 0 && c.Kind == string(connectors.SourceKind) {
			c.add(levelNote, "offsets", "none are stored; it begins where a new connector begins", "")
		}
		return
	}
	group := kafkaprops.ConsumerProps(d.props, config, c.Name, "doctor")["group.id"]
	adm := d.adm
	if props := kafkaprops.AdminProps(d.props, config, "doctor"); !maps.Equal(props, kafkaprops.AdminProps(d.props, nil, "doctor")) || hasPrefix(d.props, "admin.") {
		res, err := kafkaprops.Options(kafkaprops.Admin, props, kafkaprops.Env{Logger: d.log})
		if err == nil {
			var cl *kgo.Client
			if cl, err = kgo.NewClient(append(res.Opts, kgo.DisableClientMetrics())...); err == nil {
				defer cl.Close()
				adm = kadm.NewClient(cl)
			}
		}
		if err != nil {
			c.add(levelProblem, "admin client", err.Error(), "change the property in the connector or the worker")
			return
		}
	}
	got, err := store.ListGroupOffsets(ctx, adm, group)
	switch {
	case errors.Is(err, kerr.GroupAuthorizationFailed):
		c.add(levelProblem, "consumer group "+group, "this principal may not use it", acl("--operation Read --group "+group))
		return
	case err != nil:
		c.add(levelNotChecked, "consumer group "+group, err.Error(), "")
		return
	}
	n := len(got)
	c.Offsets = &n
	if n == 0 {
		c.add(levelNote, "offsets", "group "+group+" has committed none; it begins where consumer.auto.offset.reset says, by default at the start of its topics", "")
	}
	if groups, err := describeGroup(ctx, adm, group); err == nil && len(groups[group].Members) > 0 {
		c.add(levelFirst, "consumer group "+group, fmt.Sprintf("it has %d members", len(groups[group].Members)), "they must have ended before Troupe starts, or they share the partitions")
	}
}

func hasPrefix(props map[string]string, prefix string) bool {
	for k := range props {
		if strings.HasPrefix(k, prefix) {
			return true
		}
	}
	return false
}
