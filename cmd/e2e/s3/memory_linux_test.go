package s3

import (
	"context"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/s3test"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

// memoryTarget is the most that a sink may add to an idle worker, in MB.
const memoryTarget = 150

var peakKB = regexp.MustCompile(`VmHWM:\s*(\d+)`)

func peakMB(t *testing.T, w *harness.Worker) int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", w.PID()))
	must(t, err)
	kb, err := strconv.Atoi(string(peakKB.FindSubmatch(status)[1]))
	must(t, err)
	return kb >> 10
}

// fill produces records with 400 bytes of text that compresses to one half.
func (a *archive) fill(records, directories int) {
	random, noise := rand.NewChaCha8([32]byte{}), make([]byte, 200)
	var batch []*kgo.Record
	for i := range records {
		_, _ = random.Read(noise)
		batch = append(batch, a.record(i%a.partitions, i/a.partitions%directories, hex.EncodeToString(noise)))
		if len(batch) == 10_000 || i == records-1 {
			a.produce(batch...)
			batch = nil
		}
	}
}

// TestMemory keeps three times the worker's budget open, and then writes it all.
func TestMemory(t *testing.T) {
	tier.Proof(t)
	harness.Patient(t, 5*time.Minute)
	const records = 500_000
	for _, shape := range []struct {
		name                    string
		partitions, directories int
	}{{"1000 partitions", 1000, 1}, {"10000 directories", 1, 10_000}, {"8 large objects", 1, 8}} {
		t.Run(shape.name, func(t *testing.T) {
			source := newArchive(t, "", shape.partitions)
			t.Cleanup(func() { _, _ = kadm.NewClient(source.client).DeleteTopics(context.Background(), source.name) })
			source.fill(records, shape.directories)
			for name, format := range map[string][]string{
				"gzip":    {"s3.compression.type", "gzip"},
				"parquet": {"format.class", formats + "parquet.ParquetFormat"},
			} {
				t.Run(name, func(t *testing.T) {
					a := &archive{t: t, kafka: source.kafka, name: source.name, client: source.client,
						want: source.want, responder: s3test.NewResponder(t)}
					a.bucket = &s3test.Bucket{URL: a.responder.URL, Name: "bkt"}
					a.confluent(append(format, "flush.size", strconv.Itoa(records/shape.partitions),
						"s3.part.size", "26214400")...)
					if shape.partitions > 1 { // small fetches fill all partitions evenly
						a.config["consumer.override.max.partition.fetch.bytes"] = "16384"
					}
					delete(a.config, "consumer.override.group.instance.id") // the group must become empty
					w := a.worker()
					idle := harness.Resident(t, w.PID())
					w.Put(a.name, a.config)
					a.awaitOffsets(w, 0)
					added := peakMB(t, w) - idle
					if t.Logf("%d MB above the idle worker's %d", added, idle); added > memoryTarget {
						t.Errorf("the sink takes %d MB, want at most %d", added, memoryTarget)
					}
					w.Shutdown()
					_, err := kadm.NewClient(a.client).DeleteGroup(harness.Context(t), a.group())
					must(t, err)
					a.checkLarge(name == "parquet")
				})
			}
		})
	}
}

// checkLarge counts Parquet rows with DuckDB, which is much faster than listing them.
func (a *archive) checkLarge(parquet bool) {
	if !parquet {
		a.check()
		return
	}
	n := len(a.want)
	got := s3test.Query(a.t, "select count(*), count(distinct n), min(n), max(n) from read_parquet($files)",
		a.objects()...)
	if want := fmt.Sprint([][]int{{n, n, 1, n}}); fmt.Sprint(got) != want {
		a.t.Errorf("rows, distinct rows, first and last are %v, want %s", got, want)
	}
}

// TestFullDisk limits the size of the worker's files. The sink pauses, and continues when the limit is lifted.
func TestFullDisk(t *testing.T) {
	tier.Proof(t)
	const records = 50_000
	a := newArchive(t, "", 1).onSeaweedFS().confluent("flush.size", strconv.Itoa(records),
		"s3.compression.type", "gzip")
	a.fill(records, 100)
	dir := t.TempDir()
	w := a.worker("troupe.objects.buffer.bytes", "1000000", "troupe.objects.spill.dir", dir)
	var limit unix.Rlimit
	must(t, unix.Prlimit(w.PID(), unix.RLIMIT_FSIZE, nil, &limit))
	must(t, unix.Prlimit(w.PID(), unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: 4 << 20, Max: limit.Max}, nil))
	w.Put(a.name, a.config)
	a.awaitReason(w, "the disk of "+dir+" is full")
	time.Sleep(3 * time.Second)
	if held := metric(w, "troupe_s3_memory_bytes"); held > 4<<20 || len(a.objects()) > 0 {
		t.Errorf("the task holds %.0f bytes, and has written %d objects", held, len(a.objects()))
	}
	if files, _ := os.ReadDir(dir); len(files) > 0 {
		t.Errorf("the spill file has the name %s", files[0].Name())
	}
	must(t, unix.Prlimit(w.PID(), unix.RLIMIT_FSIZE, &limit, nil))
	a.awaitOffsets(w, 0)
	a.check()
}
