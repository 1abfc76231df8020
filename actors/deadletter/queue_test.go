package deadletter

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupeio/troupe/internal/kafkajob"
)

// TestLettersOfASilentBroker: letters that can't be read are not taken for compacted away.
func TestLettersOfASilentBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := kgo.Dialer(func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go func() { _, _ = io.Copy(io.Discard, far) }()
			return near, nil
		})
		cl, err := kgo.NewClient(silent)
		if err != nil {
			t.Fatal(err)
		}
		q := &Queue{Topic: "dead", client: cl, reader: kafkajob.NewRangeReader(cl)}
		err = q.Read(t.Context(), map[int32]Span{0: {0, 10}}, func(*kgo.Record) {})
		q.Close()
		if err == nil || !strings.Contains(err.Error(), "topic dead") {
			t.Errorf("got %v", err)
		}
		time.Sleep(time.Minute) // lets the client's goroutines exit
	})
}
