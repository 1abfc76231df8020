package watch

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"strings"
)

// Send sends a request to a worker, and returns the status and body of the response. A string body is sent unchanged,
// and any other but nil as JSON.
func Send(ctx context.Context, header http.Header, method, url string, body any) (int, []byte, error) {
	var content io.Reader
	switch b := body.(type) {
	case nil:
	case string:
		content = strings.NewReader(b)
	default:
		text, err := json.Marshal(b)
		if err != nil {
			return 0, nil, err
		}
		content = bytes.NewReader(text)
	}
	req, err := http.NewRequestWithContext(ctx, method, url, content)
	if err != nil {
		return 0, nil, err
	}
	maps.Copy(req.Header, header)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	response, err := io.ReadAll(resp.Body)
	return resp.StatusCode, response, err
}

// Instance is the state of a connector instance or a task.
type Instance struct {
	ID           int // of a task
	State, Trace string
	WorkerID     string `json:"worker_id"`
}

// Status is the response to GET /connectors/NAME/status.
type Status struct {
	Connector Instance
	Tasks     []Instance
}

// String returns the states of the connector and its tasks, such as "RUNNING FAILED".
func (s Status) String() string {
	out := s.Connector.State
	for _, t := range s.Tasks {
		out += " " + t.State
	}
	return out
}

// Traces returns the traces of the connector and its tasks, concatenated.
func (s Status) Traces() string {
	out := s.Connector.Trace
	for _, t := range s.Tasks {
		out += t.Trace
	}
	return out
}

// Failure returns an error if the connector or one of its tasks is FAILED.
func (s Status) Failure() error {
	if s.Connector.State == "FAILED" {
		return errors.New("the connector failed: " + s.Connector.Trace)
	}
	for _, t := range s.Tasks {
		if t.State == "FAILED" {
			return errors.New("a task failed: " + t.Trace)
		}
	}
	return nil
}
