// Package cmd is the troupe command. A program with plugins of its own calls [Main] with
// them.
package cmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/troupeio/troupe/actors/memory"
	"github.com/troupeio/troupe/cluster/group"
	"github.com/troupeio/troupe/cluster/store"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/jvmenv"
)

// Exit codes, as Kafka Connect's.
const (
	exitUsage     = 1 // no or wrong arguments
	exitTopics    = 1 // an internal topic is missing, and the worker must not create it
	exitStart     = 2 // the worker could not be prepared or started
	exitConnector = 3 // a connector of the command line could not be created
	// exitNamesake: another process has this node's node.id. To start it again would change
	// nothing, so that the systemd unit has the code in RestartPreventExitStatus.
	exitNamesake = 4
	// Of --until-done: something failed that somebody has to look at; the work was not done in
	// time or the worker was told to stop, so that the next run goes on with it.
	exitFailed     = 5
	exitUnfinished = 6
)

// fatal is an error with the exit code that it ends the process with.
type fatal struct {
	code int
	err  error
}

func (f *fatal) Error() string { return f.err.Error() }
func (f *fatal) Unwrap() error { return f.err }

// Main runs the troupe command and ends the process. plugins are added to those that are
// built in.
func Main(plugins ...connectors.Plugin) {
	memory.Keep()
	cobra.EnableCommandSorting = false // the help lists related commands together
	cobra.MousetrapHelpText = ""       // a Windows shortcut may start a worker
	err := run(os.Args[1:], os.Stdout, os.Stderr, append(Plugins(), plugins...))
	if err == nil {
		os.Exit(0)
	}
	if text := err.Error(); text != "" {
		fmt.Fprintln(os.Stderr, "troupe: "+text)
	}
	os.Exit(exitCode(err))
}

func exitCode(err error) int {
	var f *fatal
	var same *group.Namesake
	var unfit *store.TopicError
	switch {
	case errors.As(err, &f):
		return f.code
	case errors.As(err, &same):
		return exitNamesake
	case errors.As(err, &unfit) && unfit.Missing:
		return exitTopics
	}
	return exitStart
}

// run executes a command line, which does not include the program's name.
func run(args []string, stdout, stderr io.Writer, plugins []connectors.Plugin) error {
	root := rootCommand(stdout, stderr, plugins)
	if len(args) > 0 && args[0] == cobra.ShellCompRequestCmd {
		return complete(root, args[1:])
	}
	root.SetArgs(normalize(root, args))
	return root.Execute()
}

// rootCommand builds the tree of commands. A tree holds the values of its flags, so it executes only once.
func rootCommand(stdout, stderr io.Writer, plugins []connectors.Plugin) *cobra.Command {
	root := &cobra.Command{
		Use:   "troupe",
		Short: "Troupe runs Kafka Connect's connectors, without a JVM.",
		// The root runs only if the first argument is not a command. Report that, not the flags after it.
		Args:                  cobra.ArbitraryArgs,
		RunE:                  unknownCommand,
		DisableFlagParsing:    true,
		DisableFlagsInUseLine: true,
		// Main prints the error.
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.SetFlagErrorFunc(flagError(exitUsage))
	addGroup(root, "To run connectors:", devCommand(plugins), standaloneCommand(plugins), distributedCommand(plugins))
	addGroup(root, "To prepare a cluster:", doctorCommand(plugins), internalTopicsCommand(plugins),
		usersCommand())
	addGroup(root, "To manage connectors, against any node (--to URL, TROUPE_URL, or this machine):",
		manageCommands(stdout, stderr, plugins)...)
	subcommand(root, "mirror").AddCommand(mirrorRunCommand(plugins))
	root.AddCommand(versionCommand())
	addHelp(root)
	return root
}

func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, c := range commands {
		c.GroupID = title
		root.AddCommand(c)
	}
}

// interruptible returns a context that SIGINT and SIGTERM cancel.
func interruptible(c *cobra.Command) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
}

// dumpOnQuit prints all goroutines on SIGQUIT, and the worker lives on, as a JVM
// does with kill -3.
func dumpOnQuit(w io.Writer) (stop func()) {
	ch := make(chan os.Signal, 1)
	quit := notifyQuit(ch)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for range ch {
			buf := make([]byte, 16<<20)
			_, _ = w.Write(buf[:runtime.Stack(buf, true)])
		}
	}()
	return func() {
		quit()
		close(ch)
		<-done
	}
}

// nameJVMVariables logs the parts of a Kafka Connect installation's environment that have no effect here.
func nameJVMVariables(log *slog.Logger) {
	if ignored := jvmenv.Ignored(os.Getenv); len(ignored) > 0 {
		log.Info(jvmenv.IgnoredText, "variables", ignored)
	}
}
