package cmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/troupeio/troupe/cmd/dev"
)

// banner is what `troupe dev` prints once everything runs.
type banner struct {
	*dev.Services
	rest      string // URL
	notes     []string
	ephemeral bool
	demo      *dev.Demo // nil: the connectors of files run instead
	created   []string  // those of files
	earlier   []string  // connectors of earlier runs
}

func (b *banner) print(out io.Writer) {
	fmt.Fprintf(out, `
Troupe %s: a worker, a Kafka broker and a schema registry in one process, for laptops,
demonstrations and tests. For production use troupe distributed with Apache Kafka.

  Web UI    %s/ui/
  Kafka     %s
  REST      %s
  Registry  %s
  Data      %s
`, version, b.rest, b.Broker.Addr(), b.rest, b.Registry.URL(), b.Dir)
	if b.ephemeral {
		fmt.Fprintln(out, "            (removed at the end)")
	}
	for _, note := range append([]string{b.Broker.Note(), b.Registry.Note()}, b.notes...) {
		if note != "" {
			fmt.Fprintf(out, "  Note      %s\n", note)
		}
	}
	fmt.Fprintln(out, "\nRunning:")
	if b.demo != nil {
		b.printDemo(out)
	} else {
		fmt.Fprintln(out, "  "+names(b.created))
	}
	if len(b.earlier) > 0 {
		fmt.Fprintf(out, "  and from earlier runs: %s\n  (troupe dev --ephemeral starts without them)\n", names(b.earlier))
	}
	fmt.Fprintf(out, "\nTry, in another terminal:\n  curl -s '%s/connectors?expand=status'\n", b.rest)
	if b.demo != nil {
		fmt.Fprintf(out, `  curl -s -X PUT %s/connectors/products/pause
  echo '192.0.2.7 - - "GET /hello HTTP/1.1" 200 42' >> %s
`, b.rest, b.demo.Log)
	}
	next := "the next start continues where it stopped"
	if b.ephemeral {
		next = "nothing is kept"
	}
	fmt.Fprintf(out, "\nCtrl-C stops it; %s.\n\n", next)
}

func (b *banner) printDemo(out io.Writer) {
	fmt.Fprintf(out, `  access-log    reads the lines of %s,
                applies two transforms and writes to the topic access-log
  products      generates product events and writes them to the topic product-events
  products-csv  writes that topic to %s
`, b.demo.Log, b.demo.CSV)
	if b.demo.Accounts != "" {
		fmt.Fprintf(out, `  accounts      writes new and changed rows of a table in %s
                to the topic accounts
  accounts-copy writes that topic to a table in %s
`, b.demo.Accounts, b.demo.Copy)
	}
}

// names lists connectors.
func names(of []string) string {
	shown := make([]string, len(of))
	for i, name := range of {
		shown[i] = onScreen(name)
	}
	return strings.Join(shown, ", ")
}
