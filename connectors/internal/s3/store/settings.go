package store

import (
	"cmp"
	"strings"
	"time"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/internal/awsauth"
	"github.com/troupeio/troupe/internal/retry"
)

// ConfluentPrefix starts the settings of the credentials provider.
const ConfluentPrefix = "s3.credentials.provider."

const (
	providerSetting    = ConfluentPrefix + "class"
	roleSetting        = ConfluentPrefix + "sts.role.arn"
	assumeRoleProvider = "io.confluent.connect.s3.auth.AwsAssumeRoleCredentialsProvider"
	// maxBackoff limits the pause between two attempts of a request.
	maxBackoff = 20 * time.Second
)

// ConfluentKeys returns the settings of the connection that Confluent's sink and source share.
func ConfluentKeys() []configdef.Key {
	const high, medium, low = configdef.High, configdef.Medium, configdef.Low
	const text, secret = configdef.String, configdef.PasswordType
	return []configdef.Key{
		{Name: "s3.bucket.name", Type: text, Default: configdef.Required, Importance: high, Group: "S3",
			Validator: configdef.NonEmpty(), Doc: "The bucket. It must exist."},
		{Name: "s3.region", Type: text, Default: "us-west-2", Importance: medium, Group: "S3",
			Validator: configdef.NonEmpty(), Doc: "The bucket's region."},
		{Name: "store.url", Type: text, Importance: high, Group: "Storage", Validator: URLValidator(),
			Doc: "The endpoint of a store other than AWS. A URL without a scheme uses https."},
		{Name: "s3.path.style.access.enabled", Type: configdef.Boolean, Default: true, Importance: low,
			Group: "Keys and Headers", Doc: "Put the bucket in the URL's path instead of its host name."},
		{Name: "s3.wan.mode", Type: configdef.Boolean, Default: false, Importance: medium, Group: "S3",
			Doc: "Use S3 Transfer Acceleration. It needs s3.path.style.access.enabled=false."},
		{Name: "aws.access.key.id", Type: text, Default: "", Importance: high, Group: "S3",
			Doc: "The access key. It is used if aws.secret.access.key is set too."},
		{Name: "aws.secret.access.key", Type: secret, Default: "", Importance: high, Group: "S3",
			Doc: "The secret of aws.access.key.id."},
		{Name: providerSetting, Type: configdef.ClassType, Importance: low, Group: "S3",
			Default:   "software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider",
			Validator: ProviderValidator(assumeRoleProvider),
			Doc: "The source of credentials if no keys are set. AwsAssumeRoleCredentialsProvider assumes the role " +
				roleSetting + " and also reads sts.role.session.name, sts.role.external.id and sts.region " +
				"under the same prefix."},
		{Name: "s3.ssea.name", Type: text, Default: "", Importance: low, Group: "S3",
			Validator: configdef.OneOf("", "AES256", "aws:kms", "aws:kms:dsse"),
			Doc:       "The server-side encryption. If it is empty, the bucket's default applies."},
		{Name: "s3.sse.kms.key.id", Type: text, Default: "", Importance: low, Group: "S3",
			Doc: "The KMS key, with s3.ssea.name=aws:kms or aws:kms:dsse."},
		{Name: "s3.sse.customer.key", Type: secret, Default: "", Importance: low, Group: "S3",
			Doc: "Your own key of 32 bytes in base64 (SSE-C), with s3.ssea.name=AES256."},
		{Name: "s3.proxy.url", Type: text, Default: "", Importance: low, Group: "S3", Validator: urlValidator(true),
			Doc: "The proxy for requests to the store. If it is empty, the worker's HTTPS_PROXY and HTTP_PROXY apply."},
		{Name: "s3.proxy.user", Type: text, Importance: low, Group: "S3", Doc: "The user name for the proxy."},
		{Name: "s3.proxy.password", Type: secret, Default: "", Importance: low, Group: "S3",
			Doc: "The password for the proxy."},
		{Name: "s3.part.retries", Type: configdef.Int, Default: 3, Importance: medium, Group: "S3",
			Validator: configdef.AtLeast(0), Doc: "The attempts of one request before the task reports an outage."},
		{Name: "s3.retry.backoff.ms", Type: configdef.Long, Default: 200, Importance: low, Group: "S3",
			Validator: configdef.AtLeast(0), Doc: "The pause after a request's first attempt. It doubles up to 20 s."},
		{Name: "retry.backoff.ms", Type: configdef.Long, Default: 5000, Importance: low, Group: "Connector",
			Doc: "The pause after all attempts of a request have failed."},
	}
}

