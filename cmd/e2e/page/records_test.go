package page

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/codec"
	"github.com/troupeio/troupe/codec/avro"
	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/codec/jsonschema"
	"github.com/troupeio/troupe/codec/protobuf"
	"github.com/troupeio/troupe/internal/testrig/browsertest"
	"github.com/troupeio/troupe/internal/testrig/kafkatest"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
)

// command runs troupe against a node, checks its exit code and output, and returns the output.
func command(t *testing.T, url string, code int, want string, args ...string) string {
	t.Helper()
	p := harness.RunTroupe(t, []string{"TROUPE_URL=" + url}, args...)
	if got := p.WaitExit(harness.Timeout); got != code || !regexp.MustCompile(want).MatchString(p.Log()) {
		t.Errorf("troupe %q exits with %d, want %d and %s:\n%.3000s", args, got, code, want, p.Log())
	}
	return p.Log()
}

// unmask shows the values of a tap in the browser, while other requests still get them masked. The tabs then fit a
// phone.
func (s pageStory) unmask(t *testing.T, b *browsertest.Browser) {
	visit(b, "search")
	b.Click("Tap")
	b.See(".sample", `"name":"x+"`)
	b.Click("Show values")
	b.See(".sample", `"name":"[^x]`)
	for _, n := range s.Nodes[:2] { // at least one of them asks another node
		command(t, n.URL, 0, `(?s)--unmask.*"name":"x+"`, "tap", "search", "--count", "1")
		command(t, n.URL, 0, `"name":"[^x]`, "tap", "search", "--count", "1", "--unmask")
	}
	visit(b, "orders")
	for _, tab := range [][2]string{{"Offsets", "position"}, {"Account", "orders.txt"}, {"Events", "RUNNING"}} {
		b.Click(tab[0])
		b.See("table", tab[1])
		inspectNarrow(t, b)
	}
}

// registryRecords returns one order in each format of the schema registry.
func registryRecords(t *testing.T, topic, registry string) (records []*kgo.Record) {
	note := data.NewSchema(data.String).Optional().Default(data.OfString("none")).MustBuild()
	schema := data.NewStructSchema().Name("Order").Field("id", data.Int64Schema).Field("note", note).MustBuild()
	order := data.OfStruct(data.NewStruct(schema, []data.Value{data.OfInt64(9007199254740993), data.Null}))
	add := func(c codec.Converter, err error) {
		kafkatest.Check(t, err)
		c.(codec.Bound).Bind(t.Context())
		value, err := c.FromConnect(fmt.Sprint("subject", len(records)), schema, order, nil)
		kafkatest.Check(t, err)
		records = append(records, &kgo.Record{Topic: topic, Key: value, Value: value})
	}
	config := map[string]string{"schema.registry.url": registry, "ignore.default.for.nullables": "true",
		"optional.for.nullables": "true"}
	add(avro.New(config, false))
	add(protobuf.New(config, false))
	add(jsonschema.New(config, false))
	framed := records[0].Value
	return append(records, &kgo.Record{Topic: topic, Value: framed[5:],
		Headers: []kgo.RecordHeader{{Key: "__value_schema_id", Value: framed[:5]}}})
}

// checkNumbers reads an unsigned number, an Avro value of eight bytes, and a long that starts with the same schema id.
func checkNumbers(t *testing.T, url, broker, registry string) {
	config := map[string]string{"schema.registry.url": registry}
	a, err := avro.New(config, true)
	kafkatest.Check(t, err)
	a.Bind(t.Context())
	key, err := a.FromConnect("numbers", data.StringSchema, data.OfString("hi"), nil)
	kafkatest.Check(t, err)
	p, err := protobuf.New(config, false)
	kafkatest.Check(t, err)
	p.Bind(t.Context())
	hash := data.NewSchema(data.Int64).Param("io.confluent.connect.protobuf.Type", "uint64").MustBuild()
	schema := data.NewStructSchema().Name("Row").Field("hash", hash).Field("signed", data.Int64Schema).MustBuild()
	row := data.NewStruct(schema, []data.Value{data.OfInt64(-1), data.OfInt64(-1)})
	value, err := p.FromConnect("numbers", schema, data.OfStruct(row), nil)
	kafkatest.Check(t, err)
	harness.CreateTopic(t, broker, "numbers", 1)
	harness.ProduceRecords(t, broker, &kgo.Record{Topic: "numbers", Key: key, Value: value},
		&kgo.Record{Topic: "numbers", Key: append(key[:5:5], 0, 0, 7)})
	command(t, url, 0, `(?s)key +"hi".*"hash":18446744073709551615,"signed":-1}.*key +\(hex\) \w{10}000007\n`,
		"peek", "numbers")
}

