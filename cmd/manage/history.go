package manage

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/internal/topiclimit"
	"github.com/troupeio/troupe/restapi"
)

func historyCommand() *command {
	return &command{name: "history", args: "NAME [REVISION]", least: 1, most: 2, run: history,
		help: "list the last 20 configurations of a connector, or show one", complete: firstOnly(connectorNames)}
}

func rollbackCommand() *command {
	return &command{name: "rollback", args: "NAME [REVISION]", least: 1, most: 2, run: rollback,
		help: "restore an earlier configuration, also of a deleted connector", complete: firstOnly(connectorNames),
		flags: func(fs *pflag.FlagSet, c *call) {
			waitFlags(fs, c)
			yesFlag(fs, c)
		}}
}

// revisionsOf returns the history of a connector, newest first.
func revisionsOf(ctx context.Context, c *call, name string) ([]restapi.Revision, error) {
	var h restapi.History
	err := c.get(ctx, at(name)+"/history", &h)
	if isStatus(err, http.StatusNotFound) && !strings.Contains(err.Error(), "history") {
		return nil, wrong("this worker keeps no configuration history; it may be of an older version")
	}
	return h.Revisions, err
}

// findRevision returns the configuration with the number that the user typed.
func findRevision(revisions []restapi.Revision, name, number string) (restapi.Revision, error) {
	i := slices.IndexFunc(revisions, func(r restapi.Revision) bool { return strconv.Itoa(r.Number) == number })
	switch {
	case i < 0:
		return restapi.Revision{}, wrong("%s has no revision %s; troupe history lists its revisions", name, number)
	case revisions[i].Deleted:
		return restapi.Revision{}, wrong("revision %s of %s is a deletion and has no configuration", number, name)
	}
	return revisions[i], nil
}

func history(ctx context.Context, c *call) error {
	name := c.args[0]
	revisions, err := revisionsOf(ctx, c, name)
	if err != nil {
		return err
	}
	t := &table{head: []string{"REVISION", "TIME", "USER", "CHANGE"}, right: map[int]bool{0: true}, values: revisions}
	for i, r := range revisions {
		t.add(strconv.Itoa(r.Number), c.clock(r.At), orDash(cmp.Or(r.User, r.From)),
			c.fit(describeRevision(revisions[i:]), 80))
		t.names = append(t.names, strconv.Itoa(r.Number))
	}
	maskRevisions(ctx, c, revisions)
	if len(c.args) == 1 {
		return c.print(t)
	}
	r, err := findRevision(revisions, name, c.args[1])
	if err != nil {
		return err
	}
	t = &table{head: []string{"SETTING", "VALUE"}, values: r, names: slices.Sorted(maps.Keys(r.Config))}
	for _, key := range t.names {
		t.add(key, r.Config[key])
	}
	return c.print(t)
}

// describeRevision names what the first of the revisions has changed.
func describeRevision(revisions []restapi.Revision) string {
	r := revisions[0]
	switch {
	case r.Deleted:
		return "deleted"
	case len(revisions) == 1 && r.Number > 1:
		return "the oldest that is kept"
	case len(revisions) == 1 || revisions[1].Deleted:
		return "created"
	}
	changed := changedKeys(revisions[1].Config, r.Config)
	if len(changed) == 0 && checkUnmasked(r.Config) != nil { // masked values look equal
		return "changed a secret"
	}
	return "changed " + redact.Names(strings.Join(changed, ", "))
}

// maskRevisions hides the secrets of all configurations. It asks for the settings of type PASSWORD by class alone,
// because validating an old configuration could try its old password on a database.
func maskRevisions(ctx context.Context, c *call, revisions []restapi.Revision) {
	if c.whoami(ctx).editsNothing() { // the node has masked them, and would audit each validation as a refusal
		return
	}
	byClass := make(map[string]map[string]bool)
	for i, r := range revisions {
		if r.Deleted {
			continue
		}
		class := r.Config["connector.class"]
		if byClass[class] == nil {
			// Without a topic, the validation of a sink fails before it returns the definitions.
			byClass[class] = c.passwords(ctx, map[string]string{"connector.class": class, "topics": "any"})
		}
		revisions[i].Config = redact.ForEditor(byClass[class]).Config(r.Config)
	}
}

func rollback(ctx context.Context, c *call) error {
	name := c.args[0]
	revisions, err := revisionsOf(ctx, c, name)
	if err != nil {
		return err
	}
	var current restapi.ConnectorInfo // without a configuration, if the connector is deleted
	if err := c.get(ctx, at(name), &current); err != nil && !isStatus(err, http.StatusNotFound) {
		return err
	}
	keepLimit(revisions, current.Config)
	target, err := rollbackTarget(revisions, current.Config, c.args)
	if err != nil {
		return err
	}
	if err := checkUnmasked(target.Config); err != nil {
		return wrong("%s: %v", name, err)
	}
	if maps.Equal(target.Config, current.Config) {
		fmt.Fprintf(c.Out, "%s  has the configuration of revision %d; unchanged\n", name, target.Number)
		return nil
	}
	c.filter.learn(nil, current.Config, target.Config)
	done := fmt.Sprintf("rolled back to revision %d", target.Number)
	if current.Config == nil {
		ok, err := c.sure("%s: create it again from revision %d? It continues from its offsets.", name, target.Number)
		if err != nil || !ok {
			return err
		}
		return c.create(ctx, name, target.Config, running, done)
	}
	passwords := c.passwords(ctx, current.Config, target.Config)
	printIndented(c, name+"  ", settingChanges(current.Config, target.Config, passwords))
	if ok, err := c.sure("%s: roll back to revision %d? Its offsets stay.", name, target.Number); err != nil || !ok {
		return err
	}
	return c.putConfig(ctx, name, target.Config, done)
}

// keepLimit gives all revisions the connector's latest topic limit, so that a rollback does not lift or widen it.
func keepLimit(revisions []restapi.Revision, latest map[string]string) {
	for i, r := range revisions {
		if r.Deleted {
			continue
		}
		if latest == nil { // the connector is deleted
			latest = r.Config
		}
		if limit := topiclimit.Of(latest); limit.Active() {
			revisions[i].Config = limit.Apply(r.Config)
		}
	}
}

// rollbackTarget returns the revision that args name, or else the newest configuration other than the current one.
func rollbackTarget(revisions []restapi.Revision, current map[string]string, args []string) (restapi.Revision, error) {
	if len(args) > 1 {
		return findRevision(revisions, args[0], args[1])
	}
	for _, r := range revisions {
		if !r.Deleted && !maps.Equal(r.Config, current) {
			return r, nil
		}
	}
	return restapi.Revision{}, wrong("%s has no earlier configuration", args[0])
}
