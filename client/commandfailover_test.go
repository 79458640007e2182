package client

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testkit"
)

// slowEntities rejects the command Refuse after a delay. Other commands fail at once with failure, if it is set.
type slowEntities struct {
	gestav1.UnimplementedEntitiesServer
	delay    time.Duration
	failure  *gestav1.Error
	received atomic.Int32
}

func (e *slowEntities) ExecuteStream(s gestav1.Entities_ExecuteStreamServer) error {
	var sending sync.Mutex
	answer := func(call *gestav1.ExecuteCall) {
		reply := new(fakeEntities).reply(call)
		if call.GetRequest().GetCommand() == "Refuse" {
			_ = sleep(s.Context(), e.delay)
		} else if e.failure != nil {
			reply.Outcome = &gestav1.ExecuteReply_Error{Error: e.failure}
		}
		sending.Lock()
		defer sending.Unlock()
		_ = s.Send(&gestav1.ExecuteStreamResponse{Replies: []*gestav1.ExecuteReply{reply}})
	}
	var answers sync.WaitGroup
	defer answers.Wait()
	for {
		in, err := s.Recv()
		if err != nil {
			return err
		}
		for _, call := range in.GetCalls() {
			e.received.Add(1)
			answers.Go(func() { answer(call) })
		}
	}
}

// start serves e on a node that reports leader as the leader of its shard.
func (e *slowEntities) start(t *testing.T, leader string) *fake {
	return newFakeWith(t, func(s *grpc.Server) {
		gestav1.RegisterClusterServer(s, fakeCluster{leader: leader})
		gestav1.RegisterEntitiesServer(s, e)
	})
}

// A command that moves to another node leaves the others on their stream.
func TestCommandFailsOverAlone(t *testing.T) {
	for _, failure := range []*gestav1.Error{
		{Code: "no_leader"},
		{Code: "unavailable", Details: map[string]string{"reason": "draining"}},
	} {
		t.Run(failure.GetCode(), func(t *testing.T) {
			testkit.VirtualTime(t, func(t *testing.T) {
				first := &slowEntities{delay: 3 * time.Second, failure: failure}
				c := newClient(t, Options{}, first.start(t, "n2"), new(slowEntities).start(t, "n2"))
				slow := make(chan error, 1)
				go func() {
					_, err := c.Execute(t.Context(), Command{Kind: "slow", Name: "Refuse"})
					slow <- err
				}()
				testkit.Eventually(t, "the slow command is sent", func() bool { return first.received.Load() == 1 })
				if _, err := c.Execute(t.Context(), Command{Kind: "other"}); err != nil {
					t.Errorf("the command that moved: %v", err)
				}
				if err := <-slow; CodeOf(err) != CodeRejected {
					t.Errorf("the slow command: %v, want its rejection", err)
				}
			})
		})
	}
}

// A slow command is resent only if its node has lost contact with the cluster.
func TestSlowHandlerCausesNoFailover(t *testing.T) {
	for leader, want := range map[string]Code{"n2": CodeRejected, "n1": CodeUnknownOutcome, "": CodeUnknownOutcome} {
		t.Run("leader="+leader, func(t *testing.T) {
			testkit.VirtualTime(t, func(t *testing.T) {
				first := &slowEntities{delay: 4 * executeRPC.silence}
				c := newClient(t, Options{Timeout: time.Minute}, first.start(t, leader), new(slowEntities).start(t, "n2"))
				if _, err := c.Execute(t.Context(), Command{Kind: "slow", Name: "Refuse"}); CodeOf(err) != want {
					t.Errorf("got %v, want %s", err, want)
				}
			})
		})
	}
}
