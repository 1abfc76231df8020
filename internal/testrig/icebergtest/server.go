// Package icebergtest gives tests Apache Iceberg's own REST catalog on SeaweedFS, two independent readers of its
// tables, and the table maintenance of another program. One JVM serves all catalogs.
package icebergtest

import (
	"bytes"
	"context"
	_ "embed" // for Catalogs.java
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/troupeio/troupe/internal/testrig/daemon"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/s3test"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// EnvServer holds the address of a server that tests share.
const EnvServer = "TROUPE_TEST_ICEBERG"

// Version is the release of Apache Iceberg, as in scripts/fetch-iceberg.sh.
const Version = "1.10.1"

//go:embed Catalogs.java
var javaSource []byte

// PluginPath returns a folder for plugin.path with Apache Iceberg's sink. It also has the server's jars.
func PluginPath() (string, error) {
	dir := filepath.Join(tier.CacheDir(), "plugin-iceberg-kafka-connect-"+Version)
	if _, err := os.Stat(dir); err != nil {
		return "", fmt.Errorf("iceberg %s is %w: run scripts/test-deps.sh iceberg", Version, daemon.ErrUnavailable)
	}
	return dir, nil
}

// Server is the JVM that serves catalogs on a loopback port. It keeps them in memory.
type Server struct {
	daemon.Daemon
	addr string
}

// Addr returns the host and port.
func (s *Server) Addr() string { return s.addr }

// Run starts a server. The caller closes it.
func Run(ctx context.Context) (*Server, error) {
	s3test.Isolate()
	jars, err := PluginPath()
	if err != nil {
		return nil, err
	}
	ports, err := tcptest.FreePorts(1)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "troupe-iceberg")
	if err != nil {
		return nil, err
	}
	port := strconv.Itoa(ports[0])
	s := &Server{addr: "127.0.0.1:" + port}
	s.Spec = kafkatest.ProcessSpec{Path: "java", Dir: dir, Args: []string{"-Xmx1g", "-XX:+UseSerialGC",
		"-XX:TieredStopAtLevel=1", "-Djava.io.tmpdir=" + dir, "-cp", filepath.Join(jars, "iceberg-kafka-connect", "*"),
		"Catalogs.java", port}}
	s.Ready = func(ctx context.Context) error { return call(ctx, http.MethodGet, "http://"+s.addr+"/", nil, nil) }
	if err = os.WriteFile(filepath.Join(dir, "Catalogs.java"), javaSource, 0o600); err == nil {
		err = s.Start(ctx)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

var errNotFound = errors.New("not found")

// client keeps no idle connection, so that it leaves no goroutine.
var client = &http.Client{Timeout: 10 * time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}

// call sends a JSON request, and decodes the response unless result is nil.
func call(ctx context.Context, method, url string, body, result any) (err error) {
	var text []byte
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(text))
	if err != nil {
		return err
	}
	res, err := client.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	switch {
	case res.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%s %s %s: %w", method, url, text, errNotFound)
	case res.StatusCode >= 300:
		reason, _ := io.ReadAll(io.LimitReader(res.Body, 4000))
		return fmt.Errorf("%s %s %s: %s: %s", method, url, text, res.Status, reason)
	case result == nil:
		return nil
	}
	return newDecoder(res.Body).Decode(result)
}

func newDecoder(r io.Reader) *json.Decoder {
	d := json.NewDecoder(r)
	d.UseNumber()
	return d
}
