package cmd

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// addHelp adds the help command, and appends the workers' flags to the general help. Don't set a template on a
// command: a reachable text/template stops the linker from dropping unused methods anywhere in the program.
func addHelp(root *cobra.Command) {
	standard := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		if c.Annotations[runsWorker] != "" && c.Flags().Changed("help") {
			c.SetOut(c.ErrOrStderr()) // a worker's standard output belongs to its connectors
		}
		standard(c, args)
		if c == root {
			printWorkerFlags(c.OutOrStdout(), root)
		}
	})
	root.InitDefaultHelpCmd()
	help := subcommand(root, "help")
	help.Short = "print the help for a command"
	help.FParseErrWhitelist.UnknownFlags = true
	printHelp := help.Run
	help.Run = func(c *cobra.Command, args []string) {
		printHelp(c, args)
		if len(args) > 0 && subcommand(root, args[0]) == nil {
			if hint := suggest(args[0], commandNames(root), ""); hint != "" {
				fmt.Fprintf(c.OutOrStdout(), "\nThere is no command %q.%s\n", args[0], hint)
			}
		}
	}
}

func commandNames(root *cobra.Command) (names []string) {
	for _, c := range root.Commands() {
		names = append(names, c.Name())
	}
	return names
}

// printWorkerFlags prints the flags of the commands that take a worker's properties.
func printWorkerFlags(w io.Writer, root *cobra.Command) {
	find := func(path string) *cobra.Command {
		c, _ := splitCommand(root, strings.Fields(path))
		return c
	}
	shared := find("distributed").Flags()
	fmt.Fprintf(w, "\nFlags of dev, standalone and distributed, before any file:\n%s", shared.FlagUsages())
	for _, path := range []string{"standalone", "dev", "doctor takeover", "internal-topics create", "users add",
		"users token", "mirror run"} {
		own := pflag.NewFlagSet("", pflag.ContinueOnError)
		find(path).Flags().VisitAll(func(f *pflag.Flag) {
			if listed := shared.Lookup(f.Name); listed == nil || listed.Hidden {
				own.AddFlag(f)
			}
		})
		fmt.Fprintf(w, "\nFlags of %s:\n%s", path, own.FlagUsages())
	}
	fmt.Fprint(w, `
Properties files are those of Kafka Connect. In Troupe's source, docs/configuration.md
lists the settings, and docs/command-line.md exit codes, signals and variables.
`)
}

// unknownCommand reports a command line that does not start with a command.
func unknownCommand(root *cobra.Command, args []string) error {
	if len(args) == 0 {
		root.SetOut(root.ErrOrStderr())
		root.HelpFunc()(root, nil)
		return &fatal{exitUsage, errors.New("which command?")}
	}
	hint := suggest(args[0], commandNames(root), "")
	return &fatal{exitUsage, fmt.Errorf("there is no command %q.%s troupe help lists the commands", args[0], hint)}
}

// flagError returns a function that adds an exit code and suggestions to an error of the flag parser.
func flagError(code int) func(*cobra.Command, error) error {
	return func(c *cobra.Command, err error) error {
		hint := ""
		if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok && unknown.GetSpecifiedShortnames() == "" {
			var names []string
			c.Flags().VisitAll(func(f *pflag.Flag) {
				if !f.Hidden {
					names = append(names, f.Name)
				}
			})
			hint = suggest(unknown.GetSpecifiedName(), names, "--")
		}
		return &fatal{code, fmt.Errorf("%s: %w.%s %[1]s -h lists the flags", c.CommandPath(), err, hint)}
	}
}

// suggest returns a sentence that offers the names that resemble typed, each after prefix, or "" if none does.
func suggest(typed string, names []string, prefix string) string {
	// cobra measures similarity only for the names of subcommands.
	list := &cobra.Command{SuggestionsMinimumDistance: 2}
	for _, name := range names {
		list.AddCommand(&cobra.Command{Use: name, Run: func(*cobra.Command, []string) {}})
	}
	similar := list.SuggestionsFor(typed)
	if len(similar) == 0 || typed == "" {
		return ""
	}
	return " Did you mean " + prefix + strings.Join(similar, " or "+prefix) + "?"
}
