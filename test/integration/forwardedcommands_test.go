package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/node"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// padded is a state that becomes large after a large deposit.
type padded struct{ Pad string }

// blockingKind returns an entity kind whose deposits of 0 block until hung is closed.
func blockingKind(hung <-chan struct{}) *client.Entity[padded, deposit, deposited] {
	return &client.Entity[padded, deposit, deposited]{
		Kind: "vault",
		Decide: func(_ padded, c deposit, _ *client.About) (client.Decision[deposited], error) {
			if c.N == 0 {
				<-hung
			}
			return client.Decision[deposited]{Events: []deposited{deposited(c)}}, nil
		},
		Fold: func(s padded, e deposited) padded {
			if e.N > 1000 {
				s.Pad = strings.Repeat("x", e.N)
			}
			return s
		},
		Commands: client.Commands[deposit]{"Deposit": deposit{}}, Events: client.Events[deposited]{"Deposited": {0: deposited{}}},
	}
}

// Forwarded commands do not block each other, keep their order per entity, and are answered even if the combined
// responses are large.
func TestForwardedCommands(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		for _, n := range c.Nodes() { // use the production limits
			usual := node.DefaultConfig().Limits
			n.Config.Limits.StateBytes, n.Config.Limits.EntryBytes, n.Config.Limits.CommitBytes, n.Config.Limits.SegmentBytes = usual.StateBytes, usual.EntryBytes, 2<<20, 16<<20
		}
		c.Start()
		c.PinLeader(1)
		hung := make(chan struct{})
		attachService(t, c.Node("n1"), client.Service{Name: "vaults", Kinds: []client.Kind{blockingKind(hung)}})
		c.awaitServed("vault", 1)
		stream, err := gestav1.NewEntitiesClient(connect(t, c.Node("n2"))).ExecuteStream(testcluster.Context(t))
		if err != nil {
			t.Fatal(err)
		}
		f := &commandStream{t: t, stream: stream}

		f.send(false, f.call("hangs", 0), f.call("goes on", 1))
		if got := f.responses(1); got["goes on"] == nil {
			t.Errorf("the blocked command was answered first: %v", got)
		}
		close(hung)
		f.responses(1)

		const many = 300
		for i := range many {
			f.send(false, f.call("order", i+1))
		}
		f.responses(many)
		for i, revision := range f.revisions["order"] {
			if revision != uint64(i+1) {
				t.Fatalf("command %d of an entity produced revision %d", i+1, revision)
			}
		}

		var large []*gestav1.ExecuteCall
		for i := range 16 {
			large = append(large, f.call(fmt.Sprint("large", i), 700<<10))
		}
		f.send(true, large...)
		for key, r := range f.responses(len(large)) {
			if n := len(r.GetState().GetData()); n < 700<<10 {
				t.Errorf("%s: a state of %d bytes", key, n)
			}
		}
	})
}

// commandStream is a stream of commands under test.
type commandStream struct {
	t         *testing.T
	stream    gestav1.Entities_ExecuteStreamClient
	keys      []string // indexed by call ID
	indexes   []int    // each call's index among its entity's commands
	revisions map[string][]uint64
}

func (f *commandStream) call(key string, n int) *gestav1.ExecuteCall {
	if f.revisions == nil {
		f.revisions = map[string][]uint64{}
	}
	f.keys, f.indexes = append(f.keys, key), append(f.indexes, len(f.revisions[key]))
	f.revisions[key] = append(f.revisions[key], 0)
	return &gestav1.ExecuteCall{CallId: uint64(len(f.keys) - 1), Timeout: durationpb.New(testkit.Timeout), Request: &gestav1.ExecuteRequest{
		Kind: "vault", Key: key, Command: "Deposit", Payload: &gestav1.Payload{Data: fmt.Appendf(nil, `{"N":%d}`, n)},
	}}
}

func (f *commandStream) send(state bool, calls ...*gestav1.ExecuteCall) {
	f.t.Helper()
	for _, c := range calls {
		c.Request.ReturnState = state
	}
	if err := f.stream.Send(&gestav1.ExecuteStreamRequest{Calls: calls}); err != nil {
		f.t.Fatal(err)
	}
}

// responses waits for the next n responses, which must be successful.
func (f *commandStream) responses(n int) map[string]*gestav1.ExecuteResponse {
	f.t.Helper()
	got := map[string]*gestav1.ExecuteResponse{}
	for n > 0 {
		r, err := f.stream.Recv()
		if err != nil {
			f.t.Fatal(err)
		}
		for _, one := range r.GetReplies() {
			n--
			if one.GetError() != nil {
				f.t.Fatalf("%s: %v", f.keys[one.GetCallId()], one.GetError())
			}
			key := f.keys[one.GetCallId()]
			got[key], f.revisions[key][f.indexes[one.GetCallId()]] = one.GetResponse(), one.GetResponse().GetRevision()
		}
	}
	return got
}
