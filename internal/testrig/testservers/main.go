// Command testservers runs a command with one Apache Kafka broker, PostgreSQL, MariaDB, MySQL, SeaweedFS,
// OpenSearch and Iceberg catalog server, which the tests of all packages then share:
//
//	go run ./internal/testrig/testservers go test ./connectors/jdbc/...
//
// It passes their addresses in TROUPE_TEST_KAFKA, TROUPE_TEST_POSTGRESQL, TROUPE_TEST_MARIADB, TROUPE_TEST_MYSQL,
// TROUPE_TEST_SEAWEEDFS, TROUPE_TEST_OPENSEARCH and TROUPE_TEST_ICEBERG, and starts no server whose variable is already
// set. It exits with the command's exit code. A server that is not installed is reported; with
// TROUPE_TEST_STRICT set, it is an error.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"sync"
	"syscall"

	"github.com/troupeio/troupe/internal/testrig/daemon"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/icebergtest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/s3test"
	"github.com/troupeio/troupe/internal/testrig/searchtest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

type server interface {
	Addr() string
	Close()
}

// starters maps the environment variable of each server to the function that starts it.
type starters map[string]func(context.Context) (server, error)

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: testservers COMMAND [ARGUMENT...]")
		os.Exit(2)
	}
	all := starters{kafkatest.EnvBroker: func(ctx context.Context) (server, error) { return kafkatest.Run(ctx) }}
	for _, kind := range []dbtest.Kind{dbtest.KindPostgreSQL, dbtest.KindMariaDB, dbtest.KindMySQL} {
		all[kind.Env()] = func(ctx context.Context) (server, error) { return dbtest.RunShared(ctx, kind) }
	}
	all[s3test.EnvServer] = func(ctx context.Context) (server, error) { return s3test.Run(ctx) }
	all[icebergtest.EnvServer] = func(ctx context.Context) (server, error) { return icebergtest.Run(ctx) }
	all[searchtest.OpenSearch.Env()] = func(ctx context.Context) (server, error) {
		return searchtest.Run(ctx, searchtest.OpenSearch)
	}
	os.Exit(run(all, os.Args[1:]))
}

func run(all starters, command []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	running, ok := start(ctx, all)
	env := os.Environ()
	for name, s := range running {
		defer s.Close()
		env = append(env, name+"="+s.Addr())
	}
	if !ok {
		return 1
	}
	return execute(ctx, command, env)
}

// start starts the servers concurrently. It returns those that run, and reports whether the command
// may run with them.
func start(ctx context.Context, all starters) (running map[string]server, ok bool) {
	running, ok = make(map[string]server), true
	var mu sync.Mutex // guards the results
	var wg sync.WaitGroup
	for name, starter := range all {
		if os.Getenv(name) != "" {
			continue
		}
		wg.Go(func() {
			s, err := starter(ctx)
			mu.Lock()
			defer mu.Unlock()
			missing := errors.Is(err, kafkatest.ErrUnavailable) || errors.Is(err, dbtest.ErrUnavailable) ||
				errors.Is(err, daemon.ErrUnavailable)
			switch {
			case err == nil:
				running[name] = s
			case missing && os.Getenv(tier.EnvStrict) == "":
				fmt.Fprintf(os.Stderr, "testservers: %v; its tests will be skipped\n", err)
			default:
				fmt.Fprintf(os.Stderr, "testservers: %v\n", err)
				ok = false
			}
		})
	}
	wg.Wait()
	return running, ok
}

// execute runs the command and returns its exit code. When ctx is canceled, it sends the command
// SIGTERM and waits for it to exit.
func execute(ctx context.Context, command, env []string) int {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.Env = os.Stdin, os.Stdout, os.Stderr, env
	err := cmd.Run()
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit) && exit.ExitCode() >= 0:
		return exit.ExitCode()
	case err != nil:
		fmt.Fprintf(os.Stderr, "testservers: running %s: %v\n", command[0], err)
		return 1
	}
	return 0
}
