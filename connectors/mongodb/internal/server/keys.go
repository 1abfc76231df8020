package server

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/internal/document"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/internal/contract"
)

// JavaPackage is the package of MongoDB's own connectors.
const JavaPackage = "com.mongodb.kafka.connect."

const uriSetting = "connection.uri"

// Text returns a STRING setting. v may be nil.
func Text(name string, def any, v configdef.Validator, doc string) configdef.Key {
	return keydef.Key(name, configdef.String, def, configdef.Medium, v, doc)
}

// Flag returns a BOOLEAN setting.
func Flag(name string, def bool, doc string) configdef.Key {
	return keydef.Key(name, configdef.Boolean, def, configdef.Medium, nil, doc)
}

// Number returns a setting that is not negative.
func Number(name string, t configdef.Type, def any, doc string) configdef.Key {
	return keydef.Key(name, t, def, configdef.Low, configdef.NullOr(configdef.AtLeast(0)), doc)
}

// Secret returns a PASSWORD setting.
func Secret(name string, def any, doc string) configdef.Key {
	return keydef.Key(name, configdef.PasswordType, def, configdef.Medium, nil, doc)
}

// JarOnly returns a setting that needs the jar unless it is empty or false.
func JarOnly(name string, t configdef.Type, def any) configdef.Key {
	return keydef.Key(name, t, def, configdef.Low, configdef.Lambda(func(name string, value any) error {
		if value == true || keydef.TextOf(value) != "" {
			return keydef.Unsupported(name, "this setting")
		}
		return nil
	}, ""), "Needs the jar.")
}

// Classes accepts a STRING or LIST of the classes whose names are prefix and one of names. Others need the jar.
func Classes(prefix string, names ...string) configdef.Validator {
	return keydef.Check(prefix+" followed by "+strings.Join(names, ", "), func(name, text string) error {
		for _, class := range configdef.SplitList(text) {
			if short, ok := strings.CutPrefix(class, prefix); !ok || !slices.Contains(names, short) {
				return keydef.Unsupported(name, class)
			}
		}
		return nil
	})
}

// Parsed accepts the text that a function parses.
func Parsed[T any](valid string, parse func(string) (T, error)) configdef.Validator {
	return keydef.Text(valid, func(text string) error {
		_, err := parse(text)
		return err
	})
}

// DocumentList accepts a JSON array of documents.
func DocumentList() configdef.Validator { return Parsed("a JSON array", document.ParseList) }

// Keys returns the connection settings of MongoDB's own connectors.
func Keys() []configdef.Key {
	return keydef.Group("Connection",
		URIKey(uriSetting, "mongodb://localhost:27017"),
		Text("connection.ssl.truststore", "", nil, "JKS or PKCS12 file with the trusted authorities."),
		Secret("connection.ssl.truststorePassword", "", "Password of the trust store."),
		Text("connection.ssl.keystore", "", nil, "JKS or PKCS12 file with the client's certificate."),
		Secret("connection.ssl.keystorePassword", "", "Password of the key store."),
		Text("server.api.version", "", configdef.OneOf("", "1"), "Version of the Stable API to request."),
		Flag("server.api.strict", false, "Rejects commands outside the Stable API."),
		Flag("server.api.deprecation.errors", false, "Rejects deprecated commands of the Stable API."),
		Text("provider", "", nil, keydef.NoEffect),
		JarOnly("mongo.custom.auth.mechanism.enable", configdef.Boolean, false),
		JarOnly("csfle.enabled", configdef.Boolean, false))
}

// SettingsOf reads the settings of [Keys].
func SettingsOf(v *configdef.Values) *Settings {
	uri, _ := ParseURI(uriSetting, v.Password(uriSetting).Reveal()) // its validator has accepted it
	store := func(name string) Store { return Store{name, v.String(name), v.Password(name + "Password").Reveal()} }
	return &Settings{URI: uri, KeyStore: store("connection.ssl.keystore"),
		TrustStore: store("connection.ssl.truststore"),
		Adjust: func(o *options.ClientOptions) {
			if v.String("server.api.version") != "" {
				o.SetServerAPIOptions(options.ServerAPI(options.ServerAPIVersion1).
					SetStrict(v.Bool("server.api.strict")).
					SetDeprecationErrors(v.Bool("server.api.deprecation.errors")))
			}
		}}
}

// ErrorSetting returns the value of mongo.errors.NAME, or else of errors.NAME.
func ErrorSetting(v *configdef.Values, name string) string {
	config := v.Originals()
	return strings.TrimSpace(cmp.Or(config["mongo.errors."+name], config["errors."+name]))
}

// Connector has the methods that MongoDB's source and sink share. Its definition includes [Keys].
type Connector struct {
	keydef.Connector
	// Check examines the server during validation. It may be nil.
	Check func(context.Context, *Client, *configdef.Values) error
}

var (
	_ connectors.Validator      = (*Connector)(nil)
	_ contract.OfflineValidator = (*Connector)(nil)
	_ contract.Warner           = (*Connector)(nil)
)

// ValidateOffline implements [contract.OfflineValidator].
func (c *Connector) ValidateOffline(config map[string]string) map[string][]string {
	if v, err := c.Def().Parse(config); err == nil {
		if errs := configdef.Errors(SettingsOf(v).CheckFiles()); len(errs) > 0 {
			return map[string][]string{errs[0].Name: {errs[0].Message}}
		}
	}
	return nil
}

// Validate implements [connectors.Validator].
func (c *Connector) Validate(ctx context.Context, config map[string]string) (map[string][]string, error) {
	v, err := c.Def().Parse(config)
	if messages := c.ValidateOffline(config); messages != nil || err != nil {
		return messages, nil // the definition reports its own errors
	}
	return SettingsOf(v).Validate(ctx, func(client *Client) error {
		if c.Check == nil {
			return nil
		}
		return c.Check(ctx, client, v)
	}), nil
}

// Warnings implements [contract.Warner].
func (c *Connector) Warnings(config map[string]string) []string {
	if v, err := c.Def().Parse(config); err == nil {
		return SettingsOf(v).Warnings()
	}
	return nil
}
