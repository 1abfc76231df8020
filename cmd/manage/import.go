package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/namepattern"
	"github.com/troupeio/troupe/internal/topiclimit"
	"github.com/troupeio/troupe/restapi"
)

// The values of import's flag --offsets.
const (
	offsetsAuto     = "auto"     // the file's, unless they might skip or repeat records
	offsetsFile     = "file"     // exactly the file's
	offsetsExisting = "existing" // the destination's
	offsetsReset    = "reset"    // none
)

// importer is one use of troupe import.
type importer struct {
	*call
	offsets   string
	replace   bool
	sameKafka bool // the destination uses the Kafka cluster of the export
}

func importCommand() *command {
	im := &importer{}
	return &command{name: "import", args: "FILE [NAME ...]", least: 1, most: -1,
		help: "restore the connectors of an export, with their states and offsets",
		flags: func(fs *pflag.FlagSet, c *call) {
			waitFlags(fs, c)
			fs.StringVar(&im.offsets, "offsets", offsetsAuto, "`WHICH` offsets to use: auto, file, existing or reset")
			fs.BoolVar(&im.replace, "replace", false, "stop and replace connectors that exist")
		},
		run: func(ctx context.Context, c *call) error {
			im.call = c
			return im.run(ctx)
		}}
}

// run first prepares all connectors while they are stopped, and then starts those whose offsets are in place. So no
// source writes to a topic before the offsets of its sinks were checked.
func (im *importer) run(ctx context.Context) error {
	if !slices.Contains([]string{offsetsAuto, offsetsFile, offsetsExisting, offsetsReset}, im.offsets) {
		return wrong("--offsets is %q instead of auto, file, existing or reset", im.offsets)
	}
	b, err := im.readSelected()
	if err != nil {
		return err
	}
	var server restapi.ServerInfo
	if err := im.get(ctx, "/", &server); err != nil {
		return err
	}
	im.sameKafka = b.KafkaID != "" && b.KafkaID == server.Cluster
	outcomes := make(map[string]string) // "" for a connector that must not be started
	var worst error
	for _, k := range b.Connectors {
		im.filter.learn(nil, k.Config)
		outcome, err := im.prepare(ctx, &k)
		if outcomes[k.Name] = outcome; ctx.Err() != nil {
			return ctx.Err()
		}
		worst = cmp.Or(im.report(ctx, k.Name, err), worst)
	}
	var started []*operation
	for _, k := range b.Connectors {
		if outcomes[k.Name] == "" || ctx.Err() != nil {
			continue
		}
		if op, err := beginState(ctx, im.call, k.Name, k.State, outcomes[k.Name]); err != nil {
			worst = im.report(ctx, k.Name, err)
		} else {
			started = append(started, op)
		}
	}
	return cmp.Or(await(ctx, im.call, started...), worst)
}

// readSelected reads the file and keeps the connectors that the further arguments name.
func (im *importer) readSelected() (*backup, error) {
	path, patterns := im.args[0], im.args[1:]
	var text []byte
	var err error
	if path == "-" {
		path = "standard input"
		text, err = io.ReadAll(im.In)
	} else {
		text, err = os.ReadFile(path)
	}
	if err != nil {
		return nil, wrong("%v", err)
	}
	b, err := parseBackup(text)
	if err != nil {
		return nil, wrong("%s: %v. Nothing was imported", path, err)
	}
	for _, p := range patterns {
		if !slices.ContainsFunc(b.Connectors, func(k savedConnector) bool { return namepattern.Match(p, k.Name) }) {
			return nil, wrong("%s has no connector %s", path, p)
		}
	}
	b.Connectors = slices.DeleteFunc(b.Connectors, func(k savedConnector) bool {
		return len(patterns) > 0 && !slices.ContainsFunc(patterns, func(p string) bool {
			return namepattern.Match(p, k.Name)
		})
	})
	if len(b.Connectors) == 0 {
		fmt.Fprintf(im.Err, "%s has no connectors.\n", path)
	}
	return b, nil
}

// prepare creates a connector in the state STOPPED and sets its offsets. It returns what it did, or "" if the
// connector must not be started.
func (im *importer) prepare(ctx context.Context, k *savedConnector) (outcome string, err error) {
	if ok, err := im.createStopped(ctx, k); err != nil || !ok {
		return "", err
	}
	if err = im.restoreFindings(ctx, k); err == nil { // first, because the offsets pass the losses
		outcome, err = im.placeOffsets(ctx, k)
	}
	if err != nil {
		return "", fmt.Errorf("stays STOPPED: %w", err)
	}
	return outcome, nil
}

// createStopped reports whether the connector now has the file's configuration and is stopped. It continues with a
// connector that an interrupted import has left in this state.
func (im *importer) createStopped(ctx context.Context, k *savedConnector) (bool, error) {
	var current restapi.ConnectorInfo
	err := im.get(ctx, at(k.Name), &current)
	if isStatus(err, http.StatusNotFound) {
		if _, err := beginCreate(ctx, im.call, k.Name, k.Config, stopped, "created"); err != nil {
			return false, fmt.Errorf("was not created: %w", err)
		}
		return true, nil
	} else if err != nil {
		return false, err
	}
	if err := checkUnmasked(current.Config); err != nil {
		return false, err
	}
	same := len(changedKeys(current.Config, topiclimit.Keep(current.Config, k.Config))) == 0
	if im.replace {
		err := im.setState(ctx, k.Name, stopped, "stopped for the import") // waits for the last commit
		if err == nil && !same {
			if err = im.requestConfig(ctx, k.Name, k.Config); err != nil {
				err = fmt.Errorf("is STOPPED and keeps its configuration: %w", err)
			}
		}
		return err == nil, err
	}
	if !same {
		return false, errors.New("exists with a different configuration and was not changed; --replace replaces it")
	}
	state, err := requestedState(ctx, im.call, k.Name)
	if err == nil && state != stopped {
		if im.hasFailed(ctx, k.Name) {
			state = "FAILED"
		}
		if im.offsets == offsetsFile || im.offsets == offsetsReset {
			return false, fmt.Errorf("is %s and keeps its offsets; --replace stops it and changes them", state)
		}
		fmt.Fprintf(im.Out, "%s  exists and is %s; unchanged\n", k.Name, state)
	}
	return state == stopped, err
}

