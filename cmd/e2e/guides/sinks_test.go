package guides

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/troupeio/troupe/cmd/e2e/internal/guide"
	"github.com/troupeio/troupe/cmd/e2e/internal/harness"
	"github.com/troupeio/troupe/internal/testrig/s3test"
	"github.com/troupeio/troupe/internal/testrig/tcptest"
	"github.com/troupeio/troupe/internal/testrig/tier"
)

func TestGuideS3(t *testing.T) {
	tier.Proof(t)
	bucket := s3test.NewBucket(t)
	d := startDev(t, "AWS_ACCESS_KEY_ID="+s3test.AccessKey, "AWS_SECRET_ACCESS_KEY="+s3test.SecretKey)
	g := guide.Open(t, "s3.md", "TROUPE_URL", d.URL, "S3_URL", bucket.URL, "BUCKET", bucket.Name, "REGION", "us-east-1")
	g.Run()
	tier.Eventually(t, "an object", func() bool { return len(bucket.Keys(t)) > 0 })
	equal(t, "the archive", bucket.Keys(t),
		[]string{"archive/accounts/partition=0/accounts+0+0000000000.snappy.parquet"})
	rows := s3test.Query(t, "SELECT id, owner, balance FROM read_parquet($files)", bucket.Objects(t)...)
	equal(t, "the archived rows", fmt.Sprint(rows), "[[1 Ada 120] [2 Blaise 80] [3 Chandra 310]]")
	g.Run()
	g.Await()
	g.Run()
	g.Await()
	records := func(topic string) (all [][]any) {
		for _, r := range harness.ReadToEnd(t, d.kafka, topic) {
			all = append(all, []any{r.Key, r.Value, r.Headers, r.Timestamp, r.Partition})
		}
		return all
	}
	equal(t, "the restored records", records("accounts-restored"), records("accounts"))
	d.checkHealthy()
	g.Run()
	d.checkUndone()
}

func TestGuideWebService(t *testing.T) {
	tier.Proof(t)
	d := startDev(t)
	for range rounds() {
		g := guide.Open(t, "web-service.md", "TROUPE_URL", d.URL)
		g.Relocate("8099", strconv.Itoa(tcptest.FreePort(t)))
		g.Start()
		g.Run()
		g.Await()
		g.Run()
		equal(t, "the accepted requests", len(harness.FileLines(filepath.Join(g.Dir, "received.txt"))), 3)
		g.Run()
		d.checkUndone()
		files, err := os.ReadDir(g.Dir)
		must(t, err)
		equal(t, "the remaining files", len(files), 0)
	}
}
