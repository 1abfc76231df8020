package iceberg_test

import (
	"bytes"
	"encoding/binary"
	"maps"
	"testing"

	"github.com/troupeio/troupe/connectors/iceberg/internal/catalog"
	"github.com/troupeio/troupe/connectors/iceberg/internal/manifest"
	"github.com/troupeio/troupe/connectors/iceberg/internal/settings"
	"github.com/troupeio/troupe/connectors/internal/format/parquetfile"
)

// lineage returns the row id and the sequence number that are stored with each id, in a table with one data file.
func (l *lake) lineage() map[int64][2]int64 {
	t := l.t
	client, err := catalog.New(settings.WithPrefix(l.config, settings.CatalogPrefix))
	must(t, err)
	defer client.Close()
	loaded, err := client.Load(t.Context(), table)
	must(t, err)
	read := func(path string) []byte {
		file, err := loaded.Read(t.Context(), path, 0, -1)
		must(t, err)
		return file
	}
	list, err := manifest.ReadList(read(loaded.Head("main").ManifestList))
	must(t, err)
	p, err := loaded.Partitioning(0)
	must(t, err)
	files, err := manifest.Read(read(list[0].Path), list[0], p)
	must(t, err)
	var fields []parquetfile.Field
	for _, id := range []int{1, 2147483540, 2147483539} {
		fields = append(fields, parquetfile.Field{ID: id, Type: parquetfile.Long, Optional: true})
	}
	r, err := parquetfile.OpenFields(bytes.NewReader(read(files[0].Path)), files[0].Size, fields)
	must(t, err)
	out := make(map[int64][2]int64)
	for range r.Rows() {
		row, err := r.Next(nil)
		must(t, err)
		var numbers [6]int64 // a union branch and a value for each field
		for i, in := 0, bytes.NewReader(row); i < len(numbers); i++ {
			numbers[i], err = binary.ReadVarint(in)
			must(t, err)
		}
		out[numbers[1]] = [2]int64{numbers[3], numbers[5]}
	}
	return out
}

func TestCompactionKeepsRowLineage(t *testing.T) {
	m := newModel(proofLake(t, upsert, continuously, create+"format-version=3"))
	m.fill(3)
	d := m.start().write()
	m.set(3)
	d.write()
	want := map[int64][2]int64{1: {1, 1}, 2: {2, 1}, 3: {3, 2}}
	for id := range 2 { // the lineage is first inherited, and then stored
		m.send(id, "")
		delete(want, int64(id))
		must(t, d.await())
		eventually(t, "a compaction", func() bool { return m.compactions() > id })
		if got := m.lineage(); !maps.Equal(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
}
