package tlsconfig

import (
	"cmp"
	"crypto/tls"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/internal/jvmenv"
)

// JVMStores is a set of the stores that the JVM's system properties name, in KAFKA_OPTS for example.
type JVMStores uint8

// The JVM's stores.
const (
	JVMTrustStore JVMStores = 1 << iota // javax.net.ssl.trustStore
	JVMKeyStore                         // javax.net.ssl.keyStore
)

// NewClient builds a client's configuration as [New] does. If props has no trust store or no key store, it falls
// back on that store of the JVM, provided that fallback includes it. Java's clients differ in this: Kafka's use only
// the trust store, and those with Java's default SSL context use both.
func NewClient(props map[string]string, fallback JVMStores) (*tls.Config, error) {
	jvm := jvmenv.Read(os.Getenv)
	all := make(map[string]string)
	maps.Copy(all, props)
	var renames []string // from Kafka's settings to the system properties that supplied them
	use := func(setting, property, path string) {
		all[setting+".location"], all[setting+".password"] = path, jvm.Property(property+"Password")
		all[setting+".type"] = "JKS" // a PKCS12 file is recognised by its first bytes
		renames = append(renames, setting+".location", "-D"+property, setting+".password", "-D"+property+"Password")
	}
	keyStore, trustStore := jvmFiles(jvm, props, fallback)
	if trustStore != "" {
		use("ssl.truststore", trustStoreProperty, trustStore)
	}
	if keyStore != "" {
		if jvm.Property(keyStoreProperty+"Password") == "" {
			return nil, configdef.ErrorOn("ssl.keystore.password", "-D%[1]s is set without -D%[1]sPassword",
				keyStoreProperty)
		}
		delete(all, "ssl.key.password")
		use("ssl.keystore", keyStoreProperty, keyStore)
	}
	c, err := New(all, false)
	if err == nil || renames == nil {
		return c, err
	}
	var errs []error
	for _, e := range configdef.Errors(err) {
		errs = append(errs, configdef.ErrorOn(e.Name, "%s", strings.NewReplacer(renames...).Replace(e.Message)))
	}
	return nil, errors.Join(errs...)
}

// Files returns the paths of the stores that [NewClient] reads; [New] reads those of the fallback 0. A path is empty
// if there is no such store, or if a setting holds its text.
func Files(props map[string]string, fallback JVMStores) (keyStore, trustStore string) {
	keyStore, trustStore = jvmFiles(jvmenv.Read(os.Getenv), props, fallback)
	return cmp.Or(keyStore, valueOf(props, "ssl.keystore.location").text),
		cmp.Or(trustStore, valueOf(props, "ssl.truststore.location").text)
}

// jvmFiles returns the paths of the JVM's stores on which props falls back.
func jvmFiles(jvm jvmenv.Options, props map[string]string, fallback JVMStores) (keyStore, trustStore string) {
	unset := func(names ...string) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return !valueOf(props, name).null })
	}
	if fallback&JVMTrustStore != 0 &&
		unset("ssl.truststore.location", "ssl.truststore.certificates", "ssl.truststore.password") {
		trustStore = jvmTrustStore(jvm)
	}
	if path := jvm.File(keyStoreProperty); path != "NONE" && fallback&JVMKeyStore != 0 &&
		unset("ssl.keystore.location", "ssl.keystore.key", "ssl.keystore.certificate.chain", "ssl.keystore.password") {
		keyStore = path
	}
	return keyStore, trustStore
}

const (
	trustStoreProperty = "javax.net.ssl.trustStore"
	keyStoreProperty   = "javax.net.ssl.keyStore"
)

// jvmTrustStore returns the path of the JVM's trust store, or "" for the system's certificates. Java also uses its
// default certificates if the file does not exist.
func jvmTrustStore(jvm jvmenv.Options) string {
	path := jvm.File(trustStoreProperty)
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return path
}

// jvmTrustHelp describes the JVM's trust store, for an error about an unknown certificate authority.
func jvmTrustHelp(prefix string) string {
	jvm := jvmenv.Read(os.Getenv)
	switch path := jvm.File(trustStoreProperty); {
	case path == "":
		return ""
	case jvmTrustStore(jvm) == "":
		return "-D" + trustStoreProperty + " names " + path + ", which does not exist"
	default:
		return "unless " + prefix + "ssl.truststore.* is set, only the certificates in " + path + " are trusted (-D" +
			trustStoreProperty + ")"
	}
}
