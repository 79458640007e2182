package client

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/test/testkit"
)

// fakeLookups serves lookups from a fake's log.
type fakeLookups struct {
	gestav1.UnimplementedLookupsServer
	*fake
	// edit, if set, changes each reply. An error ends the stream instead.
	edit           func(context.Context, *gestav1.LookupReply) error
	streams, calls atomic.Int32
	token          atomic.Value // of the newest stream
}

// collectedRead collects the responses of a read.
type collectedRead struct {
	grpc.ServerStream
	gestav1.ReadResult
}

func (c *collectedRead) Send(r *gestav1.ReadResponse) error {
	c.Responses = append(c.Responses, r)
	return nil
}

func (l *fakeLookups) LookupStream(s grpc.BidiStreamingServer[gestav1.LookupStreamRequest, gestav1.LookupStreamResponse]) error {
	l.streams.Add(1)
	l.token.Store(metadata.ValueFromIncomingContext(s.Context(), "authorization"))
	for {
		in, err := s.Recv()
		if err != nil {
			return err
		}
		out := &gestav1.LookupStreamResponse{}
		for _, call := range in.GetCalls() {
			l.calls.Add(1)
			read := &collectedRead{ServerStream: s}
			err := l.Read(call.GetRead(), read)
			reply := &gestav1.LookupReply{CallId: call.GetCallId(), Outcome: &gestav1.LookupReply_Read{Read: &read.ReadResult}}
			if err == nil && l.edit != nil {
				err = l.edit(s.Context(), reply)
			}
			if err != nil {
				return err
			}
			out.Replies = append(out.Replies, reply)
		}
		if err := s.Send(out); err != nil {
			return err
		}
	}
}

func newFakeLookups(t *testing.T, edit func(context.Context, *gestav1.LookupReply) error) *fakeLookups {
	l := &fakeLookups{edit: edit}
	l.fake = newFakeWith(t, func(s *grpc.Server) { gestav1.RegisterLookupsServer(s, l) })
	l.fill("orders", "a", 5)
	return l
}

// ordinaryReads returns the number of Read calls.
func (l *fakeLookups) ordinaryReads() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.reads) - int(l.calls.Load())
}

// readFive reads the stream of a fakeLookups, and checks its events unless the read fails.
func readFive(ctx context.Context, t *testing.T, c *Client) error {
	var got []uint64
	for e, err := range c.Read(ctx, StreamScope("orders", "a"), ReadOptions{}).All() {
		if err != nil {
			return err
		}
		got = append(got, e.Revision)
	}
	if !slices.Equal(got, []uint64{1, 2, 3, 4, 5}) {
		t.Errorf("read the revisions %v", got)
	}
	return nil
}

func mustReadFive(ctx context.Context, t *testing.T, c *Client) {
	if err := readFive(ctx, t, c); err != nil {
		t.Error(err)
	}
}

// firstRead makes a client's first call, which is never a lookup. gRPC can finish it before it reports the connection
// as ready, so firstRead waits for that too.
func firstRead(t *testing.T, c *Client) {
	mustReadFive(t.Context(), t, c)
	testkit.Eventually(t, "the client is connected", c.nodes.current().connected)
}

func TestShortReadsShareOneStream(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		l := newFakeLookups(t, nil)
		c := newClient(t, Options{}, l.fake)
		firstRead(t, c)
		var wg sync.WaitGroup
		for range 20 {
			wg.Go(func() { mustReadFive(t.Context(), t, c) })
		}
		wg.Wait()
		mustReadFive(WithTraceparent(t.Context(), "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"), t, c)
		mustReadFive(metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer ann"), t, c)
		if l.streams.Load() != 1 || l.calls.Load() != 20 || l.ordinaryReads() != 3 {
			t.Errorf("%d lookups on %d streams, and %d reads", l.calls.Load(), l.streams.Load(), l.ordinaryReads())
		}
	})
}

func TestReadAfterALongOneIsNotALookup(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		l := newFakeLookups(t, nil)
		l.fill("orders", "long", longReadBytes/32)
		c := newClient(t, Options{}, l.fake)
		firstRead(t, c)
		var lookups []int32
		for _, key := range []string{"long", "long", "a", "a"} {
			for _, err := range c.Read(t.Context(), StreamScope("orders", key), ReadOptions{}).All() {
				if err != nil {
					t.Fatal(err)
				}
			}
			lookups = append(lookups, l.calls.Load())
		}
		if !slices.Equal(lookups, []int32{1, 1, 1, 2}) {
			t.Errorf("the number of lookups after each read was %v", lookups)
		}
	})
}

