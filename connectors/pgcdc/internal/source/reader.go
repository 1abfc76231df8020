package source

import (
	"context"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/snapshot"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/position"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/rows"
	"github.com/troupeio/troupe/connectors/pgcdc/internal/server"
	"github.com/troupeio/troupe/internal/rowcheck"
)

var _ cdc.RowSource = (*Database)(nil)

// RowReader implements [cdc.RowSource].
func (d *Database) RowReader(r *cdc.Run, _ rowcheck.Environment) rowcheck.Reader {
	return snapshot.NewReader(r, &detached{r, d.server, newOrigin(d.settings, d.server.Database)})
}

// detached implements [snapshot.Detached].
type detached struct {
	run    *cdc.Run
	server *server.Server
	origin origin
}

func (d *detached) Connect(ctx context.Context) (snapshot.Conn, error) {
	return rows.ConnectDetached(ctx, d.run, d.server)
}

func (d *detached) Source(id cdc.TableID) data.Value {
	source, v := d.origin.fields(new(cdc.Arena), id, &position.Position{Micros: time.Now().UnixMicro()}, 0)
	v[cdc.SourceSnapshot], v[fieldXID] = data.OfString("true"), data.OfInt64(0)
	return source
}
