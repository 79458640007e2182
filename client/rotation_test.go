package client

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testkit"
)

// newProxiedFake returns a fake that adds a header to its streams, and counts them.
func newProxiedFake(t *testing.T, name, value string, extra func(*grpc.Server)) (*fake, *atomic.Int32) {
	f := &fake{heads: map[string]uint64{}, ids: map[string]uint64{}, appended: make(chan struct{}), extra: extra}
	streams := &atomic.Int32{}
	intercept := func(server any, s grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		streams.Add(1)
		if err := s.SendHeader(metadata.Pairs(name, value, "gesta-calls", "independent")); err != nil {
			return err
		}
		return handle(server, s)
	}
	f.serve(t, testkit.Listen(t, ""), grpc.StreamInterceptor(intercept))
	return f, streams
}

// Streams are replaced only behind a proxy that may limit them, and started appends keep their order.
func TestRotation(t *testing.T) {
	for header, want := range map[[2]string]int32{
		{"gesta-stream", "accepted"}: 1,
		{"server", "istio-envoy"}:    1,
		{"server", "nginx"}:          5, // four for the bytes, and one after the pause
		{"date", "today"}:            5,
	} {
		t.Run(header[1], func(t *testing.T) {
			testkit.VirtualTime(t, func(t *testing.T) {
				f, streams := newProxiedFake(t, header[0], header[1], nil)
				c := newClient(t, Options{}, f)
				var ids []string
				var last *Pending
				for i := range 31 {
					if i == 30 {
						<-time.After(maxProxiedIdle + time.Second)
					}
					ids = append(ids, fmt.Sprint(i))
					events := []Event{{ID: ids[i], Type: "T", Data: make([]byte, 100_000)}}
					last = c.Start(t.Context(), []Append{{Topic: "t", Key: "k", Events: events}})
				}
				if _, err := last.Wait(t.Context()); err != nil {
					t.Fatal(err)
				}
				if got := f.receivedIDs(); !slices.Equal(got, ids) || streams.Load() != want {
					t.Errorf("%d streams carried %v, want %d streams", streams.Load(), got, want)
				}
			})
		})
	}
}

// stallingEntities answers a command for the kind "stalled" only when it is canceled.
type stallingEntities struct {
	gestav1.UnimplementedEntitiesServer
	open atomic.Int32
}

func (e *stallingEntities) ExecuteStream(s gestav1.Entities_ExecuteStreamServer) error {
	e.open.Add(1)
	defer e.open.Add(-1)
	for {
		in, err := s.Recv()
		if err != nil {
			return err
		}
		out := &gestav1.ExecuteStreamResponse{}
		for _, call := range in.GetCalls() {
			if call.GetRequest().GetKind() != "stalled" {
				out.Replies = append(out.Replies, new(fakeEntities).reply(call))
			}
		}
		if err := s.Send(out); err != nil {
			return err
		}
	}
}

// A stalled command does not delay the replacement of its stream, and can still be canceled afterwards.
func TestRetiredSessionFinishesItsCalls(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		server := &stallingEntities{}
		f, _ := newProxiedFake(t, "server", "nginx", func(g *grpc.Server) { gestav1.RegisterEntitiesServer(g, server) })
		c := newClient(t, Options{}, f)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		stalled := make(chan error, 1)
		go func() {
			_, err := c.Execute(ctx, Command{Kind: "stalled"})
			stalled <- err
		}()
		testkit.Eventually(t, "the command is sent", func() bool { return server.open.Load() == 1 })
		for range 30 {
			if _, err := c.Execute(ctx, Command{Kind: "healthy", Payload: Payload{Data: make([]byte, 100_000)}}); err != nil {
				t.Fatal(err)
			}
		}
		testkit.Eventually(t, "only the first and the last stream are open", func() bool { return server.open.Load() == 2 })
		cancel()
		if err := <-stalled; CodeOf(err) != CodeUnknownOutcome {
			t.Errorf("the canceled command: %v", err)
		}
		testkit.Eventually(t, "the first stream is closed", func() bool { return server.open.Load() == 1 })
		if n := len(c.executes.kinds); n != 0 {
			t.Errorf("%d windows are left over", n)
		}
	})
}
