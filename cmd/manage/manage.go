// Package manage is the part of the troupe command that manages connectors: it speaks the REST
// interface of any node.
package manage

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupeio/troupe/cluster"
)

// IO is what the commands work with.
type IO struct {
	In       io.Reader
	Out, Err io.Writer
	Getenv   func(string) string
	// Terminal reports whether In is a terminal. Only then do commands ask for confirmation.
	Terminal bool
	// Screen reports whether Out is a terminal. Only then do commands shorten causes and clear the screen.
	Screen bool
	// Password reads one that is typed; nil: it is the next line of In.
	Password func() ([]byte, error)
	// ConfigDir is where contexts are kept.
	ConfigDir func() (string, error)
	// CheckOffline checks a configuration without a worker.
	CheckOffline func(ctx context.Context, config map[string]string) (cluster.ConfigCheck, error)
	Now          func() time.Time
}

// Exit codes. What is wrong with connectors is told apart from what is wrong with the command.
const (
	exitError   = 1
	exitTrouble = 2 // something is FAILED, or differs
)

// Exit is an error that ends the process with a code. Its text may be empty.
type Exit struct {
	Code int
	Text string
}

func (e *Exit) Error() string { return e.Text }

// trouble ends a command that has done its work, and found something wrong.
var trouble = &Exit{Code: exitTrouble}

func wrong(format string, args ...any) error { return &Exit{exitError, fmt.Sprintf(format, args...)} }

// command is one of them.
type command struct {
	name, args, help string
	least, most      int // arguments; most -1: any number
	flags            func(*pflag.FlagSet, *call)
	run              func(context.Context, *call) error
	complete         completer // nil: the arguments are files
	local            bool      // the command needs no node
	showsErrors      bool      // the command prints errors of plugins, which may quote the secrets of any connector
}

// call is one use of a command.
type call struct {
	IO
	*client
	args   []string
	output string // table, json, yaml, name

	// Out and Err of IO pass through filter. raw is standard output without it.
	filter *filter
	raw    io.Writer

	connection connection

	wait, last, sleep                          time.Duration
	count                                      int
	failed, follow, yes, undo, cluster, nowait bool
	replayed, replay, discard, cleanup         bool
	recursive, offline, strict, unmask         bool
	resetOffsets                               bool
	newUser, level                             string
	prune, unset                               []string
}

// outputFormats are the values of --output.
var outputFormats = []string{"table", "json", "yaml", "name"}

// Commands returns the commands, in the order of the help. Flags may appear before, between and after arguments.
func Commands(with IO) []*cobra.Command {
	var out []*cobra.Command
	for _, cmd := range commands() {
		out = append(out, cmd.build(newCall(with)))
	}
	return out
}

func newCall(with IO) *call {
	c := &call{IO: with, filter: &filter{}, raw: with.Out}
	c.Out, c.Err = filteredWriter{c.filter, with.Out}, filteredWriter{c.filter, with.Err}
	return c
}

// build returns a cobra command that parses its flags into c.
func (cmd *command) build(c *call) *cobra.Command {
	built := &cobra.Command{
		Use:   strings.TrimSpace(cmd.name + " " + cmd.args),
		Short: cmd.help,
		RunE: func(built *cobra.Command, args []string) error {
			c.args = args
			return c.filter.error(cmd.execute(built.Context(), c))
		},
	}
	fs := built.Flags()
	c.connection.addFlags(fs)
	fs.StringVarP(&c.output, "output", "o", "table", "`FORMAT` of the output: table, json, yaml or name")
	if cmd.flags != nil {
		cmd.flags(fs, c)
	}
	cmd.addCompletion(built, c)
	return built
}

func (cmd *command) execute(ctx context.Context, c *call) (err error) {
	switch {
	case len(c.args) < cmd.least || cmd.most >= 0 && len(c.args) > cmd.most:
		return wrong("troupe %s takes: %s", cmd.name, strings.TrimSpace(cmd.name+" "+cmd.args))
	case !slices.Contains(outputFormats, c.output):
		return wrong("-o is %q; table, json, yaml and name are known", c.output)
	}
	if !cmd.local && !c.offline {
		if c.client, err = c.connect(&c.connection); err == nil && c.connection.flow != "" {
			err = c.selectFlow(ctx, c.connection.flow)
		}
		if err != nil {
			return err
		}
	}
	if cmd.showsErrors {
		if err := learnStoredSecrets(ctx, c); err != nil {
			return err
		}
	}
	return cmd.run(ctx, c)
}
