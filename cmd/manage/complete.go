package manage

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupeio/troupe/cluster"
)

// scripts call troupe __complete, which prints one candidate per line. Unlike cobra's scripts they need no
// bash-completion package, and copies that users have installed stay current.
var scripts = map[string]string{
	"bash": `_troupe() {
  local IFS=$'\n'
  COMPREPLY=($(troupe __complete "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
}
complete -o default -F _troupe troupe
`,
	"zsh": `#compdef troupe
_troupe() {
  local -a words_found
  words_found=("${(@f)$(troupe __complete "${(@)words[2,CURRENT]}" 2>/dev/null)}")
  if [[ -n "$words_found" ]]; then compadd -- $words_found; else _files; fi
}
if [[ $funcstack[1] == _troupe ]]; then
  _troupe "$@"
else
  (( $+functions[compdef] )) || { autoload -Uz compinit && compinit -i }
  compdef _troupe troupe
fi
`,
	"fish": `complete -c troupe -a '(troupe __complete (commandline -opc)[2..-1] (commandline -ct) 2>/dev/null)'
`,
}

func completion(_ context.Context, c *call) error {
	s, ok := scripts[c.args[0]]
	if !ok {
		return wrong("there is a completion for bash, zsh and fish, and none for %s", c.args[0])
	}
	_, err := fmt.Fprint(c.Out, s)
	return err
}

// A completer returns the candidates for the argument that follows c.args. The caller filters them by prefix.
type completer func(ctx context.Context, c *call) ([]string, error)

// completionTimeout keeps a slow node from blocking the shell.
const completionTimeout = time.Second

// addCompletion registers the completion of arguments and of flag values.
func (cmd *command) addCompletion(built *cobra.Command, c *call) {
	adapt := func(complete completer, local bool) cobra.CompletionFunc {
		return func(built *cobra.Command, args []string, _ string) (found []string, _ cobra.ShellCompDirective) {
			ctx, cancel := context.WithTimeout(built.Context(), completionTimeout)
			defer cancel()
			var err error
			c.args = args
			if !local {
				c.client, err = c.connect(&c.connection)
			}
			if err == nil {
				found, err = complete(ctx, c)
			}
			if err != nil {
				return nil, cobra.ShellCompDirectiveError
			}
			return found, cobra.ShellCompDirectiveNoFileComp
		}
	}
	if cmd.complete != nil {
		built.ValidArgsFunction = adapt(cmd.complete, cmd.local)
	}
	// Registration fails only for a flag that does not exist or already has a function.
	_ = built.RegisterFlagCompletionFunc("output", adapt(oneOf(outputFormats...), true))
	_ = built.RegisterFlagCompletionFunc("context", adapt(contextNames, true))
}

func oneOf(words ...string) completer {
	return func(context.Context, *call) ([]string, error) { return words, nil }
}

// firstOnly limits a completer to the first argument.
func firstOnly(complete completer) completer {
	return func(ctx context.Context, c *call) ([]string, error) {
		if len(c.args) > 0 {
			return nil, nil
		}
		return complete(ctx, c)
	}
}

func connectorNames(ctx context.Context, c *call) ([]string, error) { return c.names(ctx, nil) }

func nodeIDs(ctx context.Context, c *call) (ids []string, err error) {
	v, err := c.view(ctx)
	for _, n := range v.Nodes {
		ids = append(ids, n.ID)
	}
	return ids, err
}

func connectorClasses(ctx context.Context, c *call) (classes []string, err error) {
	var all []cluster.PluginInfo
	err = c.get(ctx, "/connector-plugins", &all)
	for _, p := range all {
		classes = append(classes, p.Class)
	}
	return classes, err
}

func contextNames(_ context.Context, c *call) ([]string, error) {
	k, err := c.known()
	if err != nil {
		return nil, err
	}
	return slices.Collect(maps.Keys(k.Contexts)), nil
}

// contextArguments completes troupe context.
func contextArguments(ctx context.Context, c *call) ([]string, error) {
	switch {
	case len(c.args) == 0:
		return []string{"add", "use", "rm"}, nil
	case len(c.args) == 1 && c.args[0] != "add":
		return contextNames(ctx, c)
	}
	return nil, nil
}