func TestLookupsFallBackToRead(t *testing.T) {
	failWith := func(code Code) func(context.Context, *gestav1.LookupReply) error {
		return func(_ context.Context, r *gestav1.LookupReply) error {
			r.Outcome = &gestav1.LookupReply_Error{Error: &gestav1.Error{Code: string(code)}}
			return nil
		}
	}
	endWith := func(code codes.Code) func(context.Context, *gestav1.LookupReply) error {
		return func(context.Context, *gestav1.LookupReply) error { return status.Error(code, "ended") }
	}
	for name, tc := range map[string]struct {
		edit           func(context.Context, *gestav1.LookupReply) error
		want           Code
		lookups, reads int // for the two reads after the first
	}{
		"partial result": {func(_ context.Context, r *gestav1.LookupReply) error {
			r.Incomplete, r.GetRead().Responses = true, r.GetRead().GetResponses()[:1]
			return nil
		}, "", 2, 2},
		"no result": {func(_ context.Context, r *gestav1.LookupReply) error {
			r.Incomplete, r.Outcome = true, nil
			return nil
		}, "", 2, 2},
		"no leader":     {failWith(CodeNoLeader), "", 2, 2},
		"expired token": {failWith(CodeUnauthenticated), "", 2, 2},
		"final error":   {failWith(CodeTrimmed), CodeTrimmed, 2, 0},
		"broken stream": {endWith(codes.Unavailable), "", 2, 2},
		"older server":  {endWith(codes.Unimplemented), "", 1, 2},
	} {
		t.Run(name, func(t *testing.T) {
			testkit.VirtualTime(t, func(t *testing.T) {
				l := newFakeLookups(t, tc.edit)
				c := newClient(t, Options{}, l.fake)
				firstRead(t, c)
				for range 2 {
					if err := readFive(t.Context(), t, c); CodeOf(err) != tc.want {
						t.Errorf("got %v, want %q", err, tc.want)
					}
				}
				if lookups, reads := int(l.calls.Load()), l.ordinaryReads()-1; lookups != tc.lookups || reads != tc.reads {
					t.Errorf("%d lookups and %d reads, want %d and %d", lookups, reads, tc.lookups, tc.reads)
				}
			})
		})
	}
}

func TestLookupLeavesASilentNode(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		silent := newFakeLookups(t, func(ctx context.Context, _ *gestav1.LookupReply) error {
			<-ctx.Done()
			return ctx.Err()
		})
		other := newFakeLookups(t, nil)
		c := newClient(t, Options{}, silent.fake, other.fake)
		firstRead(t, c)
		mustReadFive(t.Context(), t, c)
		if silent.calls.Load() != 1 || other.ordinaryReads() != 1 {
			t.Errorf("%d lookups on the silent node, and %d reads on the other", silent.calls.Load(), other.ordinaryReads())
		}
	})
}

func TestLookupsUseTheCurrentToken(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		l := newFakeLookups(t, nil)
		var token atomic.Value
		token.Store("first")
		c := newClient(t, Options{TokenSource: func(context.Context) (string, error) { return token.Load().(string), nil }}, l.fake)
		firstRead(t, c)
		mustReadFive(t.Context(), t, c)
		token.Store("second")
		c.tokens.refresh(t.Context())
		mustReadFive(t.Context(), t, c)
		if got, _ := l.token.Load().([]string); !slices.Equal(got, []string{"Bearer second"}) || l.calls.Load() != 2 {
			t.Errorf("%d lookups, the last with %q", l.calls.Load(), got)
		}
	})
}

// silentQueries never answers a query or a lookup.
type silentQueries struct {
	gestav1.UnimplementedLookupsServer
	gestav1.UnimplementedQueriesServer
}

func (silentQueries) LookupStream(s grpc.BidiStreamingServer[gestav1.LookupStreamRequest, gestav1.LookupStreamResponse]) error {
	<-s.Context().Done()
	return s.Context().Err()
}

func (silentQueries) Query(_ *gestav1.QueryRequest, s grpc.ServerStreamingServer[gestav1.QueryResponse]) error {
	<-s.Context().Done()
	return s.Context().Err()
}

func TestTimeoutOfAQueryIncludesItsLookup(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		f := newFakeWith(t, func(s *grpc.Server) {
			gestav1.RegisterLookupsServer(s, silentQueries{})
			gestav1.RegisterQueriesServer(s, silentQueries{})
		})
		f.fill("orders", "a", 5)
		c := newClient(t, Options{}, f)
		firstRead(t, c)
		c.shortQueries.set("select", true)
		began := time.Now()
		_, err := c.Query(t.Context(), Query{SQL: "select"})
		if took := time.Since(began); CodeOf(err) != CodeUnavailable || took > DefaultTimeout+time.Second {
			t.Errorf("got %v after %v", err, took)
		}
	})
}
