package sink

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/codec/javaregex"
	"github.com/troupeio/troupe/internal/advice"
)

// topicList caches the names of Kafka's topics: listing them is expensive on a large cluster.
type topicList struct {
	names  []string // sorted
	listed time.Time
}

const topicListExpiry = 30 * time.Second

func (l *topicList) get(ctx context.Context, client *kgo.Client) ([]string, error) {
	if time.Since(l.listed) >= topicListExpiry {
		topics, err := kadm.NewClient(client).ListTopics(ctx)
		if err != nil {
			return nil, err
		}
		l.names, l.listed = topics.Names(), time.Now()
	}
	return l.names, nil
}

// missingTopics returns the wait for configured topics that do not exist. It suggests similar existing ones.
func missingTopics(configured, missing, existing []string) (string, advice.Advice) {
	text := fmt.Sprintf("topic %s (setting topics) does not exist, and the brokers don't create it",
		strings.Join(missing, ", "))
	corrected := slices.Clone(configured)
	var similar []string
	for i, topic := range configured {
		if !slices.Contains(missing, topic) {
			continue
		}
		// A name that differs only in digits is another shard or version, not a typing error.
		candidates := slices.DeleteFunc(slices.Clone(existing), func(name string) bool {
			return slices.Contains(corrected, name) || withoutDigits(name) == withoutDigits(topic)
		})
		if near := configdef.Nearest(topic, candidates); near != "" {
			corrected[i], similar = near, append(similar, near)
		}
	}
	correct := advice.Edit("Correct topics if the name is wrong.", "topics")
	if len(similar) > 0 {
		names, value := strings.Join(similar, ", "), strings.Join(corrected, ",")
		text += "; did you mean " + names + "?"
		correct = advice.Set("If you meant "+names+", set topics="+value+".", "topics", value)
	}
	return text, advice.Advice{Cause: advice.MissingTopic,
		Cures: []advice.Cure{correct, advice.Outside("Create the topic.")}}
}

func withoutDigits(name string) string {
	return strings.Join(strings.FieldsFunc(name, unicode.IsDigit), "")
}

// unmatchedPattern returns the wait for a topics.regex that matches no existing topic, or "" if it matches one.
func unmatchedPattern(regex string, existing []string) (string, advice.Advice) {
	pattern, err := javaregex.Compile(regex)
	if err != nil || slices.ContainsFunc(existing, pattern.MatchString) {
		return "", advice.Advice{}
	}
	text := "topics.regex=" + regex + " matches no topic"
	if loose, err := regexp.Compile("(?i)" + regex); err == nil {
		if i := slices.IndexFunc(existing, loose.MatchString); i >= 0 {
			text += "; it would have to match the whole name of " + existing[i] + ", in the same case"
		}
	}
	return text, advice.Advice{Cause: advice.NoMatch, Cures: []advice.Cure{
		advice.Edit("Correct topics.regex if it is wrong.", "topics.regex"),
		advice.Outside("Create a topic that matches. The connector finds it within metadata.max.age.ms.")}}
}
