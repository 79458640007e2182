package client

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// ServedKind is an entity kind and its attached handlers.
type ServedKind struct {
	Name string `json:"name"`
	// Commands lists the commands that at least one handler declares.
	Commands []string          `json:"commands"`
	Handlers []AttachedHandler `json:"handlers"`
}

// AttachedHandler is a handler process that serves an entity kind.
type AttachedHandler struct {
	Node    string `json:"node"`
	Service string `json:"service"`
	Process string `json:"process"`
	Build   string `json:"build"`
	// Commands lists the commands that the handler declares. If it is empty, the handler accepts any command.
	Commands []string `json:"commands"`
	// State is "ready", "draining" or "unresponsive".
	State string `json:"state"`
}

// Kinds returns the entity kinds whose names begin with prefix and that have a handler on any node, sorted by name. It
// omits kinds on which the caller has no permission. unreachable lists the nodes that did not report their handlers.
func (c *Client) Kinds(ctx context.Context, prefix string) (kinds []ServedKind, unreachable []string, err error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListKindsResponse, error) {
		return gestav1.NewHandlersClient(conn).ListKinds(ctx, &gestav1.ListKindsRequest{Prefix: prefix})
	})
	for _, k := range m.GetKinds() {
		kind := ServedKind{Name: k.GetName(), Commands: append([]string{}, k.GetCommands()...)}
		for _, h := range k.GetHandlers() {
			kind.Handlers = append(kind.Handlers, AttachedHandler{
				Node: h.GetNode(), Service: h.GetService(), Process: h.GetProcess(), Build: h.GetBuild(), State: h.GetState(),
				Commands: append([]string{}, h.GetCommands()...),
			})
		}
		kinds = append(kinds, kind)
	}
	return kinds, m.GetUnreachableNodes(), err
}
