package sink

import (
	"github.com/troupeio/troupe/codec/configdef"
	"github.com/troupeio/troupe/connectors/internal/keydef"
	"github.com/troupeio/troupe/connectors/internal/objects/joda"
)

// Zone accepts null, the empty string and time zones.
func Zone() configdef.Validator {
	return keydef.Text("an IANA id or an offset", func(id string) error {
		_, err := joda.LoadZone(id)
		return err
	})
}
