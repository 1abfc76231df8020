package manage

import (
	"time"

	"github.com/spf13/pflag"
)

// commands returns the table of commands, in the order of the help.
func commands() []*command {
	const unlimited = -1
	oneConnector := firstOnly(connectorNames)
	return []*command{
		{name: "status", help: "show nodes, tasks and unhealthy connectors", flags: strictFlag, run: status,
			showsErrors: true},
		{name: "ls", args: "[NAME ...]", help: "list connectors with health, rate, lag and cause",
			most: unlimited, run: list, showsErrors: true, complete: connectorNames},
		{name: "why", args: "NAME ...", help: "explain why connectors make no progress, and what to do",
			least: 1, most: unlimited, flags: strictFlag, run: why, showsErrors: true, complete: connectorNames},
		{name: "lag", args: "NAME", help: "show how far a connector is behind",
			least: 1, most: 1, run: lag, complete: oneConnector},
		{name: "audit", args: "NAME", help: "account for the records of a connector",
			least: 1, most: 1, run: audit, complete: oneConnector},
		{name: "events", args: "NAME", help: "show the events of a connector",
			least: 1, most: 1, flags: eventFlags, run: events, showsErrors: true, complete: oneConnector},
		{name: "dlq", args: "NAME [LETTER ...]", help: "list, replay or discard the dead-letter records of a connector",
			least: 1, most: unlimited, flags: letterFlags, run: letters, showsErrors: true, complete: oneConnector},
		{name: "tap", args: "NAME", help: "print live samples of records, after each stage",
			least: 1, most: 1, flags: tapFlags, run: tap, showsErrors: true, complete: oneConnector},
		peekCommand(),
		{name: "top", args: "[NAME ...]", help: "repeat ls until interrupted",
			most: unlimited, flags: topFlags, run: top, showsErrors: true, complete: connectorNames},
		{name: "get", args: "NAME", help: "print a connector's configuration in a form that apply accepts",
			least: 1, most: 1, run: get, complete: oneConnector},
		{name: "diff", args: "FILE|FOLDER|- ...", help: "show what apply would change",
			least: 1, most: unlimited, flags: diffFlags, run: diff},
		{name: "apply", args: "FILE|FOLDER|- ...", help: "create or change connectors",
			least: 1, most: unlimited, flags: applyFlags, run: apply},
		{name: "set", args: "NAME KEY=VALUE ...", help: "change single settings of a connector",
			least: 1, most: unlimited, flags: setFlags, run: set, complete: oneConnector},
		{name: "validate", args: "FILE|FOLDER|- ...", help: "check connectors without changing any",
			least: 1, most: unlimited, flags: validateFlags, run: validate},
		newCommand(),
		{name: "plugins", args: "[source|sink|transformation|converter ...]", help: "list the installed plugins",
			most: unlimited, run: plugins, complete: oneOf("source", "sink", "transformation", "converter")},
		{name: "restart", args: "[NAME ...]", help: "restart connectors with their tasks",
			most: unlimited, flags: restartFlags, run: restart, showsErrors: true, complete: connectorNames},
		{name: "pause", args: "NAME ...", help: "pause connectors", least: 1, most: unlimited,
			flags: waitFlags, run: changeState(paused), showsErrors: true, complete: connectorNames},
		{name: "resume", args: "NAME ...", help: "resume paused or stopped connectors", least: 1, most: unlimited,
			flags: waitFlags, run: changeState(running), showsErrors: true, complete: connectorNames},
		{name: "stop", args: "NAME ...", help: "stop connectors and remove their tasks", least: 1, most: unlimited,
			flags: waitFlags, run: changeState(stopped), showsErrors: true, complete: connectorNames},
		{name: "delete", args: "NAME ...", help: "delete connectors; their offsets stay by default",
			least: 1, most: unlimited, flags: deleteFlags, run: remove, complete: connectorNames},
		{name: "offsets",
			args:  "NAME | set NAME TOPIC[/PARTITION]=WHERE ... | set NAME '{PARTITION}={OFFSET}' ... | reset NAME",
			help:  "show, set or reset offsets; WHERE is an offset, earliest, latest or a time",
			least: 1, most: unlimited, flags: yesFlag, run: offsets, complete: connectorNames},
		copyCommand(), verifyCommand(),
		dismissCommand(), snapshotCommand(), historyCommand(), rollbackCommand(), exportCommand(), importCommand(),
		mirrorCommand(),
		{name: "nodes", help: "list the nodes of the cluster", run: nodes},
		{name: "drain", args: "NODE", help: "move a node's work to other nodes",
			least: 1, most: 1, flags: drainFlags, run: drain, complete: firstOnly(nodeIDs)},
		{name: "logs", args: "[NAME]", help: "print the workers' logs, for one connector or all",
			most: 1, flags: logFlags, run: logs, showsErrors: true, complete: oneConnector},
		{name: "loggers", args: "[set LOGGER LEVEL]", help: "show or set log levels",
			most: 3, flags: loggerFlags, run: loggers},
		{name: "context", args: "[add NAME URL ... | use NAME | rm NAME]", help: "save and select clusters by name",
			most: unlimited, flags: contextFlags, run: contexts, complete: contextArguments, local: true},
		{name: "completion", args: "bash|zsh|fish", help: "print the completion script for a shell",
			least: 1, most: 1, run: completion, complete: firstOnly(oneOf("bash", "zsh", "fish")), local: true},
	}
}

func waitFlags(fs *pflag.FlagSet, c *call) {
	fs.DurationVar(&c.wait, "wait", 30*time.Second, "wait up to `DURATION` for the change to take effect")
	fs.BoolVar(&c.nowait, "no-wait", false, "don't wait for the change to take effect")
}

func yesFlag(fs *pflag.FlagSet, c *call) {
	fs.BoolVar(&c.yes, "yes", false, "don't ask for confirmation")
}

func eventFlags(fs *pflag.FlagSet, c *call) {
	fs.IntVar(&c.count, "last", 20, "show the newest `N` events")
}

func topFlags(fs *pflag.FlagSet, c *call) {
	fs.DurationVar(&c.sleep, "every", time.Second, "wait `DURATION` between updates")
	fs.IntVar(&c.count, "count", 0, "exit after `N` updates (default never)")
}

func restartFlags(fs *pflag.FlagSet, c *call) {
	waitFlags(fs, c)
	fs.BoolVar(&c.failed, "failed", false, "restart only failed connectors and tasks")
}

func drainFlags(fs *pflag.FlagSet, c *call) {
	waitFlags(fs, c)
	fs.BoolVar(&c.undo, "undo", false, "let the node accept work again")
}

func logFlags(fs *pflag.FlagSet, c *call) {
	fs.BoolVarP(&c.follow, "follow", "f", false, "keep printing new lines")
	fs.DurationVar(&c.last, "since", 10*time.Minute, "start `DURATION` ago")
	fs.StringVar(&c.level, "level", "INFO", "print lines of `LEVEL` and above")
}

func loggerFlags(fs *pflag.FlagSet, c *call) {
	fs.BoolVar(&c.cluster, "cluster", true, "set the level on all nodes")
	fs.DurationVar(&c.last, "for", 0, "restore the previous level after `DURATION`")
}

func contextFlags(fs *pflag.FlagSet, c *call) {
	fs.StringVar(&c.newUser, "user", "", "with add: log in as `NAME`")
}
