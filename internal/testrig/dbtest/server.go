package dbtest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// startWait only ends a hung start. A server needs a second or two on an idle machine.
const startWait = 5 * time.Minute

// Server is a database server that runs until Close.
type Server struct {
	// URL is its JDBC URL, up to and with the name of a database that is empty.
	URL string
	// Name is the name of that database.
	Name           string
	User, Password string
	Port           int
	// Dir is the server's directory. What a test puts there is removed with it.
	Dir string

	kind    Kind
	who     *account
	path    string
	args    []string
	options []string // the caller's part of args
	ready   func(context.Context) error
	crash   syscall.Signal // ends it at once, with its children

	process *kafkatest.Process
}

// account is the system's user whom a server runs as.
type account struct{ uid, gid uint32 }

// prepare makes a directory for the data and finds a free port. Both servers refuse to
// run as root: then they run as the user of their packages. That of MariaDB's core has
// none, and nobody will do.
func prepare(kind Kind, name string) (*Server, error) {
	dir, err := os.MkdirTemp("", "troupe-"+name)
	if err != nil {
		return nil, err
	}
	s := &Server{kind: kind, Dir: dir}
	port, err := tcptest.FreePorts(1)
	if err == nil {
		s.Port = port[0]
		s.use("g")
		if os.Getuid() == 0 {
			s.who, err = lookUp(name)
		}
	}
	if err == nil && s.who != nil {
		err = os.Chown(dir, int(s.who.uid), int(s.who.gid))
		if err == nil && s.run(context.Background(), "test", "-w", dir) != nil {
			err = fmt.Errorf("the server's user cannot reach %s: set TMPDIR to a directory that all users can enter", dir)
		}
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return s, nil
}

func lookUp(name string) (*account, error) {
	u, err := user.Lookup(name)
	if err != nil {
		u, err = user.Lookup("nobody")
	}
	if err != nil {
		return nil, err
	}
	uid, err := strconv.ParseUint(u.Uid, 10, 32)
	if err != nil {
		return nil, fmt.Errorf("reading the id of the user %s: %w", name, err)
	}
	gid, err := strconv.ParseUint(u.Gid, 10, 32)
	if err != nil {
		return nil, fmt.Errorf("reading the group of the user %s: %w", name, err)
	}
	return &account{uint32(uid), uint32(gid)}, nil
}

// temporary has a process write only where the server's user may.
func (s *Server) temporary() string { return "TMPDIR=" + s.Dir }

// run runs a command to its end, as the server's user.
func (s *Server) run(ctx context.Context, name string, args ...string) error {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.SysProcAttr, cmd.Env = "/", attributes(s.who), append(os.Environ(), s.temporary())
	// The kernel sends the parent-death signal when the parent's thread ends, not its
	// process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", filepath.Base(name), err, out)
	}
	return nil
}

// begin starts the server for the first time, and has it set up.
func (s *Server) begin(ctx context.Context, setUp func(context.Context) error) (*Server, error) {
	err := s.Start(ctx)
	if err == nil {
		err = setUp(ctx)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// beginSQL starts an SQL server for the first time and creates its database.
func (s *Server) beginSQL(ctx context.Context) (*Server, error) {
	s.ready = func(ctx context.Context) error { return s.execute(ctx, "SELECT 1") }
	return s.begin(ctx, func(ctx context.Context) error { return s.execute(ctx, "CREATE DATABASE "+s.Name) })
}

// Start starts the server again after Kill or Stop, with its data, on its port.
func (s *Server) Start(ctx context.Context) error {
	p, err := kafkatest.StartProcess(kafkatest.ProcessSpec{Path: s.path, Args: s.args, Dir: "/", Env: []string{s.temporary()},
		LogFile: filepath.Join(s.Dir, "log"), Attributes: attributes(s.who)})
	if err != nil {
		return err
	}
	s.process = p

	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		err := s.ready(ctx)
		if err == nil {
			return nil
		}
		select {
		case <-tick.C:
			continue
		case <-p.Done():
		case <-ctx.Done():
		}
		return fmt.Errorf("%w\n%s", err, p.Tail(50))
	}
}

// Kill ends the server at once, as a crash does, and keeps its data.
func (s *Server) Kill() {
	if s.path == "" {
		panic("dbtest: a shared server must not be killed; use Start for a server of the test's own")
	}
	if s.process != nil {
		s.process.Signal(s.crash)
		<-s.process.Done()
	}
}

// Stop shuts the server down without waiting for its clients, and keeps its data.
func (s *Server) Stop(ctx context.Context) error {
	signal := syscall.SIGTERM
	if s.kind == KindPostgreSQL {
		signal = syscall.SIGINT // a fast shutdown
	}
	s.process.Signal(signal)
	select {
	case <-s.process.Done():
		return nil
	case <-ctx.Done():
		return fmt.Errorf("the server did not shut down: %w\n%s", ctx.Err(), s.process.Tail(20))
	}
}

// Close ends the server at once and removes its data.
func (s *Server) Close() {
	s.Kill()
	_ = os.RemoveAll(s.Dir)
}
