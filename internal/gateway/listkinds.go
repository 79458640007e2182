package gateway

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/peer"
)

// methodKinds is the peer method that lists a node's own handlers.
var methodKinds = peer.NewMethod[peer.Empty, *gestav1.ListKindsResponse]("entity.kinds")

// listKindsTimeout limits the wait for the other nodes. It is shorter than the delay after which a client sends its
// call to a second node.
const listKindsTimeout = time.Second

// handlersServer implements the Handlers service.
type handlersServer struct {
	gestav1.UnimplementedHandlersServer
	entities     *entityService
	router       *entityRouter
	auth         Authorizer
	self         string
	otherMembers func() map[string]uint64 // may be nil
}

// ListKinds merges the handlers of all nodes, for the kinds that the caller may see.
func (h handlersServer) ListKinds(ctx context.Context, q *gestav1.ListKindsRequest) (*gestav1.ListKindsResponse, error) {
	byNode, unreachable := h.collect(ctx)
	caller, merged := admin.CallerOf(ctx), map[string]*gestav1.ServedKind{}
	for node, kinds := range byNode {
		for _, k := range kinds {
			if !strings.HasPrefix(k.GetName(), q.GetPrefix()) || !h.auth.IsAllowed(caller, authz.Describe, []byte(k.GetName())) {
				continue
			}
			into := cmp.Or(merged[k.GetName()], &gestav1.ServedKind{Name: k.GetName()})
			merged[k.GetName()] = into
			for _, handler := range k.GetHandlers() {
				handler.Node = node
				into.Handlers = append(into.Handlers, handler)
				into.Commands = append(into.Commands, handler.GetCommands()...)
			}
		}
	}
	list := &gestav1.ListKindsResponse{UnreachableNodes: unreachable}
	limits := h.router.RollbackLimits()
	for _, name := range slices.Sorted(maps.Keys(merged)) {
		k := merged[name]
		k.RollbackLimits = limits[name]
		slices.Sort(k.Commands)
		k.Commands = slices.Compact(k.Commands)
		slices.SortFunc(k.Handlers, func(a, b *gestav1.AttachedHandler) int {
			return cmp.Or(cmp.Compare(a.GetNode(), b.GetNode()), cmp.Compare(a.GetProcess(), b.GetProcess()))
		})
		list.Kinds = append(list.Kinds, k)
	}
	return list, nil
}

// collect returns the handlers of each node that responds, and the sorted IDs of the other nodes.
func (h handlersServer) collect(ctx context.Context) (byNode map[string][]*gestav1.ServedKind, unreachable []string) {
	byNode = map[string][]*gestav1.ServedKind{h.self: h.router.dispatcher.Kinds()}
	if h.otherMembers == nil || !h.router.clustered() {
		return byNode, nil
	}
	ctx, cancel := context.WithTimeout(ctx, listKindsTimeout)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	for node, replica := range h.otherMembers() {
		calls.Go(func() {
			r, err := methodKinds.Send(ctx, peer.To(h.router.nodes, replica), peer.Empty{})
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				unreachable = append(unreachable, node)
				return
			}
			byNode[node] = r.GetKinds()
		})
	}
	calls.Wait()
	slices.Sort(unreachable)
	return byNode, unreachable
}

// servePeerKinds answers the request that collect sends.
func (er *entityRouter) servePeerKinds(context.Context, peer.Empty) (*gestav1.ListKindsResponse, error) {
	if er.dispatcher == nil {
		return nil, errNoEntities()
	}
	return &gestav1.ListKindsResponse{Kinds: er.dispatcher.Kinds()}, nil
}
