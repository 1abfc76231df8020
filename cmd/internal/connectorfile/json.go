package connectorfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/troupeio/troupe/restapi"
)

// parseJSON parses one JSON value, or several in a row as jq prints them.
func parseJSON(text []byte) ([]*node, error) {
	count := 0
	for d := json.NewDecoder(bytes.NewReader(text)); ; count++ {
		var value json.RawMessage
		start := d.InputOffset()
		if err := d.Decode(&value); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			// Blank out the earlier values, so that the message has the right line.
			rest := append(bytes.Repeat([]byte("\n"), bytes.Count(text[:start], []byte("\n"))), text[start:]...)
			if !bytes.HasPrefix(bytes.TrimSpace(rest), []byte("{")) {
				rest = text
			}
			if explained := restapi.DecodeJSON(rest, &value); explained != nil {
				err = explained
			}
			return nil, err
		}
	}
	p := &jsonParser{decoder: json.NewDecoder(bytes.NewReader(text)), text: text, line: 1}
	p.decoder.UseNumber()
	documents := make([]*node, count)
	for i := range documents {
		var err error
		if documents[i], err = p.value(); err != nil {
			return nil, err
		}
	}
	return documents, nil
}

// jsonParser builds nodes from valid JSON.
type jsonParser struct {
	decoder *json.Decoder
	text    []byte
	line    int // of the last token
}

func (p *jsonParser) token() (json.Token, error) {
	start := p.decoder.InputOffset()
	token, err := p.decoder.Token()
	p.line += bytes.Count(p.text[start:p.decoder.InputOffset()], []byte("\n"))
	return token, err
}

func (p *jsonParser) value() (*node, error) {
	token, err := p.token()
	if err != nil {
		return nil, err
	}
	n := &node{line: p.line}
	switch token {
	case nil:
		n.kind = null
		return n, nil
	case json.Delim('{'):
		n.kind = object
	case json.Delim('['):
		n.kind, n.json = list, true
	default:
		n.text = fmt.Sprint(token)
		return n, nil
	}
	for p.decoder.More() {
		first, err := p.value()
		if err != nil {
			return nil, err
		}
		if n.kind == list {
			n.items = append(n.items, first)
			continue
		}
		value, err := p.value()
		if err != nil {
			return nil, err
		}
		n.members = append(n.members, member{first.text, first.line, value})
	}
	_, err = p.token() // the closing bracket
	return n, err
}
