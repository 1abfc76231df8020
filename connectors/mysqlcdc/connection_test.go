package mysqlcdc_test

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"software.sslmate.com/src/go-pkcs12"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/mysqlcdc"
	"github.com/troupeio/troupe/internal/capture"
	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/testpki"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

func (r *rig) validate(settings ...string) string {
	r.Helper()
	messages, err := r.plugin.NewConnector().(connectors.Validator).Validate(r.Context(), r.with(settings...))
	if err != nil {
		r.Fatal(err)
	}
	if len(messages) == 0 {
		return ""
	}
	return fmt.Sprint(messages)
}

func contains(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("got %q, want %q in it", got, text)
		}
	}
}

func TestServerSettingsAndRights(t *testing.T) {
	onBoth(t, func(t *testing.T, kind dbtest.Kind) {
		r := ownRig(t, kind, "--binlog-ignore-db=g")
		findings, err := r.plugin.NewConnector().(capture.Inspector).Inspect(t.Context(), r.config)
		contains(t, fmt.Sprint(findings, err), "keeps the changes of g out of the binlog")
		for variable, value := range map[string][2]string{"binlog_format": {"MIXED", "ROW"},
			"binlog_row_image": {"NOBLOB", "FULL"}} {
			r.exec("SET GLOBAL " + variable + " = " + value[0])
			contains(t, r.validate(), variable+" is "+value[0], "Set "+variable+"="+value[1])
			r.start().Fails(connectors.Configuration, variable)
			r.exec("SET GLOBAL " + variable + " = " + value[1])
		}
		r.exec("CREATE USER u IDENTIFIED BY 'pw'", "GRANT SELECT, REPLICATION CLIENT ON *.* TO u")
		login := []string{"database.user", "u", "database.password", "pw"}
		contains(t, r.validate(login...), "REPLICATION SLAVE")
		r.start(login...).Fails(connectors.Configuration, "may not read the binlog")
		contains(t, r.validate("database.user", "u", "database.password", "wrong"), "refuses the login")
		r.exec("GRANT REPLICATION SLAVE ON *.* TO u", "CREATE DATABASE h", "CREATE TABLE h.a LIKE a",
			"INSERT INTO h.a VALUES (1, '')", "USE h", "FLUSH PRIVILEGES")
		if got := r.validate(login...); got != "" {
			t.Errorf("got %s, want no error", got)
		}
		task := r.start(append(login, "database.include.list", "h", "snapshot.mode", "initial", "database.ssl.mode",
			map[dbtest.Kind]string{dbtest.KindMySQL: "disabled", dbtest.KindMariaDB: "disable"}[kind],
			"database.initial.statements", "SET NAMES latin1; SET time_zone = '+03:00'")...).Expect("r1")
		r.exec("INSERT INTO h.a VALUES (2, '')")
		task.Expect("c2")
	})
}

func TestGuardrail(t *testing.T) {
	t.Parallel()
	r := sharedRig(t, dbtest.KindMySQL)
	r.exec("CREATE TABLE b LIKE a", "CREATE VIEW v AS SELECT 1")
	r.config["guardrail.collections.limit.action"] = "fail"
	r.start("guardrail.collections.max", "1").Fails(connectors.Configuration, "captures 2 tables")
	r.stream("guardrail.collections.max", "2")
}

func TestNoBinlog(t *testing.T) {
	t.Parallel()
	r := rigOn(t, dbtest.KindMariaDB, dbtest.Start(t, dbtest.KindMariaDB))
	contains(t, r.validate(), "log_bin is OFF")
}

func TestMySQLClassReadsMariaDB(t *testing.T) {
	t.Parallel()
	r := sharedRig(t, dbtest.KindMariaDB)
	r.plugin = mysqlcdc.Plugins()[0]
	task := r.stream("database.protocol", "jdbc:mariadb", "database.connectionTimeZone", "Europe/Berlin")
	r.exec("INSERT INTO a VALUES (1, '')")
	task.Expect("c1")
}

