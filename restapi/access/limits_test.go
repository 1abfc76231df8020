package access

import (
	"strings"
	"testing"
)

var limits = Limits{InternalTopics: []string{"connect-configs", "audit"}, WorkerLogsIn: true, GroupID: "workers",
	ProviderPrefixes: []string{"file:/etc/secrets/", "dir:/run/keys/", "env:CONNECT_", "vault:kv/{connector}/"}}

func TestCheckReferences(t *testing.T) {
	for _, tc := range []struct {
		connector, value string
		ok               bool
	}{
		{"a", "plain ${topic} $5", true},
		{"a", "${file:/etc/secrets/db.properties:password}", true},
		{"a", "${dir:/run/keys:db}", true},
		{"a", "x${env:CONNECT_A}y${env:CONNECT_B}", true},
		{"a", "${vault:kv/a/db:password}", true},
		{"a", "${vault:kv/a:password}", true},
		{"a", "${file:/etc/passwd:root}", false},
		{"a", "${file:/etc/secrets-of-admins/db:password}", false},
		{"a", "${file:/etc/secrets/../troupe/worker.properties:ssl.key.password}", false},
		{"a", `${file:/etc/secrets/..\troupe:key}`, false},
		{"a", "${dir:/run/keys:../other}", false},
		{"a", "${env:CONNECT_A} ${env:HOME}", false},
		{"a", "${unknown:x}", false},
		{"a", "${file:/etc/secrets/${env:HOME}:key}", false},
		{"a", "${a ${env:HOME}}", false},
		{"a", "${vault:kv/a/%2e%2e/b:password}", false},
		{"a", "${vault:kv/ab/db:password}", false},
		{"a", "${vault:kv/b/db:password}", false},
		{"b/db", "${vault:kv/b/db/x:password}", false},
		{"b?", "${vault:kv/b?/db:password}", false},
		{".", "${vault:kv/./b/db:password}", false},
		{"", "${vault:kv//b/db:password}", false},
	} {
		err := limits.CheckReferences(tc.connector, map[string]string{"setting": tc.value})
		if (err == nil) != tc.ok || err != nil && !strings.HasPrefix(err.Error(), "setting contains") {
			t.Errorf("%s in connector %q: %v", tc.value, tc.connector, err)
		}
	}
	if limits.CheckReferences("a", map[string]string{"errors.deadletterqueue.topic.name": "${env:CONNECT_A}"}) == nil {
		t.Error("a reference may select the dead letter queue")
	}
	if (Limits{}).CheckReferences("a", map[string]string{"x": "${env:A}"}) == nil {
		t.Error("a reference is permitted without any prefix")
	}
}

func TestCheckResolved(t *testing.T) {
	p := principal(t, "editor:a*", "operator")
	for _, tc := range []struct{ key, value, refusal string }{
		{"topics", "orders,connect-configs-old", ""},
		{"topics.regex", "orders.*", ""},
		{"topics.regex", "(", ""},
		{"transforms.route.regex", ".*", ""},
		{"consumer.override.group.id", "connect-a2", ""},
		{"consumer.override.group.id", "reports", ""},
		{"producer.override.linger.ms", "5", ""},
		{"topics", "orders, connect-configs ", "internal topic connect-configs"},
		{"topic", "\x01audit", "internal topic audit"},
		{"topics", "\x01\u00a0audit", "internal topic audit"},
		{"topics.regex", "audit\x01", "internal topic audit"},
		{"topics.regex", " .* ", "internal topic connect-configs"},
		{"topics.regex", "(?i)AUD(?=I).*", "internal topic audit"},
		{"errors.deadletterqueue.topic.name", "audit", "internal topic audit"},
		{"offsets.storage.topic", "connect-configs", "internal topic"},
		{"transforms.route.replacement", "connect-configs", "internal topic"},
		{"consumer.override.group.id", "workers", "group of the workers"},
		{"consumer.override.group.id", "connect-b", "outside the user's patterns"},
		{"consumer.override.group.id", " connect-b", "outside the user's patterns"},
		{"admin.override.bootstrap.servers", "elsewhere:9092", "Kafka login"},
		{"producer.override.transactional.id", "connect-cluster-workers", "fence"},
		{"producer.override.config.providers", "file", "own config providers"},
		{"file", "${env:HOME}", "resolves to a reference"},
	} {
		err := limits.CheckResolved(p, "a", map[string]string{tc.key: tc.value})
		if (err == nil) != (tc.refusal == "") || err != nil && !strings.Contains(err.Error(), tc.refusal) {
			t.Errorf("%s=%s: %v, want %q", tc.key, tc.value, err, tc.refusal)
		}
	}
	other := map[string]string{"producer.override.bootstrap.servers": "elsewhere:9092"}
	if err := (Limits{}).CheckResolved(p, "a", other); err != nil {
		t.Errorf("without a login of the worker: %v", err)
	}
}

func TestCheckPrefixes(t *testing.T) {
	for prefix, ok := range map[string]bool{"env:": true, "file:/a/": true, "/etc/secrets": false, "${file:/a": false} {
		if err := CheckPrefixes([]string{prefix}); (err == nil) != ok {
			t.Errorf("%s: %v", prefix, err)
		}
	}
}
