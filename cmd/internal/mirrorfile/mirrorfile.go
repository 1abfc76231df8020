// Package mirrorfile turns a connect-mirror-maker.properties into the workers and connectors of its flows, by the rules
// of Kafka's MirrorMaker.
package mirrorfile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/kafkaprops"
	"github.com/troupeio/troupe/internal/mirroring"
)

// InternalREST is the setting that lets the nodes on several machines reach each other.
const InternalREST = "dedicated.mode.enable.internal.rest"

var (
	classes        = []string{mirroring.Source, mirroring.Checkpoint, mirroring.Heartbeat}
	clientPrefixes = []string{"producer.", "consumer.", "admin."}
	// workerPrefixes begin the top-level keys that every worker takes. The last four are Troupe's additions.
	workerPrefixes = []string{"offset.storage", "config.storage", "status.storage", "key.converter", "value.converter",
		"header.converter", "task.", "worker", "config.providers", "listeners.", "rest.", "plugin.", "troupe."}
	// commonKeys are the top-level keys that connectors take, apart from those of their own definitions.
	commonKeys = []string{"tasks.max", "tasks.max.enforce", "transforms", "predicates", "config.action.reload",
		"errors.retry.timeout", "errors.retry.delay.max.ms", "errors.tolerance", "errors.log.enable",
		"errors.log.include.messages", "topics.blacklist", "groups.blacklist", "config.properties.blacklist"}
)

// Flow is one direction between two clusters. Its worker runs on the target.
type Flow struct {
	Source, Target string
	Port           int // of the worker's first listener
	Worker         map[string]string
	Connectors     []map[string]string // the source connector first
}

// String returns the flow's name, such as a->b.
func (f Flow) String() string { return f.Source + "->" + f.Target }

// File is a parsed file.
type File struct {
	props    map[string]string
	clusters []string
	declared map[string]bool // the top-level keys that connectors take
	operator mirroring.Operator
}

// Parse checks the clusters of a file. plugins must include MirrorMaker's.
func Parse(props map[string]string, plugins []connectors.Plugin) (*File, error) {
	f := &File{props: props, clusters: configdef.Distinct(commonconfig.List(props["clusters"])),
		declared: make(map[string]bool)}
	for _, p := range plugins {
		if !slices.Contains(classes, strings.TrimPrefix(p.Class, mirroring.Package)) {
			continue
		}
		for _, key := range slices.Concat(p.Def().Names(), commonKeys) {
			f.declared[key] = true
		}
		if operator, ok := p.NewConnector().(mirroring.Operator); ok {
			f.operator = operator
		}
	}
	switch {
	case f.operator == nil:
		return nil, errors.New("this build of Troupe omits MirrorMaker; build it with the tag troupe_mirror")
	case len(f.clusters) < 2:
		return nil, errors.New("the setting clusters must list at least two aliases")
	}
	for _, alias := range f.clusters {
		if strings.TrimSpace(f.cluster(alias)["bootstrap.servers"]) == "" {
			return nil, fmt.Errorf("%s.bootstrap.servers is required", alias)
		}
	}
	return f, nil
}

// Flows returns the flows into the given clusters, or into all. The enabled ones come first, and each has the port
// after its predecessor's.
func (f *File) Flows(targets []string) ([]Flow, error) {
	for _, alias := range targets {
		if !slices.Contains(f.clusters, alias) {
			return nil, fmt.Errorf("--clusters names %q, which the setting clusters does not list", alias)
		}
	}
	flows := f.allFlows()
	if err := f.checkCycles(flows); err != nil {
		return nil, err
	}
	flows = slices.DeleteFunc(flows, func(x Flow) bool { return len(targets) > 0 && !slices.Contains(targets, x.Target) })
	if len(flows) == 0 {
		return nil, errors.New("no flow would run; enable one with SOURCE->TARGET.enabled=true")
	}
	for i := range flows {
		if err := f.listen(&flows[i], i); err != nil {
			return nil, err
		}
	}
	return flows, nil
}