func checkOpenTransaction(t *testing.T, b *browsertest.Browser, url, broker string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.TransactionalID("open"),
		kgo.TransactionTimeout(10*time.Minute))
	kafkatest.Check(t, err)
	defer client.Close()
	kafkatest.Check(t, client.BeginTransaction())
	kafkatest.Check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "mixed"}).FirstErr())
	command(t, url, 0, "hidden until an open transaction ends", "peek", "mixed", "--count", "1")
	b.See(".records", "hidden until an open transaction ends")
}

// TestRecords reads records and templates from troupe dev, with the commands and the web UI.
func TestRecords(t *testing.T) {
	harness.Parallel(t)
	b := browsertest.Start(t)
	dev := harness.RunTroupe(t, nil, "dev", "--data", t.TempDir(), "--kafka", tcptest.FreeAddr(t),
		"--rest", tcptest.FreeAddr(t), "--registry", "127.0.0.1:0")
	dev.WaitLog("Ctrl-C stops it")
	banner := regexp.MustCompile(`Kafka +(\S+)\n +REST +(\S+)\n +Registry +(\S+)`).FindStringSubmatch(dev.Log())
	broker, url := banner[1], banner[2]
	const markup = `<img src=x onerror="console.error('run')">`
	harness.CreateTopic(t, broker, "mixed", 1)
	harness.ProduceLines(t, broker, "mixed", strings.Fields(strings.Repeat("old ", 20))...)
	harness.ProduceRecords(t, broker, append(registryRecords(t, "mixed", banner[3]),
		&kgo.Record{Topic: "mixed", Value: []byte(markup + "\x1b[2J\nforged"),
			Headers: []kgo.RecordHeader{{Key: "\x1b" + markup, Value: []byte("a")}}},
		&kgo.Record{Topic: "mixed", Key: []byte{0, 0, 0, 0, 99, 255}},
		&kgo.Record{Topic: "mixed", Value: []byte(`{"schema":null,"payload":["` + strings.Repeat("é", 40000) + `"]}`)},
	)...)

	text := command(t, url, 0, `(?s)^mixed-0@7 .*(value +\{"id":9007199254740993,"note":null}.*){4}2J\\nforged.*`+
		`\(hex\) 0000000063ff \(not decoded: .*value +\(null\).*value +\["é+… \(80030 bytes`, "peek", "mixed")
	if strings.Contains(text, "\x1b") {
		t.Error("troupe peek prints a control character")
	}
	command(t, url, 0, `^mixed-0@3\nmixed-0@4\n$`, "peek", "mixed", "--from", "3", "--count", "2", "-o", "name")
	command(t, url, 0, `"offset": 0,`, "peek", "mixed", "--from", "1h", "--count", "1", "-o", "json")
	command(t, url, 1, `has no partition 1`, "peek", "mixed", "--partition", "1")
	command(t, url, 1, `missing: the topic does not exist`, "peek", "missing")
	command(t, url, 0, `name: "[^x]`, "tap", "products", "--count", "1")
	checkTemplates(t, url)

	b.Open(url + "/ui/#/flow?q=mixed")
	b.Click("Open the topic of that name")
	b.See(".records tbody", `^\s*26 .*Cut off.*Not decoded.*<img src=x.*json schema.*protobuf.*9007199254740993`)
	b.Until(`!document.querySelector('.records img')`)
	inspect(t, b, "")
	b.Click("More")
	b.See(".records code", `^\[\n  "é{1000}`)
	b.Type("From", "earliest")
	b.Click("Show")
	b.Click("Next records")
	b.See(".records tbody", `^\s*20 `)
	b.Type("From", time.Now().AddDate(0, 0, 2).Format(time.DateOnly))
	b.Click("Show")
	b.See(".records", "No records")
	b.Click("Follow")
	b.See(".records tbody", `^\s*26 `)
	follower := harness.RunTroupe(t, nil, "peek", "mixed", "-f", "--count", "1", "-o", "name", "--to", url)
	follower.WaitLog("mixed-0@26\n")
	harness.ProduceLines(t, broker, "mixed", "later")
	follower.WaitLog("mixed-0@26\nmixed-0@27\n")
	b.See(".records tbody", `^\s*27 .*later`)

	checkNumbers(t, url, broker, banner[3])
	checkOpenTransaction(t, b, url, broker)

	b.Click("Nodes")
	b.See("table", `\d%.*\d\sMB`)
}
