package manage

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"net/http"
	"reflect"
	"strings"

	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/restapi"
)

// positions returns those of a connector.
func (c *call) positions(ctx context.Context, name string) ([]restapi.Offset, error) {
	var all restapi.Offsets
	err := c.get(ctx, at(name)+"/offsets", &all)
	return all.Offsets, err
}

// setPositions sets offsets that are given as troupe offsets shows those of a source:
// PARTITION=OFFSET, both as JSON.
func (c *call) setPositions(ctx context.Context, name string, wishes []string) error {
	have, err := c.positions(ctx, name)
	if err != nil {
		return err
	}
	var body restapi.Offsets
	changes := false
	for _, wish := range wishes {
		if redact.IsMasked(wish) {
			return wrong("replace %s with the real value: troupe offsets hides secrets", redact.Hidden)
		}
		p, err := readPosition(wish)
		if err != nil {
			return wrong("%q is not of the form PARTITION=OFFSET, both as troupe offsets %s shows them: %v", wish, name, err)
		}
		old := "(none)"
		effect := "there is no offset for this partition yet; what lies before the new one is skipped"
		for _, h := range have {
			if reflect.DeepEqual(members(h.Partition), members(p.Partition)) {
				old, effect = compact(h.Offset), effectOf(h.Offset, p.Offset)
			}
		}
		if effect == "" {
			effect = "nothing changes"
		} else {
			changes = true
		}
		fmt.Fprintf(c.Out, "%s  %s -> %s\n    %s\n", compact(p.Partition), old, compact(p.Offset), effect)
		body.Offsets = append(body.Offsets, p)
	}
	if changes {
		if ok, err := c.sure("Go on?"); err != nil || !ok {
			return err
		}
	}
	return c.said(ctx, http.MethodPatch, name, body)
}

// readPosition reads {…}={…}; null as the offset forgets it.
func readPosition(wish string) (p restapi.Offset, err error) {
	dec := json.NewDecoder(strings.NewReader(wish))
	if err = dec.Decode(&p.Partition); err != nil {
		return p, fmt.Errorf("the partition is no JSON: %w", err)
	}
	offset, ok := strings.CutPrefix(strings.TrimSpace(wish[dec.InputOffset():]), "=")
	if !ok {
		return p, fmt.Errorf("no = follows the partition")
	}
	p.Offset = json.RawMessage(strings.TrimSpace(offset))
	var object map[string]any
	if err = json.Unmarshal(p.Offset, &object); err != nil {
		return p, fmt.Errorf("the offset is no JSON object: %w", err)
	}
	return p, nil
}

// effectOf says what a new offset does, as far as its numbers tell; "" for nothing. Members that
// only one of the two has don't count: connectors add some for themselves.
func effectOf(old, next json.RawMessage) string {
	from, to := members(old), members(next)
	if reflect.DeepEqual(from, to) {
		return ""
	}
	if to == nil {
		return "the offset is forgotten, and the connector begins this partition anew"
	}
	back, ahead, unclear := false, false, false
	for name, v := range to {
		was, both := from[name]
		if !both || reflect.DeepEqual(was, v) {
			continue
		}
		a, b := numeric(was), numeric(v)
		switch {
		case a == nil || b == nil:
			unclear = true
		case b.Cmp(a) < 0:
			back = true
		case b.Cmp(a) > 0:
			ahead = true
		}
	}
	switch {
	case unclear || back == ahead:
		return "only the connector knows whether records come again or are skipped"
	case back:
		return "what lies between comes again"
	}
	return "what lies between is skipped"
}

// members returns those of an object, with numbers as they were written; nil for null.
func members(raw json.RawMessage) (out map[string]any) {
	dec := json.NewDecoder(bytes.NewReader(raw))
	dec.UseNumber()
	if dec.Decode(&out) != nil {
		return nil
	}
	return out
}

func numeric(v any) *big.Rat {
	n, ok := v.(json.Number)
	if !ok {
		return nil
	}
	r, _ := new(big.Rat).SetString(n.String())
	return r
}

func compact(raw json.RawMessage) string {
	var b bytes.Buffer
	if json.Compact(&b, raw) != nil {
		return string(raw)
	}
	return b.String()
}
