package restapi

import (
	"context"
	"encoding/json"
	"net/http"
	"time"
)

// Audit is what GET /connectors/{connector}/audit answers.
type Audit struct {
	Name string `json:"name"`
	Account
	// Discarded counts the dead-letter records that users have given up. A reset of the offsets does not reset it.
	Discarded  int64            `json:"discarded"`
	Partitions []PartitionAudit `json:"partitions"`
}

// Account says what became of records.
type Account struct {
	In           int64 `json:"in"`
	Filtered     int64 `json:"filtered"`
	Failed       int64 `json:"failed"`
	Acknowledged int64 `json:"acknowledged"`
	Missing      int64 `json:"missing"`
	Uncounted    int64 `json:"uncounted"`
}

// PartitionAudit is the account of a partition up to its stored offset.
type PartitionAudit struct {
	Partition json.RawMessage `json:"partition"`
	Offset    json.RawMessage `json:"offset"`
	Since     *string         `json:"since"`
	Account
}

func (a *Account) add(b Account) {
	a.In += b.In
	a.Filtered += b.Filtered
	a.Failed += b.Failed
	a.Acknowledged += b.Acknowledged
	a.Missing += b.Missing
	a.Uncounted += b.Uncounted
}

// audit answers GET /connectors/{connector}/audit.
func (a *watchAPI) audit(w http.ResponseWriter, r *request) {
	a.runner.within(w, r, func(ctx context.Context) error {
		name := r.vars["connector"]
		watcher, err := a.watch(ctx)
		if err != nil {
			return err
		}
		accounts, err := watcher.Audit(ctx, name)
		if err != nil {
			return err
		}
		out := Audit{Name: name, Partitions: []PartitionAudit{}}
		if out.Discarded, err = watcher.Discarded(ctx, name); err != nil {
			return err
		}
		for _, p := range accounts {
			one := PartitionAudit{Partition: encodeValue(p.Partition), Offset: encodeValue(p.Offset)}
			if of := p.Account; of != nil {
				one.Since = instant(time.UnixMilli(of.Since))
				one.Account = Account{In: of.In, Filtered: of.Filtered, Failed: of.Failed, Acknowledged: of.Acknowledged, Missing: of.Missing(), Uncounted: of.Uncounted}
				out.add(one.Account)
			}
			out.Partitions = append(out.Partitions, one)
		}
		writeJSON(w, http.StatusOK, out)
		return nil
	})
}
