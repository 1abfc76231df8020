package cmd

import (
	"runtime/debug"
	"testing"
)

// TestBuiltCommit: however the program was built, it knows its commit.
func TestBuiltCommit(t *testing.T) {
	const pseudo, full = "v0.0.0-20261218174500-36b6a77d39d3", "36b6a77d39d31824d5b4e6f0a1b2c3d4e5f60718"
	own := func(version string) debug.Module { return debug.Module{Path: module, Version: version} }
	revision := []debug.BuildSetting{{Key: "vcs.revision", Value: full}}
	for name, row := range map[string]struct {
		info   debug.BuildInfo
		commit string
	}{
		"go install of a commit":          {debug.BuildInfo{Main: own(pseudo)}, "36b6a77d39d3"},
		"go install of a release":         {debug.BuildInfo{Main: own("v1.2.3")}, ""},
		"go build in a clone":             {debug.BuildInfo{Main: own(pseudo + "+dirty"), Settings: revision}, full},
		"go build in a clone, older Go":   {debug.BuildInfo{Main: own("(devel)"), Settings: revision}, full},
		"a program with its own plugins":  {debug.BuildInfo{Main: debug.Module{Path: "example.org/x", Version: "v9.0.0"}, Settings: revision, Deps: []*debug.Module{{Path: "a"}, {Path: module, Version: pseudo}}}, "36b6a77d39d3"},
		"a replaced module":               {debug.BuildInfo{Deps: []*debug.Module{{Path: module, Version: "v0.0.0-00010101000000-000000000000"}}}, ""},
		"built against a tree of its own": {debug.BuildInfo{Main: debug.Module{Path: "example.org/x"}, Deps: []*debug.Module{{Path: module, Version: "(devel)"}}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			if c := builtCommit(&row.info); c != row.commit {
				t.Errorf("commit %q, want %q", c, row.commit)
			}
		})
	}
}
