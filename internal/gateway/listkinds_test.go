package gateway

import (
	"context"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/entity"
)

// kindsByNode is a fake cluster whose nodes report fixed handlers. Other nodes never respond.
type kindsByNode struct {
	remoteNodes
	kinds map[uint64][]*gestav1.ServedKind
}

func (n *kindsByNode) Call(ctx context.Context, node uint64, _ string, _ []byte) ([]byte, error) {
	if n.kinds[node] == nil {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return proto.Marshal(&gestav1.ListKindsResponse{Kinds: n.kinds[node]})
}

// kindHider allows everything except seeing one kind.
type kindHider struct {
	AllowAll
	kind string
}

func (h kindHider) IsAllowed(_ Caller, action Action, kind []byte) bool {
	return action == authz.Describe && string(kind) != h.kind
}

func TestListKindsMergesNodesAndHidesKinds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		served := func(kind, process string, commands ...string) *gestav1.ServedKind {
			return &gestav1.ServedKind{Name: kind, Handlers: []*gestav1.AttachedHandler{{Process: process, Commands: commands}}}
		}
		nodes := &kindsByNode{kinds: map[uint64][]*gestav1.ServedKind{
			2: {served("account", "old", "Close", "Open"), served("audit", "old"), served("order", "old")},
			3: {served("account", "new", "Deposit", "Open")},
		}}
		dispatcher := entity.Open(entity.Config{}, nil, clock.System())
		defer dispatcher.Close()
		server := handlersServer{
			router: &entityRouter{dispatcher: dispatcher, placement: nodes, nodes: nodes}, auth: kindHider{kind: "audit"}, self: "n1",
			otherMembers: func() map[string]uint64 { return map[string]uint64{"n2": 2, "n3": 3, "n4": 4} },
		}
		got, err := server.ListKinds(t.Context(), &gestav1.ListKindsRequest{Prefix: "a"})
		want := &gestav1.ListKindsResponse{UnreachableNodes: []string{"n4"}, Kinds: []*gestav1.ServedKind{{
			Name: "account", Commands: []string{"Close", "Deposit", "Open"},
			Handlers: []*gestav1.AttachedHandler{
				{Node: "n2", Process: "old", Commands: []string{"Close", "Open"}},
				{Node: "n3", Process: "new", Commands: []string{"Deposit", "Open"}},
			},
		}}}
		if err != nil || !proto.Equal(got, want) {
			t.Fatalf("got %v, %v; want %v", got, err, want)
		}
	})
}
