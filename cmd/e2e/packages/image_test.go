package packages

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// container is an unpacked image. Its JSON fields are those of the OCI runtime configuration.
type container struct {
	root    string
	Process struct {
		User      struct{ UID, GID int }
		Args, Env []string
		Cwd       string
	}
}

func unpackImage(t *testing.T, name string) *container {
	t.Helper()
	archive := artifact(t, name+"_*.oci.tar")
	layout, bundle := t.TempDir(), filepath.Join(t.TempDir(), "bundle")
	run(t, "tar", "-xf", archive, "-C", layout)
	run(t, "umoci", "unpack", "--image", layout+":"+connectors.TroupeVersion, bundle)
	c := &container{root: filepath.Join(bundle, "rootfs")}
	if err := json.Unmarshal([]byte(run(t, "cat", filepath.Join(bundle, "config.json"))), &c); err != nil {
		t.Fatal(err)
	}
	if c.Process.User.UID == 0 {
		t.Error("the image runs as root")
	}
	return c
}

// runScript gets the root folder, the user, the working folder and the command. Like a container runtime, it provides
// /proc and /dev. The root folder is read-only, except for /tmp and the working folder.
const runScript = `set -e
root=$1 user=$2 folder=$3
shift 3
mkdir -p "$root/proc" "$root/dev"
mount --bind "$root" "$root"
mount --bind "$root/tmp" "$root/tmp"
mount --bind "$root$folder" "$root$folder"
mount -t proc proc "$root/proc"
mount --rbind /dev "$root/dev"
mount -o remount,bind,ro "$root"
exec unshare --root "$root" --wd "$folder" --setuid "${user%:*}" --setgid "${user#*:}" /usr/bin/troupe "$@"`

// start runs the image's command, with its arguments replaced if args is not nil.
func (c *container) start(t *testing.T, port int, args []string, env ...string) *harness.Worker {
	t.Helper()
	p := c.Process
	if p.Args[0] != "/usr/bin/troupe" {
		t.Fatalf("the image's command is %q", p.Args)
	}
	if args == nil {
		args = p.Args[1:]
	}
	command := slices.Concat([]string{"-i"}, p.Env, env, []string{"unshare", "--mount", "sh", "-c", runScript, "sh",
		c.root, fmt.Sprintf("%d:%d", p.User.UID, p.User.GID), p.Cwd}, args)
	return &harness.Worker{
		Command: harness.StartTroupe(t, kafkatest.ProcessSpec{Path: "env", Args: command}),
		URL:     fmt.Sprintf("http://127.0.0.1:%d", port),
	}
}

// startWithVariables starts a worker that CONNECT_* variables configure.
func (c *container) startWithVariables(t *testing.T, broker string, extra ...string) *harness.Worker {
	t.Helper()
	port := tcptest.FreePort(t)
	props := harness.DistributedProps(t, broker, append(extra, "listeners", fmt.Sprintf("http://127.0.0.1:%d", port),
		"rest.advertised.host.name", "127.0.0.1")...)
	var env []string
	for name, value := range props {
		env = append(env, "CONNECT_"+strings.ToUpper(strings.ReplaceAll(name, ".", "_"))+"="+value)
	}
	w := c.start(t, port, nil, env...)
	w.WaitReady()
	return w
}

func TestImage(t *testing.T) {
	c := unpackImage(t, "troupe")
	if n := strings.Count(run(t, "cat", c.root+"/etc/ssl/certs/ca-certificates.crt"), "-----BEGIN"); n < 100 {
		t.Errorf("the image has %d certificate authorities", n)
	}
	w := c.startWithVariables(t, kafkatest.Shared(t).Addr())
	lines, topic := harness.NumberedLines("line", 0, 1000), harness.Unique("image")
	harness.AppendLines(t, c.root+"/tmp/in.txt", lines...)
	w.Put("in", harness.FileSource("in", "/tmp/in.txt", topic))
	w.Put("out", harness.FileSink("out", "out.txt", topic))
	harness.WaitFile(t, c.root+"/var/lib/troupe/out.txt", lines)
	w.Shutdown()
}