// ConfluentRule checks the settings of [ConfluentKeys] against each other.
func ConfluentRule(v *configdef.Values) (errs []*configdef.Error) {
	c := ParseConfluent(v)
	if err := checkBucketName(c.Bucket); err != nil {
		errs = append(errs, configdef.InvalidValue("s3.bucket.name", c.Bucket, err.Error()))
	}
	if c.Accelerate && c.PathStyle {
		for _, name := range []string{"s3.wan.mode", "s3.path.style.access.enabled"} {
			errs = append(errs, configdef.ErrorOn(name, "s3.wan.mode=true needs s3.path.style.access.enabled=false"))
		}
	} else if c.Accelerate && c.Endpoint != "" {
		errs = append(errs, configdef.ErrorOn("s3.wan.mode", "s3.wan.mode=true cannot be combined with store.url"))
	}
	if key := c.CustomerKey.Reveal(); key != "" && c.Encryption == "AES256" {
		if _, err := decodeCustomerKey(key); err != nil {
			errs = append(errs, configdef.ErrorOn("s3.sse.customer.key", "s3.sse.customer.key: %v", err))
		}
	}
	if v.Class(providerSetting) == assumeRoleProvider && c.Credentials.RoleARN == "" {
		errs = append(errs, configdef.ErrorOn(providerSetting, "This %s needs %s", providerSetting, roleSetting))
	}
	return errs
}

// ParseConfluent returns the connection that the settings of [ConfluentKeys] describe.
func ParseConfluent(v *configdef.Values) Config {
	c := Config{
		Bucket: v.String("s3.bucket.name"), Region: v.String("s3.region"), Endpoint: v.String("store.url"),
		PathStyle: v.Bool("s3.path.style.access.enabled"), Accelerate: v.Bool("s3.wan.mode"),
		Proxy: v.String("s3.proxy.url"), ProxyUser: v.String("s3.proxy.user"),
		ProxyPassword: v.Password("s3.proxy.password"),
		Encryption:    v.String("s3.ssea.name"), KMSKey: v.String("s3.sse.kms.key.id"),
		CustomerKey: v.Password("s3.sse.customer.key"),
		Attempts:    v.Int("s3.part.retries"), Pause: keydef.Millis(max(v.Long("retry.backoff.ms"), 0)),
		Backoff: retry.Backoff{Initial: keydef.Millis(v.Long("s3.retry.backoff.ms")), Max: maxBackoff, Jitter: 0.2},
		Settings: SettingNames{Bucket: "s3.bucket.name", Region: "s3.region", Endpoint: "store.url",
			AccessKey: "aws.access.key.id", SecretKey: "aws.secret.access.key"},
	}
	given := v.Originals()
	provider := func(name string) string { return strings.TrimSpace(given[ConfluentPrefix+name]) }
	key, secret := v.String("aws.access.key.id"), v.Password("aws.secret.access.key").Reveal()
	if class := v.Class(providerSetting); class == assumeRoleProvider {
		c.Credentials = awsauth.Options{RoleARN: provider("sts.role.arn"), STSRegion: provider("sts.region"),
			SessionName: provider("sts.role.session.name"), ExternalID: provider("sts.role.external.id")}
		key, secret = cmp.Or(key, provider("aws.access.key.id")), cmp.Or(secret, provider("aws.secret.access.key"))
	} else {
		c.Credentials.Provider, _ = awsauth.ProviderOf(class)
	}
	if key != "" && secret != "" {
		c.Credentials.AccessKeyID, c.Credentials.SecretAccessKey = key, secret
	}
	return c
}

// URLValidator accepts null, the empty string and endpoints.
func URLValidator() configdef.Validator { return urlValidator(false) }

func urlValidator(withUser bool) configdef.Validator {
	parse := ParseURL
	if withUser {
		parse = parseHTTP
	}
	return keydef.Check("an http or https URL", func(name, text string) error {
		if _, err := parse(text); err != nil {
			return configdef.ErrorOn(name, "%s: %v", name, err)
		}
		return nil
	})
}

// ProviderValidator accepts the credentials providers that [awsauth.ProviderOf] knows, and the class other.
func ProviderValidator(other string) configdef.Validator {
	return configdef.Lambda(func(name string, value any) error {
		class, _ := value.(configdef.Class)
		if _, ok := awsauth.ProviderOf(string(class)); ok || class == "" || string(class) == other {
			return nil
		}
		return keydef.NeedsJar(name, "%s: Troupe has no credentials provider %s", name, string(class))
	}, "the default, environment, profile, web identity, container or instance provider of the AWS SDK for Java")
}
