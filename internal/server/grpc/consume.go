package grpc

import (
	"context"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Consumer is the stream of one member of a consumer group.
type Consumer struct {
	grpc.BidiStreamingServer[gestav1.ConsumeRequest, gestav1.ConsumeResponse]
	server   *Server
	grant    *authz.Grant    // Consume permission; nil until the first request names the subscription
	grantCtx context.Context // canceled when the node drains or the grant is revoked
	cancel   context.CancelFunc
}

// Recv returns the next request.
func (c *Consumer) Recv() (*gestav1.ConsumeRequest, error) {
	q, err := c.BidiStreamingServer.Recv()
	if err != nil {
		return nil, err
	}
	if err := checkFields(q); err != nil || c.grant != nil {
		return q, err
	}
	return q, c.authorize(q.GetName())
}

// authorize obtains the Consume grant for the named subscription.
func (c *Consumer) authorize(name string) (err error) {
	if c.grant, err = c.server.gw.Grant(c.server.Caller(c.Context()), authz.Consume, []byte(name)); err != nil {
		return err
	}
	c.grantCtx, c.cancel = c.grant.WithContext(c.server.Draining())
	return nil
}

// Draining returns a channel that is closed when the node starts to shut down or the consumer loses permission. Call it
// only after the first request.
func (c *Consumer) Draining() <-chan struct{} { return c.grantCtx.Done() }

// close releases the grant. If the server stopped the consumer, close returns the reason.
func (c *Consumer) close() error {
	if c.grant == nil {
		return nil
	}
	defer c.grant.Release()
	defer c.cancel()
	if err := c.grant.Err(); err != nil {
		return err
	}
	if c.grantCtx.Err() != nil {
		return gateway.ErrDraining()
	}
	return nil
}

// consume serves Subscriptions.Consume.
func (srv *Server) consume(_ any, stream grpc.ServerStream) error {
	if srv.consumers == nil {
		return errs.New(errs.Unsupported, "subscriptions are not available on this node")
	}
	srv.streams.Add(1)
	defer srv.streams.Add(-1)
	c := &Consumer{BidiStreamingServer: &grpc.GenericServerStream[gestav1.ConsumeRequest, gestav1.ConsumeResponse]{ServerStream: stream}, server: srv}
	err := srv.consumers(c)
	if stopped := c.close(); stopped != nil {
		return stopped
	}
	return err
}