func TestTLS(t *testing.T) {
	tier.Integration(t)
	onBoth(t, func(t *testing.T, kind dbtest.Kind) {
		dir, err := os.MkdirTemp("", "tls") // the server's account can't enter the test's directory
		if err != nil || os.Chmod(dir, 0o755) != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
		write := func(name string, content []byte, err error) string {
			if path := filepath.Join(dir, name); err == nil && os.WriteFile(path, content, 0o644) == nil {
				return path
			}
			t.Fatalf("writing %s failed: %v", name, err)
			return ""
		}
		trusting := func(name string, authority *testpki.Identity) string {
			store, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{authority.Cert}, "changeit")
			return write(name, store, err)
		}
		authority := testpki.NewAuthority(t, "authority")
		server, client := authority.Issue(t, "server"), authority.Issue(t, "client")
		block, _ := pem.Decode([]byte(client.KeyPEM()))
		key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if err != nil {
			t.Fatal(err)
		}
		keyStore, err := pkcs12.Modern.Encode(key, client.Cert, nil, "changeit")
		r := ownRig(t, kind, "--ssl-ca="+write("ca.pem", []byte(authority.CertPEM()), nil),
			"--ssl-cert="+write("server.pem", []byte(server.CertPEM()), nil),
			"--ssl-key="+write("server.key", []byte(server.KeyPEM()), nil))
		r.exec("CREATE USER u IDENTIFIED BY 'pw' REQUIRE X509",
			"GRANT SELECT, REPLICATION CLIENT, REPLICATION SLAVE ON *.* TO u")
		r.config = r.with("database.user", "u", "database.password", "pw", "database.ssl.mode",
			map[dbtest.Kind]string{dbtest.KindMySQL: "verify_identity", dbtest.KindMariaDB: "verify-full"}[kind],
			"database.ssl.keystore", write("client.p12", keyStore, err), "database.ssl.keystore.password", "changeit",
			"database.ssl.truststore", trusting("ca.p12", authority), "database.ssl.truststore.password", "changeit")
		task := r.stream()
		r.exec("INSERT INTO a VALUES (1, '')")
		task.Expect("c1")
		contains(t, r.validate("database.ssl.truststore", trusting("other.p12", testpki.NewAuthority(t, "other"))),
			"is not trusted")
		contains(t, r.validate("database.ssl.keystore", "", "database.ssl.keystore.password", ""), "refuses the login")
		delete(r.config, "database.ssl.mode")
		if got := r.validate("driver.useSSL", "true"); got != "" {
			t.Errorf("with driver.useSSL: %s", got)
		}
	})
}

func TestOlderParametersRequireTLS(t *testing.T) {
	t.Parallel()
	r := sharedRig(t, dbtest.KindMariaDB) // it has no certificate
	for _, r.plugin = range mysqlcdc.Plugins()[:2] {
		for _, name := range []string{"driver.useSSL", "database.requireSSL", "driver.ssl",
			"driver.verifyServerCertificate"} {
			contains(t, r.validate(name, "true"), "TLS")
			if got := r.validate(name, "false"); got != "" {
				t.Errorf("%s=false: %s", name, got)
			}
		}
	}
}

func TestSameServerID(t *testing.T) {
	onBoth(t, func(t *testing.T, kind dbtest.Kind) {
		r := sharedRig(t, kind)
		first := r.stream()
		second := r.start("schema.history.internal.file.filename", filepath.Join(t.TempDir(), "history"))
		first.Until("the failure of either", func() bool {
			if second.Poll(); second.Err != nil {
				first, second = second, first
			}
			return first.Err != nil
		})
		first.Fails(connectors.Configuration, "same database.server.id "+r.config["database.server.id"])
	})
}

func TestDeadNetwork(t *testing.T) {
	t.Parallel()
	r := ownRig(t, dbtest.KindMariaDB)
	proxy := tcptest.StartProxy(t, r.server.Addr())
	r.exec("CREATE DATABASE other", "CREATE TABLE other.filler (b LONGBLOB)",
		"CREATE USER u IDENTIFIED BY 'pw'", "GRANT SELECT, REPLICATION CLIENT, REPLICATION SLAVE ON *.* TO u")
	task := r.stream("database.port", proxy.Port(), "connect.timeout.ms", "5000", "database.user", "u",
		"database.password", "pw")
	r.exec("INSERT INTO a VALUES (1, '')")
	task.Expect("c1")
	proxy.Silence()
	for range 4 { // more than the sockets hold, so that the server blocks on the dead connection
		r.exec("INSERT INTO other.filler VALUES (REPEAT('x', 8 << 20))")
	}
	r.exec("INSERT INTO a VALUES (2, '')")
	task.Expect("c2")
}
