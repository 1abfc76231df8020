package sinkgolden

import (
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/dbtest"
	"github.com/troupeio/troupe/internal/testrig/golden/validation"
)

// compareKey compares the parts of a setting's definition that configurations depend on.
func (c *subject) compareKey() {
	key := c.plugin.Def().Key(c.Name)
	if key == nil {
		c.addf("the class has no setting %s", c.Name)
		return
	}
	info := key.Info("")
	if info.Type == "PASSWORD" && c.Type == "STRING" {
		c.rule("A secret is a password setting.")
		if c.Type = "PASSWORD"; c.Default != nil {
			c.Default = new("[hidden]")
		}
	}
	c.equal("type", info.Type, c.Type)
	c.equal("required", info.Required, c.Required)
	c.equal("default", info.DefaultValue, c.Default)
}

// compareValidation compares which settings have errors.
func (c *subject) compareValidation(t *testing.T, server string) {
	if c.Errors["connection.url"] != nil {
		switch value := c.setting("connection.url"); {
		case value == "{url}": // the recording named a closed port so
			server = "http://" + dbtest.Deaf(t)
		case strings.Contains(value, "{host}"):
			c.rule("Either search class works with either server.")
			c.Errors = nil
		}
	}
	if c.Errors["aws.s3.region"] != nil && c.setting("aws.s3.region") != "" {
		c.rule("Any region is accepted, because other stores have their own.")
		delete(c.Errors, "aws.s3.region")
	}
	config := c.configFor(t, server)
	got := validation.Errors(t, c.plugin, config)
	switch early := c.refusedEarly(); {
	case early != "":
		c.rule("Validation reports the errors that Java finds only at the start.")
		c.equal("settings with errors", sortedKeys(got), []string{early})
	case c.Thrown != nil || c.StartError != nil:
		c.rule("Validation reports the errors that Java finds only at the start.")
		if len(got) == 0 {
			c.addf("validation found no error")
		}
	case !slices.Equal(sortedKeys(got), sortedKeys(c.Errors)):
		c.addf("got the errors %q, want errors for %q", got, sortedKeys(c.Errors))
	}
}

// refusedEarly returns a setting that Aiven's search classes accept in validation and refuse at the start, or "".
// Their recordings have no start.
func (c *subject) refusedEarly() string {
	for name := range c.Config {
		value := c.setting(name)
		noURL := name == "connection.url" && strings.Contains(value, " ") && !strings.Contains(value, "://")
		if len(c.Errors) == 0 && (noURL || strings.HasPrefix(name, "behavior.on.") && value == "report") {
			return name
		}
	}
	return ""
}

// jarOnly matches the settings, as lower-case name=value, that the native classes may leave to an installed jar.
var jarOnly = regexp.MustCompile(`^(avro\.codec=(bzip2|xz)|parquet\.codec=(lz4|lz4_raw|brotli|lzo)|locale=.+|` +
	`kerberos\..+|(.*\.class|timestamp\.extractor|aws\.credentials\.provider)=(com\.example|org\.example)\..+)$`)

// leftToJar reports whether the class declares that it lacks a setting of the case. That must be one of jarOnly.
func (c *subject) leftToJar(t *testing.T) bool {
	config := c.configFor(t, "http://127.0.0.1:0")
	err := c.plugin.Def().NotBuilt(config)
	if err == nil && c.plugin.Lacks != nil {
		err = c.plugin.Lacks(config)
	}
	// A case that Java refuses too is compared as usual.
	if err == nil || c.Start.Error != nil || len(c.Errors) > 0 {
		return false
	}
	c.rule("The native class names a setting that only the Java class supports.")
	for name := range c.Config {
		if jarOnly.MatchString(name+"="+c.setting(name)) && strings.Contains(err.Error(), name) {
			return true
		}
	}
	c.addf("the class lacks a setting that must work: %v", err)
	return true
}

// remoteSetting returns the name of a setting with which the connector would connect to AWS, or "".
func (c *subject) remoteSetting() string {
	for name := range c.Config {
		endpoint := name == "store.url" || name == "aws.s3.endpoint" && c.setting("aws_s3_endpoint") == ""
		if endpoint && c.setting(name) == "" || strings.HasSuffix(name, "sts.role.arn") && c.setting(name) != "" {
			return name
		}
	}
	return ""
}

// confine replaces each server that the settings name, except the test's own, by one that closes all connections.
func confine(t *testing.T, config map[string]string, own string) {
	for name, value := range config {
		if prefix, ok := strings.CutSuffix(name, "proxy.host"); ok && value != "" {
			// Confluent's setting for the port has a default.
			host, port, _ := net.SplitHostPort(dbtest.Deaf(t))
			if config[name] = host; prefix == "" || config[prefix+"proxy.port"] != "" {
				config[prefix+"proxy.port"] = port
			}
		}
		if !strings.HasSuffix(name, "url") && !strings.HasSuffix(name, "endpoint") {
			continue
		}
		addresses := strings.Split(value, ",")
		for i, address := range addresses {
			address = strings.TrimSpace(address)
			if !strings.Contains(address, "://") && name != "http.url" {
				address = "//" + address
			}
			if u, err := url.Parse(address); err == nil && u.Host != "" && u.Host != own {
				addresses[i] = strings.Replace(addresses[i], u.Host, dbtest.Deaf(t), 1)
			}
			if name != "connection.url" {
				break // the other settings are no lists
			}
		}
		config[name] = strings.Join(addresses, ",")
	}
}
