package host

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"

	"github.com/troupeio/troupe/internal/atomicfile"
)

// hostJar is made by make host-jar from connectors/jar/java.
//
//go:embed host.jar
var hostJar []byte

// unpack returns the host's jar as a file: in the user's cache, else in a folder of the JVM's.
func unpack(own string) (string, error) {
	name := fmt.Sprintf("host-%x.jar", sha256.Sum256(hostJar))
	if cache, err := os.UserCacheDir(); err == nil {
		if path, err := put(filepath.Join(cache, "troupe"), name); err == nil {
			return path, nil
		}
	}
	return put(own, name)
}

func put(dir, name string) (string, error) {
	path := filepath.Join(dir, name)
	if have, err := os.ReadFile(path); err == nil && bytes.Equal(have, hostJar) {
		return path, nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	return path, atomicfile.Write(path, hostJar, 0o600) // another worker may do the same
}
