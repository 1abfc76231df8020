package cmd

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupeio/troupe/connectors"
)

// version is Troupe's one version number. The commit distinguishes builds of the same version.
const version = connectors.TroupeVersion

// commit is set by the Makefile. Other builds take it from [builtCommit].
var commit string

func init() {
	if info, ok := debug.ReadBuildInfo(); ok && commit == "" {
		commit = builtCommit(info)
	}
	commit = cmp.Or(commit, "unknown")
}

func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:                "version",
		Short:              "print the versions of Troupe and of the Kafka Connect API that it implements",
		FParseErrWhitelist: cobra.FParseErrWhitelist{UnknownFlags: true},
		Run: func(c *cobra.Command, _ []string) {
			fmt.Fprintf(c.OutOrStdout(), "troupe %s (commit %s, %s, speaks Kafka Connect %s)\n",
				version, commit, runtime.Version(), connectors.KafkaVersion)
		},
	}
}

const module = "github.com/troupeio/troupe"

// builtCommit returns the commit of Troupe that Go recorded in a program, which may be one with its own plugins.
// It returns "" if there is none.
func builtCommit(info *debug.BuildInfo) string {
	m := info.Main
	if m.Path == module {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				return s.Value
			}
		}
	}
	for _, d := range info.Deps {
		if d.Path == module {
			m = *d
		}
	}
	// A pseudo-version ends with the commit. A replace directive has one that consists of zeros.
	parts := strings.Split(strings.TrimSuffix(m.Version, "+dirty"), "-")
	if m.Path != module || len(parts) < 3 || strings.HasPrefix(m.Version, "v0.0.0-00010101000000") {
		return ""
	}
	return parts[len(parts)-1]
}