func (f *File) allFlows() []Flow {
	const heartbeats = "emit.heartbeats.enabled"
	var enabled, disabled []Flow
	for _, source := range f.clusters {
		for _, target := range f.clusters {
			flow := Flow{Source: source, Target: target}
			own := under(f.props, flow.String()+".")
			flow.Worker, flow.Connectors = f.worker(flow), f.connectors(flow)
			switch {
			case source == target:
			case isTrue(own["enabled"]):
				enabled = append(enabled, flow)
			case isTrue(cmp.Or(own[heartbeats], f.props[heartbeats], "true")):
				disabled = append(disabled, flow)
			}
		}
	}
	return append(enabled, disabled...)
}

// cluster returns the keys under an alias. Its connection properties, or the top-level ones, apply to all its clients.
func (f *File) cluster(alias string) map[string]string {
	own, out := under(f.props, alias+"."), kafkaprops.Connection(f.props)
	maps.Copy(out, own)
	for name, value := range kafkaprops.Connection(out) {
		for _, prefix := range clientPrefixes {
			out[prefix+name] = value
		}
	}
	maps.Copy(out, own)
	return out
}

func (f *File) worker(flow Flow) map[string]string {
	// MirrorMaker never copies topics with such names.
	topic := func(kind string) string { return "mm2-" + kind + "." + flow.Source + ".internal" }
	props := map[string]string{"group.id": flow.Source + "-mm2", "config.storage.topic": topic("configs"),
		"offset.storage.topic": topic("offsets"), "status.storage.topic": topic("status"),
		"assignment.storage.topic": topic("assignments"), "config.history.enable": "false", "gossip.enable": "false",
		"key.converter": mirroring.Converter, "value.converter": mirroring.Converter,
		"header.converter": mirroring.Converter, connectors.PreferSetting: "native"}
	maps.Copy(props, f.cluster(flow.Target))
	for key, value := range f.props {
		if hasPrefix(key, workerPrefixes) {
			props[key] = value
		}
	}
	return props
}

func (f *File) connectors(flow Flow) (configs []map[string]string) {
	config := map[string]string{"enabled": "false", "source.cluster.alias": flow.Source,
		"target.cluster.alias": flow.Target}
	for key, value := range f.props {
		if f.takenByConnectors(key) {
			config[key] = value
		}
	}
	for side, alias := range map[string]string{"source.": flow.Source, "target.": flow.Target} {
		for key, value := range kafkaprops.Connection(f.cluster(alias)) {
			config[side+"cluster."+key] = value
		}
		for key, value := range under(f.props, alias+".") {
			if hasPrefix(key, clientPrefixes) {
				config[side+key] = value
			}
		}
	}
	maps.Copy(config, under(f.props, flow.String()+"."))
	for _, class := range classes {
		config["name"], config["connector.class"] = class, mirroring.Package+class
		configs = append(configs, maps.Clone(config))
	}
	return configs
}

func (f *File) takenByConnectors(key string) bool {
	return f.declared[key] || strings.HasPrefix(key, "replication.policy")
}

// listen gives a flow the file's listeners, with shift added to each port.
func (f *File) listen(flow *Flow, shift int) error {
	listeners, internal := commonconfig.List(f.props["listeners"]), isTrue(f.props[InternalREST])
	if len(listeners) == 0 && internal {
		listeners = []string{"http://:8083"}
	} else if len(listeners) == 0 {
		listeners = []string{"http://127.0.0.1:8083"}
	}
	for i, listener := range slices.Backward(listeners) {
		u, err := url.Parse(listener)
		if err == nil {
			flow.Port, err = strconv.Atoi(u.Port())
		}
		if err != nil {
			return fmt.Errorf("listeners has %q, which is not of the form http://HOST:PORT", listener)
		}
		if flow.Port > 0 {
			flow.Port += shift
		}
		listeners[i] = u.Scheme + "://" + net.JoinHostPort(u.Hostname(), strconv.Itoa(flow.Port))
	}
	flow.Worker["listeners"] = strings.Join(listeners, ",")
	if port, err := strconv.Atoi(strings.TrimSpace(f.props["rest.advertised.port"])); err == nil {
		flow.Worker["rest.advertised.port"] = strconv.Itoa(port + shift)
	}
	return nil
}

func under(props map[string]string, prefix string) map[string]string {
	out := make(map[string]string)
	for key, value := range props {
		if rest, ok := strings.CutPrefix(key, prefix); ok {
			out[rest] = value
		}
	}
	return out
}

func hasPrefix(key string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

func isTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }
