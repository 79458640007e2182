package writeside

import (
	"context"

	_ "google.golang.org/grpc/encoding/gzip" // accept compressed requests

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// maxSubscriptions limits the streaming calls per connection. An application may subscribe to each of its entities.
const maxSubscriptions = 16384

// Server serves the gRPC API. Other services may be registered on it before Serve is called.
type Server struct {
	*rpc.Server
	writeSide *WriteSide
	limits    *limits.Limits
}

// GRPC returns a gRPC server that has not been started.
func (w *WriteSide) GRPC(o rpc.Options) *Server {
	o.Status, o.IgnoreForeignAuth = statusOf, true
	o.MaxStreams, o.Window = maxSubscriptions, 64*limits.KiB
	d := &Server{Server: rpc.New(o), writeSide: w, limits: o.Limits}
	cospb.RegisterChiefOfStateServiceServer(d, &service{server: d})
	return d
}

// Open attaches the write handler and starts accepting calls.
func (d *Server) Open(g *gateway.Gateway) {
	d.writeSide.open(g)
	d.Server.Open(g)
}

// Close waits for in-flight calls and stops the server.
func (d *Server) Close(ctx context.Context) error {
	err := d.Server.Close(ctx)
	if d.Gateway() != nil {
		d.writeSide.close()
	}
	return err
}
