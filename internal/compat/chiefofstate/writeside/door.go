package writeside

import (
	"context"

	_ "google.golang.org/grpc/encoding/gzip" // clients may compress what they send

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// Door serves clients by gRPC. More services may be registered on it before it serves.
type Door struct {
	*rpc.Server
	side   *WriteSide
	limits *limits.Limits
}

// GRPC returns a door that does not serve yet.
func (w *WriteSide) GRPC(o rpc.Options) *Door {
	o.Status, o.Foreign = statusOf, true
	d := &Door{Server: rpc.New(o), side: w, limits: o.Limits}
	cospb.RegisterChiefOfStateServiceServer(d, &service{door: d})
	return d
}

// Open lets calls through, and has the write handler decide.
func (d *Door) Open(g *gateway.Gateway) {
	d.side.open(g)
	d.Server.Open(g)
}

// Close lets what is under way finish.
func (d *Door) Close(ctx context.Context) error {
	err := d.Server.Close(ctx)
	if d.Gate() != nil {
		d.side.close()
	}
	return err
}
