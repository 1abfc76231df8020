package mirror

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/testpki"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// TestSecuredSource corrects the settings for SASL over TLS one at a time, as the diagnosis names them. The worker
// traces every batch, which must change no header.
func TestSecuredSource(t *testing.T) {
	tier.Proof(t)
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	authority, addr, keys := testpki.NewAuthority(t, "authority"), tcptest.FreeAddr(t), filepath.Join(t.TempDir(), "keys")
	must(t, os.WriteFile(keys, []byte(authority.Issue(t, "broker").KeyStore()), 0o600))
	from := startBroker(t, kafkatest.WithListener(addr),
		kafkatest.WithProperty("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUTSIDE:SASL_SSL"),
		kafkatest.WithProperty("ssl.keystore.type", "PEM"), kafkatest.WithProperty("ssl.keystore.location", keys),
		kafkatest.WithProperty("sasl.enabled.mechanisms", "PLAIN"),
		kafkatest.WithProperty("listener.name.outside.plain.sasl.jaas.config", module+`user_mirror="right";`)).Addr()
	n := &node{kafka: kafkatest.Shared(t).Addr()}
	traced := kafkatest.ProcessSpec{Env: []string{"OTEL_TRACES_EXPORTER=console", "OTEL_TRACES_SAMPLER=always_on"}}
	n.Worker = harness.LaunchAs(t, traced, "distributed", harness.DistributedProps(t, n.kafka))
	n.WaitReady()
	n.onEachPath(t, "copy", from, n.kafka, func(f *flow) {
		set := func(keyValues ...string) {
			for name, value := range harness.Pairs(keyValues) {
				f.config["source.cluster."+name] = value
			}
			f.start()
		}
		set("bootstrap.servers", addr)
		f.waitWhy(`"cause":"tls"`, "source.cluster.security.protocol")
		set("security.protocol", "SASL_SSL", "sasl.mechanism", "PLAIN",
			"sasl.jaas.config", module+`username="mirror" password="wrong";`)
		f.waitWhy(`"cause":"tls"`, "source.cluster.ssl.truststore.location")
		set("ssl.truststore.type", "PEM", "ssl.truststore.certificates", authority.CertPEM())
		f.waitWhy(`"cause":"authentication"`, "source.cluster.sasl.jaas.config")
		set("sasl.jaas.config", module+`username="mirror" password="right";`)
		f.copyFirst()
		f.startCheckpoints()
		f.checkGroups(f.placeGroups(40)...)
		harness.Eventually(f.t, func() string {
			return unless(strings.Contains(n.Log(), `"Value":"`+f.target.topic+`"`), "no span names the copy")
		})
	})
}
