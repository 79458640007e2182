package grpc

import (
	"bytes"
	"context"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

// remoteNode is a fake node that runs all entities. It responds with a state when the test allows it.
type remoteNode struct {
	state    []byte
	received chan string // names of the commands, in arrival order
	release  chan struct{}
	tasks    sync.WaitGroup
}

func (*remoteNode) EntityOwner(string, string) (bool, uint64)                    { return false, 2 }
func (*remoteNode) Service(string) (string, uint64)                              { return "", 0 }
func (*remoteNode) AllowsRecreate(string) bool                                   { return false }
func (*remoteNode) Call(context.Context, uint64, string, []byte) ([]byte, error) { return nil, nil }

func (e *remoteNode) Execute(_ uint64, body []byte, _ time.Time, done func([]byte, error)) {
	q := new(gestav1.ExecuteRequest)
	if err := proto.Unmarshal(body, q); err != nil {
		panic(err)
	}
	r := &gestav1.ExecuteResponse{Revision: 1}
	if q.GetReturnState() {
		r.State = &gestav1.EntityState{Data: e.state}
	}
	e.received <- q.GetCommand()
	e.tasks.Go(func() {
		<-e.release
		done(proto.Marshal(&gestav1.ExecuteReply{Outcome: &gestav1.ExecuteReply_Response{Response: r}}))
	})
}

// openEntities returns a server whose commands are executed by e.
func openEntities(t *testing.T, l *limits.Limits, e *remoteNode) *fixture {
	t.Helper()
	f := &fixture{shard: gatewaytest.NewShard(), topics: gatewaytest.NewTopics(), limits: l, served: make(chan error, 1)}
	f.gw = gateway.New(gateway.Options{Log: gatewaytest.Log(f.topics, f.shard), Topics: f.topics, Cursors: gatewaytest.NewCursors(), Limits: l,
		Entities: &gateway.EntityOptions{Placement: e, Nodes: e}})
	t.Cleanup(func() {
		f.gw.CloseEntities()
		e.tasks.Wait()
	})
	f.serve(t, Options{})
	return f
}

func commands(name string, n int, state bool) *gestav1.ExecuteStreamRequest {
	q := &gestav1.ExecuteStreamRequest{}
	for i := range n {
		q.Calls = append(q.Calls, &gestav1.ExecuteCall{CallId: uint64(i), Request: &gestav1.ExecuteRequest{Kind: "k", Key: strconv.Itoa(i), Command: name, ReturnState: state}})
	}
	return q
}

// Commands that request states are admitted only while there is budget for the states, even if the client stops
// reading.
func TestInFlightStatesAreBounded(t *testing.T) {
	l := limits.Default()
	l.StateBytes, l.InFlightBytes = 64*limits.KiB, 4*limits.MiB
	const atOnce, many = 64, 500
	e := &remoteNode{state: bytes.Repeat([]byte("s"), l.StateBytes), received: make(chan string, 2*many), release: make(chan struct{})}
	f := openEntities(t, &l, e)
	entities := gestav1.NewEntitiesClient(f.conn)
	open := func(q *gestav1.ExecuteStreamRequest) gestav1.Entities_ExecuteStreamClient {
		s, err := entities.ExecuteStream(testContext(t))
		if err == nil {
			err = s.Send(q)
		}
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	stream := open(commands("Want", many, true))
	for range atOnce {
		receive(t, e.received)
	}
	open(commands("Do", 1, false))
	if next := receive(t, e.received); next != "Do" {
		t.Errorf("%d states are in flight, but %s was admitted", atOnce, next)
	}
	close(e.release)
	for n := 0; n < many; {
		r, err := stream.Recv()
		if err != nil {
			t.Fatalf("after %d replies: %v", n, err)
		}
		for _, one := range r.GetReplies() {
			if n++; len(one.GetResponse().GetState().GetData()) != l.StateBytes {
				t.Fatalf("call %d: %.200s", one.GetCallId(), one)
			}
		}
	}
}

func TestQueuedCommandsAreDroppedOnlyOnRequest(t *testing.T) {
	ctx := t.Context()
	if dropOnCancel(ctx) != nil {
		t.Error("the commands of a stream without the header end with it")
	}
	if dropOnCancel(metadata.NewIncomingContext(ctx, metadata.Pairs("gesta-stream", "drop-on-cancel"))) != ctx.Done() {
		t.Error("the commands of a stream with the header outlive it")
	}
}

// An oversized command uses little memory before it is rejected.
func TestCommandDecodingLimits(t *testing.T) {
	l := limits.Default()
	q := &gestav1.ExecuteRequest{Kind: strings.Repeat("k", 129), Command: "Do", Metadata: map[string]string{}}
	for i := range 10 * l.MetadataEntries {
		q.Metadata[strconv.Itoa(i)] = "v"
	}
	b, err := proto.Marshal(q)
	if err != nil {
		t.Fatal(err)
	}
	c, known := &entity.Request{}, wire.Names{}
	err = decodeExecute(b, c, known, &l)
	if e := errs.As(err); errs.CodeOf(err) != errs.TooLarge || e.Details["limit"] != "metadata_entries" || len(c.Metadata) != l.MetadataEntries+1 {
		t.Errorf("%v, after %d entries", err, len(c.Metadata))
	}
	if _, kept := known["Do"]; !kept || len(known) != 1 || c.Kind != q.GetKind() {
		t.Errorf("%d names are kept", len(known))
	}
}