// hasFailed reports whether a connector or one of its tasks is known to be FAILED.
func (im *importer) hasFailed(ctx context.Context, name string) bool {
	status, err := im.rollout(ctx, name)
	return err == nil && (status.Connector.State == "FAILED" ||
		slices.ContainsFunc(status.Tasks, func(t restapi.TaskStatus) bool { return t.State == "FAILED" }))
}

// placeOffsets writes the chosen offsets of a stopped connector and reads them back.
func (im *importer) placeOffsets(ctx context.Context, k *savedConnector) (outcome string, err error) {
	list, err := im.positions(ctx, k.Name)
	if err != nil {
		return "", fmt.Errorf("reading its offsets: %w", err)
	}
	saved, existing := offsetSetOf(k.Offsets), offsetSetOf(list)
	wanted, err := chooseOffsets(im.offsets, k.Type == "sink", im.sameKafka, saved, existing)
	if err != nil {
		return "", err
	}
	if k.Type == "sink" {
		if err := im.checkSinkOffsets(ctx, k.Name, wanted); err != nil {
			return "", err
		}
	}
	if err = im.writeOffsets(ctx, k.Name, wanted, existing); err == nil {
		list, err = im.positions(ctx, k.Name)
	}
	switch {
	case err != nil:
		return "", fmt.Errorf("setting its offsets: %w", err)
	case !maps.Equal(offsetSetOf(list), wanted):
		return "", errors.New("its offsets changed during the import; is it still running in another cluster?")
	case len(wanted) == 0:
		return "imported without offsets", nil
	case !maps.Equal(wanted, saved):
		return "imported with the existing offsets instead of the file's", nil
	}
	return "imported with " + errtext.Count(len(wanted), "offset"), nil
}

// writeOffsets changes a connector's offsets from existing to wanted. Each write also sets the offsets that an
// exactly-once sink keeps in its destination. Those can be ahead of its consumer group, so equal offsets are written
// only if the user chose the file's, or if the kept ones belong to another Kafka cluster.
func (im *importer) writeOffsets(ctx context.Context, name string, wanted, existing offsetSet) error {
	path := at(name) + "/offsets"
	if im.offsets == offsetsAuto || im.offsets == offsetsExisting && im.sameKafka {
		missing := maps.Clone(wanted)
		maps.DeleteFunc(missing, func(partition, offset string) bool { return existing[partition] == offset })
		if len(missing) == 0 {
			return nil
		}
		return im.do(ctx, http.MethodPatch, path, missing.replacing(nil), nil)
	}
	if len(wanted) == 0 {
		return im.do(ctx, http.MethodDelete, path, nil, nil)
	}
	return im.do(ctx, http.MethodPatch, path, wanted.replacing(existing), nil)
}

// chooseOffsets returns the offsets that a connector is to start from. It fails where only the user can know.
func chooseOffsets(mode string, sink, sameKafka bool, saved, existing offsetSet) (offsetSet, error) {
	switch {
	case mode == offsetsFile:
		return saved, nil
	case mode == offsetsExisting:
		return existing, nil
	case mode == offsetsReset:
		return nil, nil
	case sink && sameKafka: // the consumer group is the exported one, and may have advanced
		all := maps.Clone(saved)
		maps.Copy(all, existing)
		return all, nil
	case maps.Equal(saved, existing):
		return saved, nil
	case sink && len(saved) > 0:
		return nil, errors.New("its offsets belong to another Kafka cluster, and could skip records here. Repeat " +
			"the import with --offsets reset to consume the topics from the start, --offsets existing if " +
			"MirrorMaker has translated the offsets, or --offsets file if the records have the same offsets here")
	case !existing.within(saved):
		return nil, errors.New("this cluster has other offsets for it than the file. " +
			"Repeat the import with --offsets file or --offsets existing")
	}
	return saved, nil
}

// checkSinkOffsets refuses an offset beyond the end of its partition: the sink would skip the records that are
// written until the partition reaches it.
func (im *importer) checkSinkOffsets(ctx context.Context, name string, wanted offsetSet) error {
	if len(wanted) == 0 {
		return nil
	}
	var lag restapi.Lag
	if err := im.get(ctx, at(name)+"/lag?at=latest", &lag); err != nil {
		return fmt.Errorf("checking its offsets: %w", err)
	}
	for _, p := range lag.Partitions {
		offset := wanted[fmt.Sprintf(`{"kafka_partition":%d,"kafka_topic":%q}`, p.Partition, p.Topic)]
		end := p.End
		if p.At != nil { // unlike End, it includes open transactions
			end = max(end, *p.At)
		}
		var next int64
		if _, err := fmt.Sscanf(offset, `{"kafka_offset":%d}`, &next); err == nil && next > end {
			return fmt.Errorf("its offset in %s/%d is %d, but the partition ends at %d. Wait until the topic is "+
				"copied, or repeat the import with --offsets reset", p.Topic, p.Partition, next, end)
		}
	}
	return nil
}
