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
	// Raise the level first, so that an earlier release, which would ignore some of the pauses, cannot open the directory.
	if err := h.roster.meta.PutMember(ctx, h.o.Self); err != nil {
		return err
	}
	if err := h.reconciler.raiseFeatureLevel(ctx); err != nil {
		return err
	}
	// This may be a copy that runs alongside the real cluster. It must not contact external systems, or displace the
	// real cluster there, until an operator resumes it.
	if err := h.AutoPause(ctx); err != nil {
		return err
	}
	if h.o.RevokeTokens {
		if err := h.roster.meta.RevokeAllTokens(ctx); err != nil {
			return err
		}
	}
	return h.o.Recovered()
}

// AutoPause pauses everything that a copy of a cluster must not do before an operator has inspected it: contacting
// external systems, and deleting events under a retention policy. Erasures continue.
func (h *Host) AutoPause(ctx context.Context) error {
	m := h.roster.meta
	if err := m.PauseExternal(ctx); err != nil {
		return err
	}
	if topics := m.RetentionTopics(false); len(topics) > 0 {
		if err := m.PauseRetention(ctx, topics, true); err != nil {
			return err
		}
	}
	h.o.Logger.Warn("subscriptions, sources, retention and backups are paused until you resume them; gesta status shows what is still paused")
	return nil
}
