package server

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/troupeio/troupe/internal/httpclient"
)

// The requests of this file are optional: a role, a proxy or a service may refuse them, and the sink still writes.

// errUnsupported reports a successful response that lacks the requested information.
var errUnsupported = errors.New("the server's response is incomplete")

// inspect reads a response into out. Unlike in [Client.call], an unexpected response is no outage.
func (c *Client) inspect(ctx context.Context, method string, u *url.URL, body, out any) error {
	r, err := jsonRequest(method, u, body)
	if err != nil {
		return err
	}
	return c.do(ctx, r, func(resp httpclient.Response) error {
		if json.Unmarshal(resp.Body, out) != nil {
			return errUnsupported
		}
		return nil
	})
}

// Address identifies a document, with the members of an action line.
type Address struct {
	Index   string `json:"_index"`
	ID      string `json:"_id"`
	Routing string `json:"routing,omitempty"`
}

// Document is the result of a lookup.
type Document struct {
	Found  *bool           `json:"found"` // nil if the lookup has failed
	Source json.RawMessage `json:"_source"`
	Error  Problem         `json:"error"`
}

// Documents returns the current document of each address.
func (c *Client) Documents(ctx context.Context, addresses []Address) ([]Document, error) {
	return c.documents(ctx, addresses, true)
}

func (c *Client) documents(ctx context.Context, addresses []Address, sources bool) ([]Document, error) {
	u := path("_mget")
	if !sources {
		u.RawQuery = "_source=false"
	}
	var response struct{ Docs []Document }
	err := c.inspect(ctx, http.MethodPost, u, map[string]any{"docs": addresses}, &response)
	if err == nil && len(response.Docs) != len(addresses) {
		err = errUnsupported
	}
	return response.Docs, err
}

// KeepsSources reports whether an index is known to return its documents as they were sent.
func (c *Client) KeepsSources(ctx context.Context, name string) (bool, error) {
	var indices map[string]struct {
		Mappings struct {
			Source json.RawMessage `json:"_source"`
		}
		Settings map[string]any
	}
	u := path(name)
	u.RawQuery = "flat_settings=true"
	err := c.inspect(ctx, http.MethodGet, u, nil, &indices)
	keeps := err == nil && len(indices) > 0
	for _, index := range indices {
		keeps = keeps && index.Mappings.Source == nil
		for setting, neutral := range map[string]string{
			"index.default_pipeline": "_none", "index.final_pipeline": "_none", "index.mode": "standard",
			"index.mapping.source.mode": "stored", "index.derived_source.enabled": "false",
		} {
			value, set := index.Settings[setting].(string)
			keeps = keeps && (!set || strings.EqualFold(value, neutral))
		}
	}
	return keeps, err
}

// IndexIDs returns the UUIDs of the indices behind a name, or none if it does not exist.
func (c *Client) IndexIDs(ctx context.Context, name string) (ids []string, _ error) {
	var indices map[string]struct {
		Settings struct{ Index struct{ UUID string } }
	}
	err := c.inspect(ctx, http.MethodGet, path(name), nil, &indices)
	if ProblemOf(err).Type == indexMissing {
		return nil, nil
	}
	for _, index := range indices {
		if index.Settings.Index.UUID == "" {
			return nil, errUnsupported
		}
		ids = append(ids, index.Settings.Index.UUID)
	}
	return ids, err
}

// HasDocuments reports whether an index is known to have a document.
func (c *Client) HasDocuments(ctx context.Context, name string) (bool, error) {
	var response struct{ Count int64 }
	err := c.inspect(ctx, http.MethodGet, path(name, "_count"), nil, &response)
	return response.Count > 0, err
}

// originsMember is the member of a mapping's _meta that lists the origins. It is stored data.
const originsMember = "troupe_origins"

// Origin is a topic whose offsets have become ids.
type Origin struct {
	Prefix  string `json:"prefix"` // of the ids: the topic after transforms
	Topic   string `json:"topic"`
	TopicID string `json:"topic_id"` // "" if it is unknown
}

// Origins is the list of origins that an index, alias or data stream keeps. It only grows.
type Origins struct {
	List []Origin
	// Stored reports whether the latest index has the list. After a rollover only its predecessors do.
	Stored bool

	index string // the latest
	meta  map[string]json.RawMessage
}

// Origins reads the origins of a resource.
func (c *Client) Origins(ctx context.Context, name string) (*Origins, error) {
	var indices map[string]struct {
		Mappings struct {
			Meta map[string]json.RawMessage `json:"_meta"`
		}
	}
	if err := c.inspect(ctx, http.MethodGet, path(name, "_mapping"), nil, &indices); err != nil {
		return nil, err
	}
	if len(indices) == 0 {
		return nil, errUnsupported
	}
	o := new(Origins)
	for _, index := range slices.Sorted(maps.Keys(indices)) {
		o.index, o.meta = index, indices[index].Mappings.Meta
		var list []Origin
		if o.Stored = json.Unmarshal(o.meta[originsMember], &list) == nil && len(list) >= len(o.List); o.Stored {
			o.List = list
		}
	}
	return o, nil
}

// PutOrigins stores o.List, and keeps the other members of _meta.
func (c *Client) PutOrigins(ctx context.Context, o *Origins) error {
	meta := make(map[string]any)
	for name, value := range o.meta {
		meta[name] = value
	}
	meta[originsMember] = o.List
	return c.PutMapping(ctx, o.index, map[string]any{"_meta": meta})
}

// AwaitMapping waits for the mapping updates that the server has queued, by queueing one that changes nothing.
func (c *Client) AwaitMapping(ctx context.Context, o *Origins) error {
	return c.PutMapping(ctx, o.index, map[string]any{"properties": map[string]any{}})
}

// ReserveOrigin reports whether the caller may append to o.List. A mapping has no conditional update, so this deletes a
// document that never exists, with the list's length and the round as its version. The server remembers that version
// for index.gc_deletes, and refuses it to a second caller. A later round takes over an abandoned reservation.
func (c *Client) ReserveOrigin(ctx context.Context, o *Origins, round int) (bool, error) {
	line, err := json.Marshal(map[string]any{"delete": map[string]any{"_index": o.index, "_id": "+" + originsMember,
		"version": len(o.List)<<16 + round, "version_type": "external"}})
	if err != nil {
		return false, err
	}
	refused, err := c.Bulk(ctx, [][]byte{append(line, '\n')}, 1, nil)
	if len(refused) > 0 && refused[0].IsOutage() && refused[0].Status != http.StatusForbidden {
		err = outage{errors.New(c.Describe(&refused[0].Problem))}
	}
	return len(refused) == 0 || refused[0].Status != http.StatusConflict, err
}
