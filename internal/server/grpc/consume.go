package grpc

import (
	"context"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Consumer is the stream of one member of a consumer group.
type Consumer struct {
	grpc.BidiStreamingServer[gestav1.ConsumeRequest, gestav1.ConsumeResponse]
	door  *Door
	grant *authz.Grant    // Consume permission; nil until the first request names the subscription
	while context.Context // canceled when the node drains or the grant is revoked
	end   context.CancelFunc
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
	return q, c.allow(q.GetName())
}

// authorize obtains the Consume grant for the named subscription.
func (c *Consumer) allow(name string) (err error) {
	if c.grant, err = c.door.gate.Grant(c.door.Caller(c.Context()), authz.Consume, []byte(name)); err != nil {
		return err
	}
	c.while, c.end = c.grant.While(c.door.Draining())
	return nil
}

// Draining returns a channel that is closed when the node starts to shut down or the consumer loses permission. Call it
// only after the first request.
func (c *Consumer) Draining() <-chan struct{} { return c.while.Done() }

// close releases the grant. If the server stopped the consumer, close returns the reason.
func (c *Consumer) close() error {
	if c.grant == nil {
		return nil
	}
	defer c.grant.Release()
	defer c.end()
	if err := c.grant.Err(); err != nil {
		return err
	}
	if c.while.Err() != nil {
		return gateway.ErrDraining()
	}
	return nil
}

// consume serves Consume, the only streaming method of the admin API.
func (d *Door) consume(_ any, stream grpc.ServerStream) error {
	if d.consumers == nil {
		return errs.New(errs.Unsupported, "subscriptions are not available on this node")
	}
	d.streams.Add(1)
	defer d.streams.Add(-1)
	c := &Consumer{BidiStreamingServer: &grpc.GenericServerStream[gestav1.ConsumeRequest, gestav1.ConsumeResponse]{ServerStream: stream}, door: d}
	err := d.consumers(c)
	if stopped := c.close(); stopped != nil {
		return stopped
	}
	return err
}

// streamsOf returns the streaming methods of an admin service.
func (d *Door) streamsOf(service string) []grpc.StreamDesc {
	if service != gestav1.Subscriptions_ServiceDesc.ServiceName {
		return nil
	}
	return []grpc.StreamDesc{{StreamName: "Consume", ClientStreams: true, ServerStreams: true, Handler: d.consume}}
}
