package icebergtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/troupeio/troupe/internal/testrig/daemon"
	"github.com/troupeio/troupe/internal/testrig/s3test"
)

// Catalog is a REST catalog whose warehouse is a bucket. Its methods take table names such as "db.orders", and are
// safe for concurrent use.
type Catalog struct {
	URL    string
	Bucket *s3test.Bucket

	python python
}

// New creates an empty catalog on the server that [EnvServer] names. Without the variable it starts a server for this
// test. It skips the test under -short.
func New(t testing.TB) *Catalog {
	t.Helper()
	bucket := s3test.NewBucket(t)
	s := &Server{addr: daemon.SharedAddr(t, EnvServer)}
	if s.addr == "" {
		var err error
		s, err = Run(t.Context())
		daemon.Check(t, err)
		t.Cleanup(s.Close)
	}
	c, err := s.NewCatalog(t.Context(), bucket)
	daemon.Check(t, err)
	t.Cleanup(func() {
		c.python.stop()
		daemon.Check(t, call(context.Background(), http.MethodDelete, c.URL, nil, nil))
	})
	return c
}

// NewCatalog creates an empty catalog for a bucket.
func (s *Server) NewCatalog(ctx context.Context, bucket *s3test.Bucket) (*Catalog, error) {
	c := &Catalog{URL: "http://" + s.addr + "/" + bucket.Name, Bucket: bucket}
	properties := c.properties()
	properties["warehouse"] = "s3://" + bucket.Name
	return c, call(ctx, http.MethodPut, c.URL, properties, nil)
}

func (c *Catalog) properties() map[string]string {
	return map[string]string{
		"type": "rest", "uri": c.URL, "io-impl": "org.apache.iceberg.aws.s3.S3FileIO", "client.region": s3test.Region,
		"s3.endpoint": c.Bucket.URL, "s3.path-style-access": "true",
		"s3.access-key-id": s3test.AccessKey, "s3.secret-access-key": s3test.SecretKey,
	}
}

// Settings returns the iceberg.catalog.* settings of a connector.
func (c *Catalog) Settings() map[string]string {
	settings := make(map[string]string)
	for name, value := range c.properties() {
		settings["iceberg.catalog."+name] = value
	}
	return settings
}

// locate returns the levels and the URL of a table's namespace, and the table's own name.
func (c *Catalog) locate(table string) (levels []string, namespaceURL, name string) {
	levels = strings.Split(table, ".")
	levels, name = levels[:len(levels)-1], levels[len(levels)-1]
	return levels, c.URL + "/v1/namespaces/" + url.QueryEscape(strings.Join(levels, "\x1f")), name
}

func (c *Catalog) tableURL(table string) string {
	_, namespace, name := c.locate(table)
	return namespace + "/tables/" + url.QueryEscape(name)
}

// Create creates a table and its namespace. The definition is the REST API's request, without the name.
func (c *Catalog) Create(t testing.TB, table, definition string) {
	t.Helper()
	daemon.Check(t, c.create(t.Context(), table, definition))
}

func (c *Catalog) create(ctx context.Context, table, definition string) error {
	levels, namespace, name := c.locate(table)
	// The request fails if the namespace exists.
	created := call(ctx, http.MethodPost, c.URL+"/v1/namespaces", map[string]any{"namespace": levels}, nil)
	request := map[string]any{"name": name}
	if err := json.Unmarshal([]byte(definition), &request); err != nil {
		return err
	}
	if err := call(ctx, http.MethodPost, namespace+"/tables", request, nil); err != nil {
		return errors.Join(err, created)
	}
	return nil
}

// Warm creates a table and commits to it, so that a benchmark does not measure the JVM's loading of classes.
func (c *Catalog) Warm(ctx context.Context) error {
	const table = "warm.up"
	err := c.create(ctx, table,
		`{"schema":{"type":"struct","fields":[{"id":1,"name":"a","type":"int","required":true}]}}`)
	for i := 0; i < 20 && err == nil; i++ {
		if err = call(ctx, http.MethodPost, c.URL, command{"touch", table, []string{"main"}}, nil); err == nil {
			_, err = c.Load(ctx, table)
		}
	}
	return err
}

// Drop removes a table from the catalog.
func (c *Catalog) Drop(t testing.TB, table string) {
	t.Helper()
	daemon.Check(t, call(t.Context(), http.MethodDelete, c.tableURL(table), nil, nil))
}

