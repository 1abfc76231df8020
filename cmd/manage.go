package cmd

import (
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/cluster/plugins"
	"github.com/troupeio/troupe/cmd/manage"
	"github.com/troupeio/troupe/connectors"
)

// manageCommands returns the commands that manage connectors over REST.
func manageCommands(stdout, stderr io.Writer, builtIn []connectors.Plugin) []*cobra.Command {
	with := manage.IO{In: os.Stdin, Out: stdout, Err: stderr, Getenv: os.Getenv, Terminal: isTerminal(os.Stdin),
		Screen: isTerminal(stdout), ConfigDir: os.UserConfigDir, CheckOffline: offlineCheck(builtIn), Now: time.Now}
	if with.Terminal {
		with.Password = typedPassword
	}
	commands := manage.Commands(with)
	for _, c := range commands {
		run := c.RunE
		c.RunE = func(c *cobra.Command, args []string) error {
			ctx, stop := interruptible(c)
			defer stop()
			c.SetContext(ctx)
			return withExitCode(run(c, args))
		}
	}
	return commands
}

// typedPassword reads a line from the terminal without showing it. Ctrl-C must arrive as a key: the command catches the
// signal, which would not end the read.
func typedPassword() ([]byte, error) {
	fd := int(os.Stdin.Fd())
	mode, err := term.MakeRaw(fd)
	if err != nil {
		return nil, err
	}
	line, err := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{os.Stdin, io.Discard}, "").ReadPassword("")
	if errors.Is(err, io.EOF) {
		err = context.Canceled
	}
	return []byte(line), errors.Join(err, term.Restore(fd, mode))
}

// offlineCheck returns a function that checks a configuration against the program's own plugins.
func offlineCheck(builtIn []connectors.Plugin) func(context.Context, map[string]string) (cluster.ConfigCheck, error) {
	registry := sync.OnceValues(func() (*connectors.Registry, error) { return connectors.NewRegistry(builtIn) })
	return func(ctx context.Context, config map[string]string) (cluster.ConfigCheck, error) {
		r, err := registry()
		if err != nil {
			return cluster.ConfigCheck{}, err
		}
		return plugins.ReviewOffline(ctx, r, config), nil
	}
}

// withExitCode attaches the exit code to the error of a managing command.
func withExitCode(err error) error {
	var exit *manage.Exit
	switch {
	case errors.As(err, &exit):
		return &fatal{exit.Code, err}
	case errors.Is(err, context.Canceled):
		return &fatal{exitUsage, errors.New("interrupted")}
	case err != nil:
		return &fatal{exitUsage, err}
	}
	return nil
}
