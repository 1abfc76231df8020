package manage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/internal/atomicfile"
	"github.com/troupeio/troupe/internal/errtext"
	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/restapi"
)

func exportCommand() *command {
	var file string
	return &command{name: "export", args: "[NAME ...]", most: -1, complete: connectorNames,
		help: "save the configurations, states, offsets and findings of connectors",
		flags: func(fs *pflag.FlagSet, _ *call) {
			fs.StringVar(&file, "file", "", "write to `FILE`, readable only by you, instead of standard output")
		},
		run: func(ctx context.Context, c *call) error { return export(ctx, c, file) }}
}

// export writes nothing unless it could read every connector: a partial backup would look like a complete one.
func export(ctx context.Context, c *call, file string) error {
	if c.output != "table" && c.output != "json" {
		return wrong("troupe export writes only JSON")
	}
	var server restapi.ServerInfo
	if err := c.get(ctx, "/", &server); err != nil {
		return err
	}
	names, err := c.names(ctx, c.args)
	if err != nil {
		return err
	}
	diagnosed, err := c.all(ctx, "health")
	if err != nil && !isStatus(err, http.StatusNotFound) {
		return err
	}
	b := backup{Format: backupFormat, At: c.Now().UTC().Truncate(time.Second), KafkaID: server.Cluster,
		Connectors: []savedConnector{}}
	active, withSecrets := 0, 0
	for _, name := range names {
		k, err := saveConnector(ctx, c, name)
		if err != nil {
			return wrong("%s: %v. Nothing was exported", name, err)
		}
		if k.Findings = savedFindings(diagnosed[name]); k.State == running {
			active++
		}
		if !maps.Equal(k.Config, redact.ForEditor(nil).Config(k.Config)) {
			withSecrets++
		}
		b.Connectors = append(b.Connectors, k)
	}
	text, err := json.MarshalIndent(b, "", "  ")
	if err != nil {
		return err
	}
	if text = append(text, '\n'); file == "" || file == "-" {
		_, err = c.raw.Write(text)
	} else {
		err = writePrivate(file, text)
	}
	if err != nil {
		return wrong("writing the export: %v", err)
	}
	fmt.Fprintf(c.Err, "Exported %s.\n", errtext.Count(len(names), "connector"))
	if len(c.args) == 0 {
		warnIfPartial(ctx, c)
	}
	if active > 0 {
		fmt.Fprintf(c.Err, "%d still running: an import repeats the records that are delivered from now on. "+
			"To move connectors, stop them before the export.\n", active)
	}
	if withSecrets > 0 {
		fmt.Fprintf(c.Err, "The export holds the secrets of %s in plain text.\n",
			errtext.Count(withSecrets, "connector"))
	}
	return nil
}

// warnIfPartial prints a warning if the user's roles may hide connectors, which the node omits from its list.
func warnIfPartial(ctx context.Context, c *call) {
	me := c.whoami(ctx)
	var patterns []string
	for _, g := range me.Grants {
		patterns = append(patterns, g.Connectors...)
	}
	if len(patterns) > 0 && !slices.Contains(patterns, "*") {
		fmt.Fprintf(c.Err, "This is not a backup of the whole cluster: user %s sees only %s.\n", me.User,
			strings.Join(patterns, ", "))
	}
}

func saveConnector(ctx context.Context, c *call, name string) (k savedConnector, err error) {
	var info restapi.ConnectorInfo
	if err := c.get(ctx, at(name)+"?export=true", &info); err != nil {
		return k, err
	}
	if err := checkUnmasked(info.Config); err != nil {
		return k, err
	}
	if info.Type != "source" && info.Type != "sink" {
		return k, fmt.Errorf("the worker does not have the class %s, so it cannot find the connector's offsets",
			info.Config["connector.class"])
	}
	k = savedConnector{Name: name, Type: info.Type, Config: info.Config}
	if k.State, err = requestedState(ctx, c, name); err != nil {
		return k, err
	}
	offsets, err := c.positions(ctx, name)
	if err != nil {
		return k, fmt.Errorf("reading its offsets: %w", err)
	}
	k.Offsets = append([]restapi.Offset{}, offsetSetOf(offsets).replacing(nil).Offsets...)
	if slices.ContainsFunc(k.Offsets, restapi.Offset.IsMasked) {
		return k, errors.New("its offsets are masked; reading them needs the editor role")
	}
	return k, nil
}

// requestedState returns RUNNING, PAUSED or STOPPED, and fails instead of guessing.
func requestedState(ctx context.Context, c *call, name string) (string, error) {
	status, err := c.rollout(ctx, name)
	if err == nil && status.Connector.State == "" {
		err = errors.New("it has no status yet; try again in a moment")
	}
	return targetState(status), err
}

// writePrivate replaces a file by one that only its owner can read. A failure leaves the old file unchanged.
func writePrivate(path string, text []byte) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a regular file", path)
	}
	return atomicfile.Write(path, text, 0o600)
}
