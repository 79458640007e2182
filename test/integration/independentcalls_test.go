package integration

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

// paddedDeposit returns a command for a blockingKind, followed by whitespace.
func paddedDeposit(kind, key string, n, padding int) client.Command {
	data := fmt.Appendf(nil, `{"N":%d}%s`, n, strings.Repeat(" ", padding))
	return client.Command{Kind: kind, Key: key, Name: "Deposit", Payload: client.Payload{Data: data}}
}

// A command or transaction that is canceled while it waits for a handler is dropped, wherever the handler then attaches.
func TestCanceledCallsAreDropped(t *testing.T) {
	for _, handlerNode := range []string{"n1", "n2"} {
		t.Run(handlerNode, func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				c := newTestCluster(t, "n1", "n2", "n3")
				c.Start()
				db := c.Node("n1").PinnedClient()
				ctx := testcluster.Context(t)
				abandoned, cancel := context.WithCancel(ctx)
				var calls sync.WaitGroup
				for key, ctx := range map[string]context.Context{"canceled": abandoned, "awaited": ctx} {
					command := paddedDeposit("vault", key, 1, 0)
					// The revisions show the outcomes.
					calls.Go(func() { _, _ = db.Execute(ctx, command) })
					calls.Go(func() { _, _ = db.Transact(ctx, client.Transaction{Commands: []client.Command{command}}) })
				}
				<-time.After(time.Second)
				cancel()
				<-time.After(10 * time.Millisecond)
				attachService(t, c.Node(handlerNode), client.Service{Name: "vaults", Kinds: []client.Kind{blockingKind(nil)}})
				calls.Wait()
				c.Settle()
				for key, want := range map[string]uint64{"canceled": 0, "awaited": 2} {
					if head, err := db.Head(ctx, "vault", key); err != nil || head.Revision != want {
						t.Errorf("%s has revision %d (%v), want %d", key, head.Revision, err, want)
					}
				}
			})
		})
	}
}

// Of two canceled transactions, the one that a handler is deciding commits, and the one behind it does not.
func TestCanceledTransactionInProgressCommits(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		hung := make(chan struct{})
		attachService(t, n, client.Service{Name: "vaults", Kinds: []client.Kind{blockingKind(hung)}})
		db := n.Client()
		ctx, cancel := context.WithCancel(t.Context())
		var calls sync.WaitGroup
		for range 2 {
			slow := client.Transaction{Commands: []client.Command{paddedDeposit("vault", "a", 0, 0)}}
			calls.Go(func() { _, _ = db.Transact(ctx, slow) }) // the revision shows the outcomes
		}
		<-time.After(time.Second)
		cancel()
		calls.Wait()
		<-time.After(10 * time.Millisecond)
		close(hung)
		<-time.After(time.Second)
		if head, err := db.Head(t.Context(), "vault", "a"); err != nil || head.Revision != 1 {
			t.Errorf("the revision is %d (%v), want 1", head.Revision, err)
		}
	})
}

// Five kinds without a handler would together fill the connection's budget, or the room for states.
func TestStalledKindsDoNotDelayOthers(t *testing.T) {
	for name, padding := range map[string]int{"large commands": 60_000, "states": 0} {
		t.Run(name, func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				n := testcluster.StartNode(t)
				attachService(t, n, client.Service{Name: "vaults", Kinds: []client.Kind{blockingKind(nil)}})
				db := n.Client()
				var calls sync.WaitGroup
				defer calls.Wait()
				ctx, cancel := context.WithCancel(testcluster.Context(t))
				defer cancel()
				execute := func(kind string, key int) error {
					command := paddedDeposit(kind, fmt.Sprint(key), 1, padding)
					command.ReturnState = padding == 0
					_, err := db.Execute(ctx, command)
					return err
				}
				if err := execute("vault", 0); err != nil {
					t.Fatal(err)
				}
				for i := range 400 {
					calls.Go(func() { _ = execute(fmt.Sprint("stalled", i%5), i) }) // canceled
				}
				<-time.After(50 * time.Millisecond)
				defer time.AfterFunc(time.Second, cancel).Stop() // the stalled commands wait for 5 seconds
				if err := execute("vault", 0); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// A cancellation has no reply of its own, and applies only to an earlier call on a stream with independent calls.
func TestCancellationsInFrames(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		attachService(t, n, client.Service{Name: "vaults", Kinds: []client.Kind{blockingKind(nil)}})
		request := func(kind string) *gestav1.ExecuteRequest {
			return &gestav1.ExecuteRequest{Kind: kind, Key: "k", Command: "Deposit", Payload: &gestav1.Payload{Data: []byte(`{"N":1}`)}}
		}
		frame := &gestav1.ExecuteStreamRequest{Calls: []*gestav1.ExecuteCall{
			{CallId: 0, Cancel: true},
			{CallId: 0, Request: request("vault")},
			{CallId: 1, Request: request("unserved")},
			{CallId: 1, Cancel: true},
			{CallId: 2, Request: request("vault"), Cancel: true},
		}}
		for header, want := range map[string]string{
			"independent": `[[""] ["unavailable"] ["unsupported"]]`,
			"":            `[["unsupported" ""] ["unsupported"] ["unsupported"]]`,
		} {
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second) // less than a command waits for a handler
			ctx = metadata.AppendToOutgoingContext(ctx, "gesta-calls", header)
			stream, err := gestav1.NewEntitiesClient(connect(t, n)).ExecuteStream(ctx)
			if err == nil {
				err = stream.Send(frame)
			}
			var codes [3][]string
			for err == nil {
				var replies *gestav1.ExecuteStreamResponse
				replies, err = stream.Recv()
				for _, r := range replies.GetReplies() {
					codes[r.GetCallId()] = append(codes[r.GetCallId()], r.GetError().GetCode())
				}
			}
			cancel()
			if got := fmt.Sprintf("%q", codes); got != want {
				t.Errorf("header %q: got %s (%v), want %s", header, got, err, want)
			}
		}
	})
}
