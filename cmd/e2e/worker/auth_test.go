package worker

import (
	"bytes"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// saslBroker is a broker that knows one user.
func saslBroker(t *testing.T) string {
	t.Helper()
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.AllowAutoTopicCreation(), kfake.EnableSASL(), kfake.Superuser("PLAIN", "admin", "right"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	// It only hangs up on a wrong password; Kafka says why.
	c.ControlKey(int16(kmsg.SASLAuthenticate), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		req, ok := kreq.(*kmsg.SASLAuthenticateRequest)
		if !ok || !bytes.HasSuffix(req.SASLAuthBytes, []byte("\x00wrong")) {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.SASLAuthenticateResponse)
		resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, kmsg.StringPtr("Authentication failed: Invalid username or password")
		return resp, nil, true
	})
	c.ControlKey(int16(kmsg.SASLHandshake), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		req, ok := kreq.(*kmsg.SASLHandshakeRequest)
		if !ok || req.Mechanism == "PLAIN" {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.SASLHandshakeResponse)
		resp.ErrorCode, resp.SupportedMechanisms = kerr.UnsupportedSaslMechanism.Code, []string{"PLAIN"}
		return resp, nil, true
	})
	return c.ListenAddrs()[0]
}

func sasl(prefix, password string) []string {
	return []string{prefix + "security.protocol", "SASL_PLAINTEXT", prefix + "sasl.mechanism", "PLAIN", prefix + "sasl.jaas.config",
		`org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="` + password + `";`}
}

func TestAuthenticationRefused(t *testing.T) {
	harness.Parallel(t)
	addr := saslBroker(t)
	t.Run("of the worker", func(t *testing.T) {
		w := harness.Launch(t, "distributed", harness.DistributedProps(t, addr, sasl("", "wrong")...))
		if code := w.WaitExit(harness.Timeout); code != harness.ExitStart {
			t.Errorf("exit code %d, want %d", code, harness.ExitStart)
		}
		w.WaitLog("troupe: ", "SASL_AUTHENTICATION_FAILED", "Invalid username or password",
			"Kafka at "+addr+" refuses this worker's login; it is set by sasl.jaas.config, sasl.mechanism (PLAIN) and security.protocol (SASL_PLAINTEXT)")
		if strings.Contains(w.Log(), `"wrong"`) {
			t.Error("the log shows the password")
		}
	})
	t.Run("of a standalone worker", func(t *testing.T) {
		w := harness.Launch(t, "standalone", harness.With(map[string]string{"bootstrap.servers": addr, "listeners": "http://127.0.0.1:" + strconv.Itoa(tcptest.FreePort(t)),
			"key.converter": harness.JSONConverter, "value.converter": harness.JSONConverter, "offset.storage.file.filename": filepath.Join(t.TempDir(), "offsets")}, sasl("", "wrong")...))
		if code := w.WaitExit(harness.Timeout); code != harness.ExitStart {
			t.Errorf("exit code %d, want %d", code, harness.ExitStart)
		}
		w.WaitLog("refuses this worker's login", "sasl.jaas.config", "SASL_AUTHENTICATION_FAILED")
	})
	t.Run("of a worker with another mechanism", func(t *testing.T) {
		w := harness.Launch(t, "distributed", harness.With(harness.DistributedProps(t, addr), "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "SCRAM-SHA-512",
			"sasl.jaas.config", `org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="right";`))
		if code := w.WaitExit(harness.Timeout); code != harness.ExitStart {
			t.Errorf("exit code %d, want %d", code, harness.ExitStart)
		}
		w.WaitLog("refuses this worker's login", "sasl.mechanism (SCRAM-SHA-512)")
	})
	t.Run("of a task", func(t *testing.T) {
		w := harness.StartWorker(t, harness.DistributedProps(t, addr, slices.Concat(sasl("", "right"), sasl("producer.", "right"), sasl("consumer.", "right"), sasl("admin.", "right"))...))
		name, in, out := harness.Unique("auth"), filepath.Join(t.TempDir(), "in.txt"), filepath.Join(t.TempDir(), "out.txt")
		harness.AppendLines(t, in, "x")
		w.Put(name, harness.FileSource(name, in, name, sasl("producer.override.", "wrong")...))
		w.WaitTrace(name, "RUNNING FAILED", "SASL_AUTHENTICATION_FAILED", addr, "producer.override.sasl")
		w.Put(name, harness.FileSource(name, in, name))
		w.Put(name+"-sink", harness.FileSink(name+"-sink", out, name, sasl("consumer.override.", "wrong")...))
		w.WaitTrace(name+"-sink", "RUNNING FAILED", "SASL_AUTHENTICATION_FAILED", "consumer.override.sasl")
		w.Put(name+"-sink", harness.FileSink(name+"-sink", out, name))
		harness.WaitFile(t, out, []string{"x"})
		w.Shutdown()
	})
}
