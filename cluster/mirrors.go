package cluster

import (
	"context"

	"github.com/troupeio/troupe/internal/mirroring"
)

// Mirrors reports and cuts over MirrorMaker's flows. A flow is named by its source connector.
type Mirrors interface {
	Status(ctx context.Context, connector string) (*mirroring.Status, error)
	Cutover(ctx context.Context, connector string, r mirroring.CutoverRequest) (*mirroring.Cutover, error)
}
