package worker

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/troupeio/troupe/actors/task"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/connectconfig"
)

// A task's actor is that of a source or of a sink, so its plugin has to be known before it is
// made. A plugin that is not part of the program may have to be searched for, which takes too
// long for a mailbox: the task waits meanwhile.

// searched says that the search for a plugin is over.
type searched struct{ plugin string }

// isSearched reports whether the plugin of a task is known, or was searched for in vain.
// Otherwise a search begins, and its end brings us here again.
func (w *Worker) isSearched(c actor.Context, config map[string]string) bool {
	choice := connectors.ConnectorChoice(config)
	if w.Registry.Settled(choice) {
		return true
	}
	plugin := fmt.Sprintf("%s %s %t", choice.Name, choice.Version, w.Registry.NeedsJar(choice))
	stop, known := w.searches[plugin]
	if known {
		return stop == nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	w.searches[plugin] = cancel
	root, self := c.ActorSystem().Root, c.Self()
	go func() { // a shutdown waits for its message
		w.Registry.Await(ctx, choice)
		root.Send(self, searched{plugin})
	}()
	return false
}

// endSearch lets the tasks begin that wait for a plugin. Those that come later search again.
func (w *Worker) endSearch(c actor.Context, plugin string) {
	w.searches[plugin]()
	w.searches[plugin] = nil
	w.reconcile(c, w.all())
	delete(w.searches, plugin)
}

// logChoices logs the classes of a connector that both Troupe and plugin.path have, and which one runs.
func (w *Worker) logChoices(ctx context.Context, log *slog.Logger, config map[string]string) {
	choices := connectors.Choices(config)
	w.Registry.Await(ctx, choices...)
	for _, choice := range choices {
		if text := w.Registry.Explain(choice); text != "" {
			log.Info(text)
		}
	}
}

// restartTask restarts a task. One without a plugin gets a new actor, because the plugin may be
// there by now.
func (w *Worker) restartTask(c actor.Context, id connectors.TaskID, rt *runningTask) {
	if !rt.missing {
		c.Send(rt.pid, task.Restart{})
		return
	}
	rt.version.epoch = -1 // which is not what is wanted
	w.reconcile(c, []string{id.Connector})
}

// missingPlugin says that no plugin is there that a connector wants, and where it was looked
// for.
func (w *Worker) missingPlugin(want connectors.Choice) error {
	if err := w.Registry.Denied(want); err != nil {
		return Refusal{"connector.class", err}.failure()
	}
	e := &connectors.Error{JavaClass: connectors.ConnectException, Class: connectors.Configuration}
	if strings.TrimSpace(want.Name) == "" {
		e.Msg = "The connector's configuration has no connector.class"
		return e
	}
	var have, versions []string
	for _, p := range w.Registry.All() {
		if p.Kind != connectors.SinkKind && p.Kind != connectors.SourceKind {
			continue
		}
		have = append(have, p.Class)
		if p.Class == strings.TrimSpace(want.Name) {
			versions = append(versions, p.Version)
		}
	}
	if versions != nil {
		e.Msg = fmt.Sprintf("Plugin %s not found that matches the version range %s, available versions: [%s]", want.Name, want.Version, strings.Join(versions, ", "))
	} else {
		e.Msg = connectconfig.NoConnector(connectconfig.FromRegistry(w.Registry), want.Name) + fmt.Sprintf(" Failed to find any class that implements Connector and which name matches %s, available connectors are: %s", want.Name, strings.Join(have, ", "))
	}
	if path := w.Props["plugin.path"]; strings.TrimSpace(path) != "" {
		e.Msg += fmt.Sprintf(". This is what node %s has on its plugin.path, %s", cmp.Or(w.ID, "here"), path)
	}
	return e
}

// classNote explains why the connector runs natively or from a jar. It returns "" for a class without that choice.
func (b *builder) classNote(config map[string]string) string {
	choice := connectors.ConnectorChoice(config)
	if chosen, _ := b.w.Registry.Choose(choice); chosen != b.plugin {
		return "" // a jar was installed after the task was planned
	}
	if text := b.w.Registry.Explain(choice); text != "" {
		return text
	}
	if b.plugin.Location == "" && b.plugin.Yields != nil {
		return "Troupe's own " + b.plugin.Class + " runs, without Java"
	}
	return ""
}
