package conformance

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

type plainStream struct{ grpc.ServerStream }

func (plainStream) Context() context.Context { return context.Background() }

// The script expects a request on b. The client waits, and then tries its servers in order while they refuse it.
func TestOnlyADelayedClientMaySkipAServer(t *testing.T) {
	for _, c := range []struct {
		delay   time.Duration
		servers []string
		passes  bool
	}{
		{0, []string{"b"}, true},
		{0, []string{"c", "b"}, false},
		{3 * time.Second, []string{"c", "a", "b"}, true},
		{3 * time.Second, []string{"c", "c"}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			r := &clientRun{ctx: ctx, cluster: &scriptedCluster{requests: make(chan *request, 1)}, open: []*Call{{}}}
			go func() {
				<-time.After(c.delay)
				for _, name := range c.servers {
					call := &serverCall{server: &scriptedServer{name: name}, name: "Head", stream: plainStream{}}
					call.actions = make(chan action)
					r.cluster.requests <- &request{serverCall: call, message: &gestav1.HeadRequest{}}
					select {
					case <-call.actions:
					case <-ctx.Done():
						return
					}
				}
			}()
			if err := r.expect(clientStep{words: []string{"b", "Head"}}); (err == nil) != c.passes {
				t.Errorf("requests on %v after %v: got %v, want success: %t", c.servers, c.delay, err, c.passes)
			}
		})
	}
}
