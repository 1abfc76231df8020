package packages

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

const (
	data     = "/var/lib/troupe/data"
	mainPID  = "systemctl show --property MainPID --value troupe"
	restarts = "systemctl show --property NRestarts --value troupe"
)

// pipeline copies a file through a topic, and runs a Java source. It names the version that released builds had.
const pipeline = `
name: in
config: {connector.class: FileStreamSource, file: ` + data + `/in.txt, topic: %[1]s}
---
name: out
config: {connector.class: FileStreamSink, file: ` + data + `/out.txt, topics: %[1]s}
---
name: csv
config: {connector.class: CsvSource, connector.plugin.version: 0.1.0, file: ` + data + `/in.txt, topic: %[1]s-csv}
---
name: java
config: {connector.class: ` + harness.NumbersClass + `, topic: %[1]s-java, count: 7}
`

// TestDeb follows docs/install.md under real systemd, and then upgrades and removes the package.
func TestDeb(t *testing.T) {
	m := bootMachine(t)
	broker, port, topic := kafkatest.Shared(t).Addr(), tcptest.FreePort(t), harness.Unique("deb")
	troupe := fmt.Sprintf("TROUPE_URL=http://127.0.0.1:%d TROUPE_USER=ana TROUPE_PASSWORD=correct-horse troupe ", port)

	m.sh("dpkg --install /mnt/dist/troupe_*.deb /mnt/dist/troupe-kafka-jars_*.deb")
	wantContains(t, m.sh("troupe version"), "troupe "+connectors.TroupeVersion+" ")
	wantContains(t, m.sh("dpkg-query --show troupe"), connectors.TroupeVersion+"-1")
	wantContains(t, m.sh("bash -c '. /usr/share/bash-completion/completions/troupe; complete -p troupe'"), "_troupe")
	m.await("systemctl is-active troupe", "inactive")
	checkExposure(t, m.sh("systemd-analyze verify troupe.service; systemd-analyze security troupe.service"))

	run(t, "cp", "-r", harness.NumbersPlugin(t)+"/.", m.path("/opt/plugins"))
	m.sh(fmt.Sprintf(`chmod -R a+rX /opt/plugins
sed -i 's/localhost:9092/%s/; s/:8083/:%d/; s/=connect-/=%s-/' /etc/troupe/worker.properties
echo plugin.path=/opt/plugins >>/etc/troupe/worker.properties
echo correct-horse | troupe users add ana --role admin --file /etc/troupe/users.yaml
mkdir /etc/systemd/system/troupe.service.d
printf '[Service]\nWatchdogSec=8\n' >/etc/systemd/system/troupe.service.d/override.conf
systemctl daemon-reload
systemctl enable --now troupe`, broker, port, topic))
	m.await("ps -o user= -p $("+mainPID+")", "troupe")

	var lines []string
	copyLines := func() {
		t.Helper()
		more := harness.NumberedLines("line", len(lines), 1000)
		lines = append(lines, more...)
		harness.AppendLines(t, m.path(data+"/in.txt"), more...)
		harness.WaitFile(t, m.path(data+"/out.txt"), lines)
	}
	harness.CreateTopic(t, broker, topic, 1)
	if err := os.WriteFile(m.path("/root/pipeline.yaml"), fmt.Appendf(nil, pipeline, topic), 0o600); err != nil {
		t.Fatal(err)
	}
	m.sh("touch " + data + "/in.txt; " + troupe + "apply --wait 2m /root/pipeline.yaml")
	copyLines()
	harness.TopicValues(t, broker, topic+"-java", 7)

	// The packaged restrictions are on.
	refused, _ := m.try(`echo '{"name": "thief", "config": {"connector.class": "FileStreamSource", "topic": "t",
"file": "/etc/troupe/users.yaml"}}' | ` + troupe + "apply -")
	wantContains(t, refused, "connector.allowed")
	if out, err := m.try(fmt.Sprintf("TROUPE_URL=http://127.0.0.1:%d troupe ls", port)); err == nil {
		t.Errorf("a request without a login succeeded: %s", out)
	}
	wantContains(t, m.sh("cat /var/log/troupe/audit.log"), `"ana"`)

	before := m.sh(mainPID)
	m.sh("dpkg --install /mnt/dist/next/troupe_*.deb")
	if after := m.sh(mainPID); after == before || after == "0" {
		t.Errorf("the worker was process %s before the upgrade, and is %s after it", before, after)
	}
	wantContains(t, m.sh("dpkg-query --show troupe"), connectors.TroupeVersion+"-2")
	copyLines()

	// The watchdog spares a healthy worker for longer than its timeout, and restarts a frozen one.
	m.sh("sleep 10")
	m.await(restarts, "0")
	m.sh("kill -STOP $(" + mainPID + ")")
	m.await(restarts, "1")
	wantContains(t, m.sh("journalctl --unit troupe"), "Watchdog timeout")
	copyLines()

	m.sh("dpkg --remove troupe troupe-kafka-jars")
	m.await("pgrep --count --uid troupe", "0")
	m.sh("test ! -e /usr/bin/troupe; test ! -L /etc/systemd/system/multi-user.target.wants/troupe.service")
	m.sh("grep -q plugin.path=/opt/plugins /etc/troupe/worker.properties; grep -q ana /etc/troupe/users.yaml")
	m.sh("dpkg --purge troupe; test ! -e /etc/troupe/worker.properties; test ! -e /etc/troupe/users.yaml")
	harness.WaitFile(t, m.path(data+"/out.txt"), lines)
}

// checkExposure checks systemd's rating of the unit, from 0 (best) to 10.
func checkExposure(t *testing.T, report string) {
	t.Helper()
	found := regexp.MustCompile(`Overall exposure level for troupe.service: ([0-9.]+)`).FindStringSubmatch(report)
	if found == nil {
		t.Fatalf("systemd-analyze gave no rating:\n%s", report)
	}
	t.Log(found[0])
	if level, err := strconv.ParseFloat(found[1], 64); err != nil || level > 2 {
		t.Errorf("the unit is too exposed:\n%s", report)
	}
}

// TestRPM runs the rpm's scripts on this distribution, which has no rpm database that could satisfy dependencies.
func TestRPM(t *testing.T) {
	m := bootMachine(t)
	m.sh("rpm --install --nodeps --force-debian /mnt/dist/*.rpm")
	wantContains(t, m.sh("rpm --query troupe"), "troupe-"+connectors.TroupeVersion+"-1")
	m.sh("rpm --verify --nodeps troupe troupe-kafka-jars; ls /usr/share/troupe/java/connect-api-*.jar")
	m.sh("setpriv --reuid troupe --regid troupe --clear-groups cat /etc/troupe/worker.properties /etc/troupe/users.yaml")
	m.sh("systemctl enable troupe; rpm --erase --force-debian troupe troupe-kafka-jars")
	m.sh("test ! -e /usr/bin/troupe; test ! -L /etc/systemd/system/multi-user.target.wants/troupe.service")
}
