package client

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// CheckBuild checks the declaration of a build that is not attached. Like [Client.LoadTask], it is for tools that speak
// the handler protocol, such as gesta entities rehearse.
func (c *Client) CheckBuild(ctx context.Context, q *gestav1.CheckBuildRequest) (*gestav1.CheckBuildResponse, error) {
	return unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.CheckBuildResponse, error) {
		return gestav1.NewHandlersClient(conn).CheckBuild(ctx, q)
	})
}

// CheckStart reports what the server would refuse or skip if a build were started. It writes nothing.
func (c *Client) CheckStart(ctx context.Context, q *gestav1.CheckStartRequest) (*gestav1.CheckStartResponse, error) {
	return unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.CheckStartResponse, error) {
		return gestav1.NewBuildsClient(conn).CheckStart(ctx, q)
	})
}

// LoadTask returns one part of the task from which a build would compute an entity's state.
func (c *Client) LoadTask(ctx context.Context, q *gestav1.LoadRequest) (*gestav1.LoadResponse, error) {
	return unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.LoadResponse, error) {
		return gestav1.NewHandlersClient(conn).Load(ctx, q)
	})
}
