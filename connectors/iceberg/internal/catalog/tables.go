package catalog

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/troupeio/troupe/connectors"
	"github.com/troupeio/troupe/connectors/iceberg/internal/meta"
	"github.com/troupeio/troupe/internal/httpclient"
)

// Table is a table as it was loaded, with access to its files. Vended credentials expire, so load it again for each
// commit.
type Table struct {
	*meta.Table
	Name string

	client      *Client
	config      map[string]string
	credentials []credential
}

// credential has the storage properties for the locations with a prefix.
type credential struct {
	Prefix string
	Config map[string]string
}

type object = map[string]any

// escape is safe for servers that decode a path like a form.
func escape(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

func escapeNamespace(levels []string) string { return escape(strings.Join(levels, "\x1f")) }

func split(name string) (namespace []string, table string) {
	parts := strings.Split(name, ".")
	return parts[:len(parts)-1], parts[len(parts)-1]
}

func tablesPath(namespace []string) string {
	return "namespaces/" + escapeNamespace(namespace) + "/tables"
}

func tablePath(name string) string {
	namespace, table := split(name)
	return tablesPath(namespace) + "/" + escape(table)
}

// fetch sends a request whose response is a table.
func (c *Client) fetch(ctx context.Context, name, path string, body any) (*Table, error) {
	var r struct {
		Metadata    *meta.Table
		Config      map[string]string
		Credentials []credential `json:"storage-credentials"`
	}
	if err := c.call(ctx, path, body, &r); err != nil {
		return nil, err
	}
	if r.Metadata == nil || r.Metadata.UUID == "" {
		return nil, connectors.ConfigError("the catalog's response has no table metadata")
	}
	return &Table{r.Metadata, name, c, r.Config, r.Credentials}, nil
}

// Load returns the current state of a table. See [IsNotFound].
func (c *Client) Load(ctx context.Context, name string) (*Table, error) {
	return c.fetch(ctx, name, tablePath(name), nil)
}

// Create creates a table and its namespaces. The catalog assigns new field ids. See [IsConflict].
func (c *Client) Create(ctx context.Context, name string, s *meta.Schema, spec meta.Spec,
	properties map[string]string) error {
	namespace, table := split(name)
	for i := range namespace {
		err := c.call(ctx, "namespaces", object{"namespace": namespace[:i+1], "properties": object{}}, new(object))
		if err != nil && !IsConflict(err) && httpclient.Status(err) != http.StatusForbidden { // it may exist
			return fmt.Errorf("creating its namespace: %w", err)
		}
	}
	_, err := c.fetch(ctx, name, tablesPath(namespace),
		object{"name": table, "schema": s, "partition-spec": spec, "properties": properties, "stage-create": false})
	return err
}

func (t *Table) commit(ctx context.Context, requirements []object, updates ...any) error {
	namespace, table := split(t.Name)
	_, err := t.client.fetch(ctx, t.Name, tablePath(t.Name), object{
		"identifier":   object{"namespace": namespace, "name": table},
		"requirements": append(requirements, object{"type": "assert-table-uuid", "uuid": t.UUID}), "updates": updates})
	return err
}

// CommitSchema replaces the current schema, unless it has changed since t was loaded.
func (t *Table) CommitSchema(ctx context.Context, s meta.Schema, lastColumnID int) error {
	unchanged := []object{
		{"type": "assert-current-schema-id", "current-schema-id": t.SchemaID},
		{"type": "assert-last-assigned-field-id", "last-assigned-field-id": t.LastColumnID}}
	for _, old := range t.Schemas {
		// Dropping a column can restore an earlier schema, which the catalog does not add again.
		if reflect.DeepEqual(old.Fields, s.Fields) && slices.Equal(old.Identifiers, s.Identifiers) {
			return t.commit(ctx, unchanged, object{"action": "set-current-schema", "schema-id": old.ID})
		}
		s.ID = max(s.ID, old.ID+1)
	}
	return t.commit(ctx, unchanged,
		object{"action": "add-schema", "schema": s, "last-column-id": lastColumnID},
		object{"action": "set-current-schema", "schema-id": -1})
}

// CommitSnapshot adds a snapshot to a branch and sets properties in one step, unless the branch has moved since t was
// loaded. After a retriable error the outcome is unknown.
func (t *Table) CommitSnapshot(ctx context.Context, branch string, s *meta.Snapshot,
	properties map[string]string) error {
	unmoved := object{"type": "assert-ref-snapshot-id", "ref": branch, "snapshot-id": nil}
	ref, exists := t.Ref(branch)
	if exists {
		unmoved["snapshot-id"] = ref.Snapshot
	}
	ref.Snapshot, ref.Type = s.ID, "branch"
	updates := []any{object{"action": "add-snapshot", "snapshot": s}, struct {
		Action string `json:"action"`
		Name   string `json:"ref-name"`
		meta.Ref
	}{"set-snapshot-ref", branch, ref}}
	if len(properties) > 0 {
		updates = append(updates, object{"action": "set-properties", "updates": properties})
	}
	return t.commit(ctx, []object{unmoved}, updates...)
}

// listing is a response with namespaces or tables.
type listing struct {
	Namespaces  [][]string
	Identifiers []struct{ Name string }
	Next        string `json:"next-page-token"`
}

// list returns all pages of a listing.
func (c *Client) list(ctx context.Context, path string) (all listing, err error) {
	separator := "?"
	if strings.Contains(path, separator) {
		separator = "&"
	}
	for query := ""; ; query = separator + "pageToken=" + escape(all.Next) {
		var page listing
		if err := c.call(ctx, path+query, nil, &page); err != nil {
			return all, err
		}
		all = listing{append(all.Namespaces, page.Namespaces...), append(all.Identifiers, page.Identifiers...), page.Next}
		if page.Next == "" {
			return all, nil
		}
	}
}

// IsHidden reports whether a table or a namespace is missing, or the client has no access to it.
func IsHidden(err error) bool {
	return IsNotFound(err) || httpclient.Status(err) == http.StatusForbidden
}

// Tables returns the names of all tables that the client may list.
func (c *Client) Tables(ctx context.Context) (names []string, err error) {
	top, err := c.list(ctx, "namespaces")
	for pending := top.Namespaces; err == nil && len(pending) > 0; pending = pending[1:] {
		namespace := pending[0]
		tables, err := c.list(ctx, tablesPath(namespace))
		if err != nil && !IsHidden(err) {
			return nil, err
		}
		for _, t := range tables.Identifiers {
			names = append(names, strings.Join(namespace, ".")+"."+t.Name)
		}
		children, err := c.list(ctx, "namespaces?parent="+escapeNamespace(namespace))
		if err != nil && !IsHidden(err) && !IsRejected(err) { // some catalogs have only one level
			return nil, err
		}
		for _, child := range children.Namespaces {
			if len(child) > len(namespace) {
				pending = append(pending, child)
			}
		}
	}
	return names, err
}
