package client

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// CheckEvents reports which events would make their entities unloadable if they were appended. It writes nothing, and is
// intended for tools such as gesta import.
//
// Errors: CodeForbidden unless the caller may read the kind's topic and append to it, and CodeUnsupported before
// release 0.7.
func (c *Client) CheckEvents(ctx context.Context, q *gestav1.CheckEventsRequest) (*gestav1.CheckEventsResponse, error) {
	return unary(ctx, c, queryCall, func(ctx context.Context, conn Conn) (*gestav1.CheckEventsResponse, error) {
		return gestav1.NewHandlersClient(conn).CheckEvents(ctx, q)
	})
}
