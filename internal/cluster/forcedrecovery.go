package cluster

import "context"

// completeRecovery completes a forced recovery after the data directory has been opened. Every shard gets a new
// history, so that positions beyond this directory's data are rejected permanently, and all other nodes are removed, so
// that none can return with the old state. The node serves nothing until then. The steps are repeated after a crash.
func (h *Host) completeRecovery(ctx context.Context) error {
	if len(h.roster.meta.Shards()) == 0 {
		if err := h.reconciler.createFirstShard(ctx); err != nil {
			return err
		}
		h.manager.openShards()
	}
	for _, s := range h.roster.meta.Shards() {
		if err := h.rescuer.fork(ctx, s); err != nil {
			return err
		}
	}
	for _, m := range h.roster.meta.Members() {
		if m.Replica == h.roster.self {
			continue
		}
		if err := h.roster.meta.RemoveMember(ctx, m.Node, m.Replica, nil); err != nil {
			return err
		}
		h.o.Logger.Warn("forced recovery removed a node; it can rejoin with an empty data directory", "node", m.Node)
	}
	for _, f := range h.roster.AbsentFounders() {
		if f.Replica == h.roster.self {
			continue
		}
		if err := h.roster.removeAbsentFounder(ctx, f, nil); err != nil {
			return err
		}
	}
	// This may be a copy that runs alongside the real cluster. It must not contact external systems, or displace the
	// real cluster there, until an operator resumes it.
	if err := h.roster.meta.PauseOutward(ctx); err != nil {
		return err
	}
	if h.o.DropTokens {
		if err := h.roster.meta.DropTokens(ctx); err != nil {
			return err
		}
	}
	return h.o.Recovered()
}
