package host

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
)

// leastJava is what Kafka's own jars need.
const leastJava = 17

// Check returns what is missing on this machine for plugins that need a version of Java.
func Check(s Settings, java int) (missing []error) {
	if _, err := findJava(s.Java, java); err != nil {
		missing = append(missing, err)
	}
	if _, err := findLibs(s.Libs); err != nil {
		missing = append(missing, err)
	}
	return missing
}

// findJava returns the java command, of the version that is needed.
func findJava(setting string, needed int) (string, error) {
	needed = max(needed, leastJava)
	const set = "set plugin.host.java to its java command"
	java, from := setting, "plugin.host.java"
	if java == "" && os.Getenv("JAVA_HOME") != "" {
		java, from = filepath.Join(os.Getenv("JAVA_HOME"), "bin", "java"), "JAVA_HOME"
	}
	if java == "" {
		java, from = "java", "PATH"
	}
	path, err := exec.LookPath(java)
	if err != nil && from == "PATH" {
		return "", missing("The plugin needs Java %d or later, and there is no java on PATH, and no JAVA_HOME. Install it, or %s", needed, set)
	}
	if err != nil {
		return "", missing("The plugin needs Java %d or later, and there is none at %s, which %s says. Install it, or %s", needed, java, from, set)
	}
	if has := javaVersion(path); has != 0 && has < needed {
		return "", missing("The plugin needs Java %d or later, and %s is Java %d. Install a later one, or %s", needed, path, has, set)
	}
	return path, nil
}

// javaVersion returns the version of a java command, 0 where its folder doesn't tell: then
// the start will.
func javaVersion(java string) int {
	if real, err := filepath.EvalSymlinks(java); err == nil {
		java = real
	}
	f, err := os.Open(filepath.Join(filepath.Dir(filepath.Dir(java)), "release"))
	if err != nil {
		return 0
	}
	defer func() { _ = f.Close() }() // it was only read
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if v, ok := strings.CutPrefix(lines.Text(), `JAVA_VERSION="`); ok {
			v = strings.TrimPrefix(v, "1.") // 1.8.0
			n, _ := strconv.Atoi(v[:max(0, strings.IndexFunc(v, func(r rune) bool { return r < '0' || r > '9' }))])
			return n
		}
	}
	return 0
}

// libFolders are where Kafka's jars are looked for.
func libFolders(setting string) []string {
	if setting != "" {
		return []string{setting}
	}
	var out []string
	if program, err := os.Executable(); err == nil {
		out = append(out, filepath.Join(filepath.Dir(program), "lib", "java"))
	}
	if home := os.Getenv("KAFKA_HOME"); home != "" {
		out = append(out, filepath.Join(home, "libs"))
	}
	if runtime.GOOS != "windows" {
		out = append(out, "/usr/share/troupe/java", "/opt/kafka/libs", "/usr/share/java/kafka")
	}
	return out
}

// findLibs returns the first folder of Kafka's jars that has Kafka Connect's API.
func findLibs(setting string) (string, error) {
	folders := libFolders(setting)
	for _, dir := range folders {
		if api, _ := filepath.Glob(filepath.Join(dir, "connect-api-*.jar")); len(api) > 0 {
			return dir, nil
		}
	}
	return "", missing("The plugin needs Kafka's jars (connect-api, kafka-clients, connect-json, connect-transforms, slf4j-api, jackson-core, jackson-databind, jackson-annotations, lz4-java, snappy-java, zstd-jni), and none of these folders has connect-api: %s. Set plugin.host.libs to the folder libs of an Apache Kafka, or unpack one as /opt/kafka: https://kafka.apache.org/downloads has it", strings.Join(folders, ", "))
}