// Metadata is a part of a table's metadata.
type Metadata struct {
	Properties map[string]string
	Snapshots  []Snapshot // oldest first
	// Columns is the current schema, such as "id long, note string?". A question mark means optional. Nested types
	// are in Iceberg's JSON form.
	Columns string
}

// Snapshot is one commit.
type Snapshot struct {
	ID      int64 `json:"snapshot-id"`
	Summary map[string]string
}

// Metadata returns a table's metadata, or nil if the table does not exist.
func (c *Catalog) Metadata(t testing.TB, table string) *Metadata {
	t.Helper()
	m, err := c.Load(t.Context(), table)
	daemon.Check(t, err)
	return m
}

type tableSchema struct {
	ID     int `json:"schema-id"`
	Fields []struct {
		Name     string
		Type     json.RawMessage
		Required bool
	}
}

func (s tableSchema) String() string {
	columns := make([]string, len(s.Fields))
	for i, f := range s.Fields {
		if columns[i] = fmt.Sprint(f.Name, " ", strings.Trim(string(f.Type), `"`)); !f.Required {
			columns[i] += "?"
		}
	}
	return strings.Join(columns, ", ")
}

// Load is [Catalog.Metadata] for callers outside a test.
func (c *Catalog) Load(ctx context.Context, table string) (*Metadata, error) {
	var response struct {
		Table struct {
			Metadata
			Current int `json:"current-schema-id"`
			Schemas []tableSchema
		} `json:"metadata"`
	}
	err := call(ctx, http.MethodGet, c.tableURL(table), nil, &response)
	if errors.Is(err, errNotFound) {
		return nil, nil
	}
	for _, s := range response.Table.Schemas {
		if s.ID == response.Table.Current {
			response.Table.Columns = s.String()
		}
	}
	return &response.Table.Metadata, err
}

// command is a request to Catalogs.java or reader.py.
type command struct {
	Op    string   `json:"op"`
	Table string   `json:"table"`
	Args  []string `json:"args,omitempty"`
}

func (c *Catalog) java(t testing.TB, result any, op, table string, args ...string) {
	t.Helper()
	daemon.Check(t, call(t.Context(), http.MethodPost, c.URL, command{op, table, args}, result))
}

// Files counts the live data files, and the delete files or deletion vectors that apply to them.
func (c *Catalog) Files(t testing.TB, table string) (data, deletes int) {
	t.Helper()
	c.java(t, &[]*int{&data, &deletes}, "files", table)
	return data, deletes
}

// Compact has Iceberg's Java library rewrite each partition as one file with version 2 pages. It reports false if the
// table is empty or a concurrent commit conflicts.
func (c *Catalog) Compact(t testing.TB, table string) (committed bool) {
	t.Helper()
	c.java(t, &committed, "compact", table)
	return committed
}

// Expire removes all snapshots but the newest of each branch, and deletes the files that only they use.
func (c *Catalog) Expire(t testing.TB, table string) {
	t.Helper()
	c.java(t, nil, "expire", table)
}

// Rollback makes an earlier snapshot current.
func (c *Catalog) Rollback(t testing.TB, table string, snapshot int64) {
	t.Helper()
	c.java(t, nil, "rollback", table, strconv.FormatInt(snapshot, 10))
}

// Touch commits an empty snapshot to a branch.
func (c *Catalog) Touch(t testing.TB, table, branch string) {
	t.Helper()
	c.java(t, nil, "touch", table, branch)
}

// AddColumn adds an optional column of a primitive type.
func (c *Catalog) AddColumn(t testing.TB, table, name, columnType string) {
	t.Helper()
	c.java(t, nil, "add", table, name, columnType)
}

// RenameColumn renames a column.
func (c *Catalog) RenameColumn(t testing.TB, table, from, to string) {
	t.Helper()
	c.java(t, nil, "rename", table, from, to)
}

// DropColumn removes a column.
func (c *Catalog) DropColumn(t testing.TB, table, name string) {
	t.Helper()
	c.java(t, nil, "drop", table, name)
}

// SetProperty sets a table property, such as format-version.
func (c *Catalog) SetProperty(t testing.TB, table, name, value string) {
	t.Helper()
	c.java(t, nil, "set", table, name, value)
}

// Delete removes rows by the long column "id". It writes one delete file for each partition, whose kind is "equality"
// or "position".
func (c *Catalog) Delete(t testing.TB, table, kind string, ids ...int) {
	t.Helper()
	list, err := json.Marshal(ids)
	daemon.Check(t, err)
	c.java(t, nil, "delete", table, kind, string(list))
}
