package manage

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/troupeio/troupe/cluster"
	"github.com/troupeio/troupe/internal/redact"
	"github.com/troupeio/troupe/restapi"
)

// backupFormat is the version of the file that export writes.
const backupFormat = 1

// backup is the file of export and import. Its JSON form is a stored format.
type backup struct {
	Format     int              `json:"troupe_export"`
	At         time.Time        `json:"exported_at"`
	KafkaID    string           `json:"kafka_cluster_id"`
	Connectors []savedConnector `json:"connectors"`
}

// savedConnector is one connector of a [backup].
type savedConnector struct {
	Name    string            `json:"name"`
	Type    string            `json:"type"`
	State   string            `json:"state"` // RUNNING, PAUSED or STOPPED
	Config  map[string]string `json:"config"`
	Offsets []restapi.Offset  `json:"offsets"` // never nil: a connector without the member would start from scratch
	// Findings is nil if the connector has none. Earlier releases ignore the member.
	Findings *cluster.Findings `json:"findings,omitempty"`
}

// parseBackup checks the whole file, so that import changes nothing for a damaged one.
func parseBackup(text []byte) (*backup, error) {
	var b backup
	decoder := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(text, []byte("\ufeff"))))
	if err := decoder.Decode(&b); err != nil {
		return nil, fmt.Errorf("it is not a complete file of troupe export: %w", err)
	}
	switch _, err := decoder.Token(); {
	case !errors.Is(err, io.EOF):
		return nil, errors.New("more text follows the end of the export")
	case b.Format == 0:
		return nil, errors.New("it is not a file of troupe export; troupe apply reads connector files")
	case b.Format != backupFormat:
		return nil, fmt.Errorf("it has the format %d, and this version reads only format %d", b.Format, backupFormat)
	}
	seen := make(map[string]bool)
	for i, k := range b.Connectors {
		if err := k.check(); err != nil {
			return nil, fmt.Errorf("connector %d (%s): %w", i+1, k.Name, err)
		}
		if seen[k.Name] {
			return nil, fmt.Errorf("connector %s appears twice", k.Name)
		}
		seen[k.Name] = true
	}
	return &b, nil
}

func (k *savedConnector) check() error {
	switch {
	case k.Name == "":
		return errors.New("name is missing")
	case len(k.Config) == 0:
		return errors.New("config is missing")
	case k.Offsets == nil:
		return errors.New("offsets is missing; [] stands for none")
	case !slices.Contains([]string{running, paused, stopped}, k.State):
		return fmt.Errorf("state is %q instead of RUNNING, PAUSED or STOPPED", k.State)
	case k.Config["name"] != "" && k.Config["name"] != k.Name:
		return fmt.Errorf("config has the name %q", k.Config["name"])
	}
	for i, o := range k.Offsets {
		if o.Partition == nil || members(o.Offset) == nil {
			return fmt.Errorf("offset %d needs a partition and an offset, both JSON objects", i+1)
		}
	}
	return checkUnmasked(k.Config)
}

// checkUnmasked fails for a configuration whose secrets the worker has masked.
func checkUnmasked(config map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(config)) {
		if redact.IsMasked(key + config[key]) {
			return fmt.Errorf("the value of %s is masked; reading it needs the editor role", key)
		}
	}
	return nil
}

// offsetSet maps partitions to offsets. Equal JSON objects have equal texts, and numbers keep their digits.
type offsetSet map[string]string

func offsetSetOf(list []restapi.Offset) offsetSet {
	canonical := func(raw json.RawMessage) string {
		text, _ := json.Marshal(members(raw)) // it was decoded from JSON
		return string(text)
	}
	out := make(offsetSet, len(list))
	for _, o := range list {
		if members(o.Offset) != nil {
			out[canonical(o.Partition)] = canonical(o.Offset)
		}
	}
	return out
}

// within reports whether other has the same offset for each partition of s.
func (s offsetSet) within(other offsetSet) bool {
	for partition, offset := range s {
		if other[partition] != offset {
			return false
		}
	}
	return true
}

// replacing returns the body of the PATCH that turns the offsets old into s.
func (s offsetSet) replacing(old offsetSet) (body restapi.Offsets) {
	all := make(offsetSet)
	for partition := range old {
		all[partition] = "null"
	}
	maps.Copy(all, s)
	for _, partition := range slices.Sorted(maps.Keys(all)) {
		body.Offsets = append(body.Offsets,
			restapi.Offset{Partition: []byte(partition), Offset: []byte(all[partition])})
	}
	return body
}