func TestJavaImage(t *testing.T) {
	c := unpackImage(t, "troupe-java")
	broker, topic := kafkatest.Shared(t).Addr(), harness.Unique("image")
	wantContains(t, run(t, "keytool", "-list", "-storepass", "changeit", "-keystore", c.root+"/etc/ssl/certs/java/cacerts"),
		"authority-99")
	run(t, "cp", "-r", harness.NumbersPlugin(t), c.root+"/plugins")
	run(t, "chmod", "-R", "a+rX", c.root+"/plugins")
	w := c.startWithVariables(t, broker, "plugin.path", "/plugins")
	w.Put("java", map[string]string{"connector.class": harness.NumbersClass, "topic": topic, "count": "7"})
	harness.TopicValues(t, broker, topic, 7)
	w.Shutdown()
}

// TestKubernetesExample validates the manifests against Kubernetes' schemas. It then runs the image with the
// example's properties and arguments, and requests the paths of its probes. No Kubernetes cluster is involved.
func TestKubernetesExample(t *testing.T) {
	const example = "examples/kubernetes/troupe.yaml"
	c := unpackImage(t, "troupe")
	run(t, filepath.Join(tier.CacheDir(), "kubernetes-validate/bin/kubernetes-validate"), "--strict", example)

	type probe struct {
		Get struct{ Path string } `yaml:"httpGet"`
	}
	var manifests struct {
		Data map[string]string
		Spec struct {
			Template struct {
				Spec struct {
					Containers []struct {
						Args      []string
						Startup   probe `yaml:"startupProbe"`
						Liveness  probe `yaml:"livenessProbe"`
						Readiness probe `yaml:"readinessProbe"`
					}
				}
			}
		}
	}
	for document := range strings.SplitSeq(run(t, "cat", example), "\n---\n") {
		if err := yaml.Unmarshal([]byte(document), &manifests); err != nil {
			t.Fatal(err)
		}
	}
	port := tcptest.FreePort(t)
	properties := strings.NewReplacer("kafka:9092", kafkatest.Shared(t).Addr(), "=connect-", "="+harness.Unique("pod"),
		":8083", fmt.Sprint(":", port), ":7946", fmt.Sprint(":", tcptest.FreePort(t))).Replace(manifests.Data["worker.properties"])
	run(t, "mkdir", c.root+"/etc/troupe", c.root+"/etc/troupe-users")
	harness.AppendLines(t, c.root+"/etc/troupe/worker.properties", properties)
	harness.AppendLines(t, c.root+"/etc/troupe-users/users.yaml", "# no users")

	pod := manifests.Spec.Template.Spec.Containers[0]
	w := c.start(t, port, pod.Args, "POD_NAME=troupe-0", "POD_IP=127.0.0.1")
	for _, p := range []probe{pod.Startup, pod.Liveness, pod.Readiness} {
		harness.Eventually(t, func() string {
			if status, body, err := w.Try("GET", p.Get.Path, nil); status != 200 {
				return fmt.Sprintf("%s: %d %s %v\n%s", p.Get.Path, status, body, err, harness.LogTail(w.Process))
			}
			return ""
		})
	}
	w.Request(401, "GET", "/connectors", nil)
	w.Shutdown()
}

func TestArchiveAndChecksums(t *testing.T) {
	sums := artifact(t, "SHA256SUMS")
	checked := run(t, "env", "-C", filepath.Dir(sums), "sha256sum", "--check", sums)
	wantContains(t, checked, ".deb: OK", ".rpm: OK", ".tar.gz: OK", ".oci.tar: OK", ".sbom.json: OK")

	folder := t.TempDir()
	run(t, "tar", "-xzf", artifact(t, "*_linux_"+runtime.GOARCH+".tar.gz"), "--strip-components=1", "-C", folder)
	wantContains(t, run(t, folder+"/troupe", "version"), "troupe "+connectors.TroupeVersion+" ")
	wantContains(t, run(t, "cat", folder+"/THIRD-PARTY-LICENSES"), "== Go: LICENSE", "== github.com/twmb/franz-go: LICENSE")
	wantContains(t, run(t, "cat", artifact(t, "*.sbom.json")), "CycloneDX", "pkg:golang/github.com/twmb/franz-go@",
		"pkg:golang/github.com/troupeio/troupe@v"+connectors.TroupeVersion)
}
