package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"
)

const (
	scrollSize = 2000
	scrollLife = "5m" // between two pages

	indexMissing = "index_not_found_exception"
)

// Lookup is [Client.Documents] for a caller that needs every result. A missing index has no documents.
func (c *Client) Lookup(ctx context.Context, addresses []Address, sources bool) ([]Document, error) {
	if len(addresses) == 0 {
		return nil, nil
	}
	documents, err := c.documents(ctx, addresses, sources)
	if half := len(addresses) / 2; errors.Is(err, errUnsupported) && half > 0 { // it may exceed maxResponse
		if documents, err = c.Lookup(ctx, addresses[:half], sources); err != nil {
			return nil, err
		}
		rest, err := c.Lookup(ctx, addresses[half:], sources)
		return append(documents, rest...), err
	}
	for i := 0; i < len(documents) && err == nil; i++ {
		switch d := &documents[i]; {
		case d.Found != nil:
		case d.Error.Type == indexMissing:
			d.Found = new(false)
		case d.Error.Type == "no_shard_available_action_exception":
			err = outage{fmt.Errorf("a shard of %s is unavailable", addresses[i].Index)}
		default: // the reason may quote the id
			err = fmt.Errorf("the server cannot look up documents of %s by id: %.100s", addresses[i].Index, d.Error.Type)
		}
	}
	return documents, err
}

type scrollPage struct {
	ID       string               `json:"_scroll_id"`
	TimedOut bool                 `json:"timed_out"`
	Shards   struct{ Failed int } `json:"_shards"`
	Hits     struct {
		Hits []struct {
			Address
			StoredRouting string `json:"_routing"`
		}
	}
}

// Scroll lists the documents of an index, a page at a time. It may include deleted ones.
func (c *Client) Scroll(ctx context.Context, name string, each func([]Address) error) error {
	// Without the right to refresh, the list lacks the latest documents.
	if err := c.inspect(ctx, http.MethodPost, path(name, "_refresh"), nil, &struct{}{}); IsOutage(err) {
		return err
	}
	u, body := path(name, "_search"), map[string]any{"size": scrollSize, "_source": false, "sort": "_doc"}
	u.RawQuery = "allow_partial_search_results=false&scroll=" + scrollLife
	var id string
	defer func() { c.clearScroll(ctx, id) }()
	for {
		var page scrollPage
		switch err := c.call(ctx, http.MethodPost, u, body, &page); {
		case id == "" && ProblemOf(err).Type == indexMissing:
			return nil
		case err != nil:
			return err
		}
		if id = page.ID; id == "" || page.TimedOut || page.Shards.Failed > 0 {
			return outage{fmt.Errorf("the server has listed only a part of %s", name)}
		}
		addresses := make([]Address, len(page.Hits.Hits))
		for i, hit := range page.Hits.Hits {
			addresses[i] = Address{hit.Index, hit.ID, hit.StoredRouting}
		}
		if err := each(addresses); err != nil || len(addresses) == 0 {
			return err
		}
		u, body = path("_search", "scroll"), map[string]any{"scroll": scrollLife, "scroll_id": id}
	}
}

func (c *Client) clearScroll(ctx context.Context, id string) {
	if id == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	body := map[string]any{"scroll_id": id}
	_ = c.inspect(ctx, http.MethodDelete, path("_search", "scroll"), body, &struct{}{}) // it also expires
}
