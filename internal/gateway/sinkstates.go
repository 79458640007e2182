package gateway

import (
	"context"

	"github.com/gesta-db/gesta/internal/event"
)

// SinkStates provides sinks with the states of entities, as JSON.
type SinkStates struct {
	Gateway *Gateway
	Caller  Caller
	// ClusterWrites returns the newest state that a handler of the kind writes on any node.
	ClusterWrites func(kind string) (state string, version uint32)
	// Background makes the computation of states yield to commands.
	Background bool
}

// After returns an entity's state at a revision. It uses the snapshot stored in the commit unless handlers now
// write a newer version of the state. Otherwise it computes the state, like `gesta state --at`. A sink therefore never
// sees old state versions mixed with new ones.
func (st SinkStates) After(
	ctx context.Context, kind, key string, revision uint64, snapshot *event.State,
) (*event.State, error) {
	if snapshot != nil && !st.IsOutdated(kind, snapshot) {
		if s, ok := st.Gateway.StateAsJSON(kind, snapshot); ok {
			return s, nil
		}
	}
	o, err := st.Gateway.State(ctx, st.Caller, &StateQuery{Kind: kind, Key: key, Revision: revision, JSON: true, Background: st.Background})
	return o.State, err
}

// IsOutdated reports whether any handler writes a newer version of the state than s. Information about handlers on
// other nodes may be up to a second old.
func (st SinkStates) IsOutdated(kind string, s *event.State) bool {
	newer := func(state string, version uint32) bool { return s.Type == state && s.Version < version }
	return newer(st.Gateway.StateType(kind)) || newer(st.ClusterWrites(kind))
}
