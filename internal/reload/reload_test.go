package reload

import (
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestValueFollowsTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "number")
	synctest.Test(t, func(t *testing.T) {
		write := func(text string) {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		loads := 0
		load := func() (int, error) {
			loads++
			text, err := os.ReadFile(path)
			if err != nil {
				return 0, err
			}
			return strconv.Atoi(string(text))
		}
		var logged strings.Builder
		log := slog.New(slog.NewTextHandler(&logged, nil))
		if _, err := New("the number", []string{path}, log, load); err == nil {
			t.Fatal("a missing file was loaded")
		}
		write("1")
		v, err := New("the number", []string{path}, log, load)
		if err != nil {
			t.Fatal(err)
		}
		write("2")
		if got := v.Get(); got != 1 {
			t.Errorf("within the interval: %d", got)
		}
		for _, step := range []struct {
			name                string
			change              func()
			want, loads, errors int
		}{
			{"same size", func() {}, 2, 1, 0},
			{"same content", func() { write("2") }, 2, 0, 0},
			{"broken", func() { write("x") }, 2, 1, 1},
			{"still broken", func() {}, 2, 0, 1},
			{"removed", func() { _ = os.Remove(path) }, 2, 1, 2},
			{"fixed", func() { write("3") }, 3, 1, 2},
		} {
			loads = 0
			step.change()
			time.Sleep(interval)
			got, errors := v.Get(), strings.Count(logged.String(), "could not reload the number")
			if got != step.want || loads != step.loads || errors != step.errors {
				t.Errorf("%s: value %d after %d loads and %d errors", step.name, got, loads, errors)
			}
		}
	})
}
