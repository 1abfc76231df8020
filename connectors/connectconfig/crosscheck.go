package connectconfig

import (
	"fmt"
	"slices"
	"strings"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/internal/commonconfig"
	"github.com/troupeio/troupe/internal/contract"
)

// crossCheck holds what Kafka Connect checks between settings.
func (r *Request) crossCheck(connector Plugin, values []*configdef.ConfigValue) []*configdef.ConfigValue {
	fail := func(message string, keys ...string) {
		for _, k := range keys {
			valueOf(&values, k).AddError(message)
		}
	}
	if connector.Kind == connectors.SinkKind {
		r.checkTopics(fail)
	}
	if r.Distributed == nil {
		return values
	}
	if connector.Kind == connectors.SinkKind {
		r.checkGroup(&values)
	} else {
		r.checkExactlyOnce(connector, &values)
	}
	return values
}

func (r *Request) plain(key string) string {
	if p := r.Config[key]; p != nil {
		return *p
	}
	return ""
}

func (r *Request) checkTopics(fail func(message string, keys ...string)) {
	s := commonconfig.Parse(configdef.WithoutNulls(r.Config))
	dlq := s.DeadLetters.Topic
	hasTopics, hasRegex := strings.TrimSpace(r.plain("topics")) != "", s.TopicsRegex != ""
	if hasTopics && hasRegex {
		fail("topics and topics.regex are mutually exclusive options, but both are set.", "topics", "topics.regex")
	}
	if !hasTopics && !hasRegex {
		fail("Must configure one of topics or topics.regex", "topics", "topics.regex")
	}
	if dlq == "" {
		return
	}
	if slices.Contains(s.Topics, dlq) {
		fail(fmt.Sprintf("The DLQ topic '%s' may not be included in the list of topics ('topics=[%s]') consumed by the connector", dlq, strings.Join(s.Topics, ", ")), "topics")
	}
	if hasRegex {
		// A pattern that cannot be compiled has its own message already.
		if p, err := javaregex.Compile(s.TopicsRegex); err == nil && p.MatchString(dlq) {
			fail(fmt.Sprintf("The DLQ topic '%s' may not be matched by the regex for the topics ('topics.regex=%s') consumed by the connector", dlq, s.TopicsRegex), "topics.regex")
		}
	}
}

// TopicsList parses the setting `topics`: empty entries and duplicates are left out.
func TopicsList(topics string) []string {
	return slices.DeleteFunc(configdef.Distinct(configdef.SplitList(topics)), func(t string) bool { return t == "" })
}

func (r *Request) checkGroup(values *[]*configdef.ConfigValue) {
	const override = "consumer.override.group.id"
	own := r.Distributed.GroupID
	if given, there := r.Config[override]; there {
		v := valueOf(values, override)
		if given != nil {
			v.Value = *given
			if strings.TrimSpace(*given) == own {
				v.AddError("Consumer group " + own + " conflicts with Connect worker group " + own)
			}
		}
		return
	}
	if name := r.plain("name"); "connect-"+name == own {
		valueOf(values, "name").AddError("Consumer group for sink connector named " + name + " conflicts with Connect worker group " + own)
	}
}

func (r *Request) checkExactlyOnce(connector Plugin, values *[]*configdef.ConfigValue) {
	config := configdef.WithoutNulls(r.Config)
	support := valueOf(values, "exactly.once.support")
	if s, ok := support.Value.(string); ok && len(support.Errors) == 0 && strings.EqualFold(s, "required") {
		if !r.Distributed.ExactlyOnceSource {
			support.AddError("This worker does not have exactly-once source support enabled.")
		}
		askPlugin(support, func() {
			switch {
			case r.ExactlyOnce == nil || silent(r.ExactlyOnce, config):
				support.AddError("The connector does not implement the API required for preflight validation of exactly-once source support. Please consult the documentation for the connector to determine whether it supports exactly-once semantics, and then consider reconfiguring the connector to use the value \"requested\" for this property (which will disable this preflight check and allow the connector to be created).")
			case connector.Def != nil && parseError(connector.Def, r.Config) != nil:
				// A connector cannot tell of a configuration that it cannot read.
				support.AddError(unexpected + parseError(connector.Def, r.Config).Error())
			case !r.ExactlyOnce.ExactlyOnceSupport(config):
				support.AddError("The connector does not support exactly-once semantics with the provided configuration.")
			}
		})
	}
	boundary := valueOf(values, "transaction.boundary")
	if s, ok := boundary.Value.(string); ok && len(boundary.Errors) == 0 && strings.EqualFold(s, "connector") {
		askPlugin(boundary, func() {
			s, mayBeSilent := r.ExactlyOnce.(contract.NullableSupport)
			switch {
			case r.ExactlyOnce != nil && r.ExactlyOnce.CanDefineTransactionBoundaries(config):
			case mayBeSilent && s.SilentOnBoundaries(config):
				boundary.AddError("This connector has returned a null value from its canDefineTransactionBoundaries method, which is not permitted. The connector will be treated as if it cannot define its own transaction boundaries, and cannot be configured with 'transaction.boundary' set to 'connector'.")
			default:
				boundary.AddError("The connector does not support connector-defined transaction boundaries with the given configuration. Please reconfigure it to use a different transaction boundary definition.")
			}
		})
	}
}

const unexpected = "An unexpected error occurred during validation: "

// askPlugin runs a check that calls the plugin. A panic, which is also how an exception of Java
// arrives, becomes an error of the setting.
func askPlugin(of *configdef.ConfigValue, check func()) {
	defer func() {
		if p := recover(); p != nil {
			of.AddError(unexpected + fmt.Sprint(p))
		}
	}()
	check()
}

// silent reports whether a connector that can say whether it supports exactly-once does not,
// as one of a jar that is older than the question.
func silent(e connectors.ExactlyOnceSupport, config map[string]string) bool {
	s, ok := e.(contract.NullableSupport)
	return ok && s.Silent(config)
}

func parseError(d *configdef.Def, config map[string]*string) error {
	_, err := d.ParseNullable(config)
	return err
}
