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
	// RollbackLimits describes what prevents a rollback to an attached build, such as an event that it cannot read.
	RollbackLimits []string `json:"rollback_limits,omitempty"`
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
	// StateVersion is the state version that the handler writes, or nil if its node does not report it.
	StateVersion *uint32 `json:"state_version,omitempty"`
	// StateReads lists the other state versions that the handler reads.
	StateReads []uint32 `json:"state_reads,omitempty"`
	// Events lists the events that the handler reads. If it is empty, the handler reads all of them.
	Events []DeclaredEvent `json:"events,omitempty"`
}

// DeclaredEvent is an event type with the versions that a handler reads.
type DeclaredEvent struct {
	Name     string   `json:"name"`
	Versions []uint32 `json:"versions"`
}

// Kinds returns the entity kinds whose names begin with prefix and that have a handler on any node, sorted by name. It
// omits kinds on which the caller has no permission. unreachable lists the nodes that did not report their handlers.
func (c *Client) Kinds(ctx context.Context, prefix string) (kinds []ServedKind, unreachable []string, err error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListKindsResponse, error) {
		return gestav1.NewHandlersClient(conn).ListKinds(ctx, &gestav1.ListKindsRequest{Prefix: prefix})
	})
	for _, k := range m.GetKinds() {
		kind := ServedKind{Name: k.GetName(), Commands: append([]string{}, k.GetCommands()...), RollbackLimits: k.GetRollbackLimits()}
		for _, h := range k.GetHandlers() {
			var events []DeclaredEvent
			for _, e := range h.GetEvents() {
				events = append(events, DeclaredEvent{Name: e.GetName(), Versions: e.GetVersions()})
			}
			kind.Handlers = append(kind.Handlers, AttachedHandler{
				Node: h.GetNode(), Service: h.GetService(), Process: h.GetProcess(), Build: h.GetBuild(), State: h.GetState(),
				Commands:     append([]string{}, h.GetCommands()...),
				StateVersion: h.StateVersion, StateReads: h.GetStateReads(), Events: events,
			})
		}
		kinds = append(kinds, kind)
	}
	return kinds, m.GetUnreachableNodes(), err
}
