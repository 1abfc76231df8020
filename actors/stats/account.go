package stats

import (
	"encoding/json"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
)

// Account counts the outcomes of a partition's records up to its stored offset. It is stored with that offset, so it
// continues on whichever node runs the task next.
type Account struct {
	Since        int64 `json:"since"` // when it began, ms since the epoch
	In           int64 `json:"in"`    // records that the source has returned, or the sink has consumed
	Filtered     int64 `json:"filtered"`
	Failed       int64 `json:"failed"` // tolerated; the dead letter queue has them, if there is one
	Acknowledged int64 `json:"acknowledged"`
	// Uncounted are offsets, not part of In, that a sink has skipped: its target had them already.
	Uncounted int64 `json:"uncounted,omitempty"`
	// Passed is [FilterOf] the configuration with which the last record was acknowledged.
	Passed uint32 `json:"passed,omitempty"`
}

// filterSettings begin the names of the settings that decide which records a connector's transforms drop.
var filterSettings = []string{"transforms", "predicates", "key.converter", "value.converter", "header.converter",
	"topic"}

// FilterOf returns a checksum of the settings that decide which records a connector's transforms drop, or 0 if it has
// no transforms. config has unresolved references. The checksum is stored, so its computation must not change.
func FilterOf(config map[string]string) uint32 {
	if strings.TrimSpace(config["transforms"]) == "" {
		return 0
	}
	var sum uint32
	for _, key := range slices.Sorted(maps.Keys(config)) {
		if slices.ContainsFunc(filterSettings, func(prefix string) bool { return strings.HasPrefix(key, prefix) }) {
			sum = crc32.Update(sum, crc32.IEEETable, []byte(key+"\x00"+config[key]+"\x00"))
		}
	}
	return sum | 1
}

// Missing returns the number of records without an outcome. It is 0 unless Troupe has lost records.
func (a Account) Missing() int64 { return a.In - a.Filtered - a.Failed - a.Acknowledged }

// Add adds the counts of b.
func (a *Account) Add(b Account) {
	a.In += b.In
	a.Filtered += b.Filtered
	a.Failed += b.Failed
	a.Acknowledged += b.Acknowledged
	a.Uncounted += b.Uncounted
}

// Text returns the account in its stored form.
func (a Account) Text() []byte {
	b, _ := json.Marshal(a) // numbers can't fail
	return b
}

// ParseAccount parses the result of [Account.Text], and reports whether the text is an account.
func ParseAccount(text []byte) (a Account, ok bool) {
	if len(text) == 0 || json.Unmarshal(text, &a) != nil || a.Since <= 0 {
		return Account{}, false
	}
	return a, true
}
