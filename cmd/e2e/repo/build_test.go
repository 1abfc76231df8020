package repo

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// fakeGo stands in for the go command, because a real first build takes minutes. It knows the packages p1 to p200.
// Those after the first $CACHED are stale.
const fakeGo = `#!/usr/bin/env bash
for ((i = 1; i <= 200; i++)); do
  case $1,$((i > CACHED)) in
  list,0) echo "false example.com/p$i" ;;
  list,1) echo "true example.com/p$i" ;;
  build,1) echo "example.com/p$i" >&2 ;;
  esac
done
[ "$1" = list ] || { printf '%s' "$MESSAGE" >&2; exit "$STATUS"; }
`

func TestBuildProgress(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the script needs bash")
	}
	goCommand := filepath.Join(t.TempDir(), "go")
	if err := os.WriteFile(goCommand, []byte(fakeGo), 0o700); err != nil {
		t.Fatal(err)
	}
	progress := func(stale int, counts ...int) string {
		lines := fmt.Sprintf("Compiling %d packages. This can take a few minutes; later builds take seconds.\n", stale)
		for _, n := range counts {
			lines += fmt.Sprintf("compiled %d of 200 packages\n", n)
		}
		return lines
	}
	const compilerError = "# example.com/p200\n./a.go:3:9: too many return values\n\thave (string) \"%s\\n\"\n\twant ()\n"
	for _, tt := range []struct {
		name           string
		cached, status int
		message, want  string
	}{
		{name: "first build", want: progress(200, 40, 80, 120, 160)},
		{name: "interrupted build continues", cached: 110, want: progress(90, 120, 160)},
		{name: "small change", cached: 190},
		{name: "cached", cached: 200},
		{name: "compiler error", cached: 110, status: 2, message: compilerError,
			want: progress(90, 120, 160) + compilerError},
		{name: "error without a line end", cached: 200, status: 1, message: "go: no space", want: "go: no space\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var output strings.Builder
			cmd := exec.CommandContext(t.Context(), "scripts/build.sh")
			cmd.Env = append(os.Environ(), "GO="+goCommand, "MESSAGE="+tt.message,
				fmt.Sprint("CACHED=", tt.cached), fmt.Sprint("STATUS=", tt.status))
			cmd.Stdout, cmd.Stderr = &output, &output
			if err := cmd.Run(); err != nil && !errors.As(err, new(*exec.ExitError)) {
				t.Fatal(err)
			}
			if got := cmd.ProcessState.ExitCode(); got != tt.status {
				t.Errorf("exit status %d, want %d", got, tt.status)
			}
			if output.String() != tt.want {
				t.Errorf("output:\n%s\nwant:\n%s", &output, tt.want)
			}
		})
	}
}
