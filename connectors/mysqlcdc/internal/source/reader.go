package source

import (
	"context"
	"time"

	"github.com/troupeio/troupe/codec/data"
	"github.com/troupeio/troupe/connectors/internal/cdc"
	"github.com/troupeio/troupe/connectors/internal/cdc/snapshot"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/origin"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/position"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/rows"
	"github.com/troupeio/troupe/connectors/mysqlcdc/internal/server"
	"github.com/troupeio/troupe/internal/rowcheck"
)

var _ cdc.RowSource = (*Database)(nil)

// RowReader implements [cdc.RowSource].
func (d *Database) RowReader(r *cdc.Run, env rowcheck.Environment) rowcheck.Reader {
	return snapshot.NewReader(r, &detached{r, d.server, origin.New(d.settings), env.Kafka})
}

// detached implements [snapshot.Detached].
type detached struct {
	run    *cdc.Run
	server server.Config
	origin *origin.Builder
	kafka  map[string]string
}

func (d *detached) Connect(ctx context.Context) (snapshot.Conn, error) {
	srv, err := server.Open(ctx, d.server)
	if err != nil {
		return nil, err
	}
	conn, err := rows.ConnectDetached(ctx, d.run, srv, d.kafka)
	if err != nil {
		srv.Close()
		return nil, err
	}
	return owningConn{conn, srv}, nil
}

func (d *detached) Source(id cdc.TableID) data.Value {
	return d.origin.Snapshot(id.Schema, id.Name, true, "true", position.Position{}, time.Now().UnixMicro())
}

// owningConn is a connection that also closes its server's pool.
type owningConn struct {
	snapshot.Conn
	server *server.Server
}

func (c owningConn) Close() {
	c.Conn.Close()
	c.server.Close()
}
