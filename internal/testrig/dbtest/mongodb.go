package dbtest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/tier"
)

// EnvMongoDB names the mongod to start, where that is not the one of PATH.
const EnvMongoDB = "TROUPE_TEST_MONGOD"

// mongoDB starts a MongoDB without data, as a replica set of one node: others have no change
// streams. URL is its connection string.
func mongoDB(ctx context.Context, options ...string) (*Server, error) {
	s, err := mongoProcess("mongod", append([]string{"--replSet", "test"}, options...))
	if err != nil {
		return nil, err
	}
	return s.begin(ctx, func(ctx context.Context) error {
		member := document{{"_id", int32(0)}, {"host", s.Addr()}}
		set := document{{"_id", "test"}, {"members", []document{member}}}
		return mongoCommand(ctx, s.Addr(), "admin", document{{"replSetInitiate", set}})
	})
}

// StartMongoProcess is [Start] for a mongod or a mongos whose topology the test sets up.
func StartMongoProcess(t testing.TB, program string, options ...string) *Server {
	t.Helper()
	tier.Integration(t)
	s, err := mongoProcess(program, options)
	check(t, err)
	t.Cleanup(s.Close)
	check(t, s.Start(t.Context()))
	return s
}

func mongoProcess(program string, options []string) (*Server, error) {
	name := "mongod"
	if installed, _ := filepath.Glob(filepath.Join(tier.CacheDir(), "mongodb-*", "bin", name)); len(installed) > 0 {
		name = installed[len(installed)-1]
	}
	path, err := exec.LookPath(cmp.Or(os.Getenv(EnvMongoDB), name))
	if err != nil {
		return nil, fmt.Errorf("MongoDB is %w: install conda-forge's package mongodb (scripts/test-deps.sh mongodb), "+
			"or name a mongod in %s", ErrUnavailable, EnvMongoDB)
	}
	s, err := prepare(KindMongoDB, "mongodb")
	if err != nil {
		return nil, err
	}
	s.who = nil // it runs as anybody, and may lie where only we can read it
	address := s.Addr()
	s.path, s.crash = path, syscall.SIGKILL
	s.args = append([]string{"--port", strconv.Itoa(s.Port), "--bind_ip", host, "--nounixsocket"}, options...)
	if program == "mongod" {
		s.args = append(s.args, "--dbpath", s.Dir, "--wiredTigerCacheSizeGB", "0.25")
	} else {
		s.path = filepath.Join(filepath.Dir(path), program)
	}
	s.ready = func(ctx context.Context) error {
		return mongoCommand(ctx, address, "admin", document{{"ping", int32(1)}})
	}
	return s, nil
}

// document is a BSON document of the few types that we send.
type document []struct {
	name  string
	value any
}

func (d document) appendTo(b []byte) []byte {
	begin := len(b)
	b = append(b, 0, 0, 0, 0)
	for _, f := range d {
		at := len(b)
		b = append(append(append(b, 0), f.name...), 0)
		switch v := f.value.(type) {
		case string:
			b[at] = 2
			b = binary.LittleEndian.AppendUint32(b, uint32(len(v)+1)) //nolint:gosec // it is short
			b = append(append(b, v...), 0)
		case document:
			b[at] = 3
			b = v.appendTo(b)
		case []document:
			b[at] = 4
			var list document
			for i, e := range v {
				list = append(list, document{{strconv.Itoa(i), e}}...)
			}
			b = list.appendTo(b)
		case int32:
			b[at] = 16
			b = binary.LittleEndian.AppendUint32(b, uint32(v)) //nolint:gosec // the same bits
		}
	}
	b = append(b, 0)
	binary.LittleEndian.PutUint32(b[begin:], uint32(len(b)-begin)) //nolint:gosec // it is short
	return b
}

// mongoCommand has the server run a command, as an OP_MSG without further sections.
func mongoCommand(ctx context.Context, address, database string, command document) error {
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	const opMsg, headerSize = 2013, 16
	msg := make([]byte, headerSize+4+1)
	binary.LittleEndian.PutUint32(msg[12:], opMsg)
	msg = append(command, document{{"$db", database}}...).appendTo(msg)
	binary.LittleEndian.PutUint32(msg, uint32(len(msg))) //nolint:gosec // it is short
	if _, err := c.Write(msg); err != nil {
		return err
	}
	header := make([]byte, headerSize)
	if _, err := io.ReadFull(c, header); err != nil {
		return err
	}
	answer, err := io.ReadAll(io.LimitReader(c, int64(binary.LittleEndian.Uint32(header))-headerSize))
	if err != nil {
		return err
	}
	if !bytes.Contains(answer, []byte("\x01ok\x00\x00\x00\x00\x00\x00\x00\xf0\x3f")) { // the number 1
		return errors.New("MongoDB answers " + strconv.QuoteToASCII(string(answer)))
	}
	return nil
}
