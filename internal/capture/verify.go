package capture

import (
	"encoding/json"
	"time"
)

// The types of the signals that only troupe verify sends. A task that has not finished one within [PendingAfter]
// responds with Pending, and continues when the signal is repeated with the same id.
const (
	// Settle finishes once Kafka has every change that the database had committed when the signal first arrived.
	Settle = "settle"
	// Resend finishes once Kafka has the current state of the rows in a [Resending]: the row, or else its deletion.
	Resend = "resend"
)

// PendingAfter bounds the time for which Settle and Resend keep a task from handling other signals.
const PendingAfter = 5 * time.Second

// MaxResendKeys is the most keys in a [Resending].
const MaxResendKeys = 1000

// Resending is the data of a [Resend] signal.
type Resending struct {
	Table string   `json:"table"`
	Keys  [][]byte `json:"keys"` // from the connector's row reader
}

// ParseResending decodes the data of a [Resend] signal. Its error is a refusal.
func ParseResending(s Signal) (r Resending, err error) {
	if json.Unmarshal(s.Data, &r) != nil || r.Table == "" || len(r.Keys) == 0 || len(r.Keys) > MaxResendKeys {
		return r, Refuse("a %s signal needs a table and 1 to %d keys", Resend, MaxResendKeys)
	}
	return r, nil
}
