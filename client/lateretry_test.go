package client

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testkit"
)

// refusalLatency is how long a distant server takes to refuse a write.
const refusalLatency = 40 * time.Millisecond

type refusingResources struct {
	gestav1.UnimplementedResourcesServer
	code string
}

func (r refusingResources) ApplyResources(context.Context, *gestav1.ApplyResourcesRequest) (*gestav1.ApplyResourcesResponse, error) {
	<-time.After(refusalLatency)
	return nil, failure(codes.Aborted, r.code, "refused", map[string]string{"actual": "2"})
}

// The timeouts vary, so that some backoffs end less than a round trip before the deadline.
func TestRefusedWritesKeepTheirOutcomeAtTheDeadline(t *testing.T) {
	streams := []Append{{Topic: "t", Key: "k", Events: []Event{{Type: "T"}}}}
	writes := map[string]struct {
		code Code
		call func(context.Context, *Client) error
	}{
		"Commit": {CodeBusy, func(ctx context.Context, c *Client) error {
			_, err := c.Commit(ctx, streams)
			return err
		}},
		"Start": {CodeBusy, func(ctx context.Context, c *Client) error {
			_, err := c.Start(ctx, streams).outcome()
			return err
		}},
		"Apply": {CodeBusy, func(ctx context.Context, c *Client) error {
			_, _, err := c.Apply(ctx, nil)
			return err
		}},
		"EnsureResources": {CodeConflict, func(ctx context.Context, c *Client) error {
			_, err := c.EnsureResources(ctx, "")
			return err
		}},
	}
	for name, write := range writes {
		t.Run(name, func(t *testing.T) {
			testkit.VirtualTime(t, func(t *testing.T) {
				resources := refusingResources{code: string(write.code)}
				f := newFakeWith(t, func(g *grpc.Server) { gestav1.RegisterResourcesServer(g, resources) })
				f.script = func(int, *gestav1.AppendCall) action {
					<-time.After(refusalLatency)
					return action{reject: string(write.code)}
				}
				c := newClient(t, Options{}, f)
				for limit := 800 * time.Millisecond; limit < 1300*time.Millisecond; limit += 10 * time.Millisecond {
					ctx, cancel := context.WithTimeout(t.Context(), limit)
					err := write.call(ctx, c)
					cancel()
					if CodeOf(err) != write.code {
						t.Errorf("within %v: %v, want %s", limit, err, write.code)
						<-time.After(refusalLatency) // the server is still refusing
					}
				}
			})
		})
	}
}
