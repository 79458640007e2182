package entity

import "github.com/gesta-db/gesta/internal/base/errs"

// Compaction is the compaction policy of an entity topic. The zero value retains all events.
type Compaction struct {
	// NewestOnly is true if only the newest event of each stream is retained.
	NewestOnly bool
	// State and Version identify the snapshot that is retained together with all later events. It is authoritative,
	// since earlier events are deleted.
	State   string
	Version uint32
}

// checkCompaction returns an error if the topic of kind k is compacted in a way that prevents handler h from loading
// its entities.
func (d *Dispatcher) checkCompaction(k *KindConfig, h *Hello) error {
	if d.cfg.Compaction == nil {
		return nil
	}
	return d.cfg.Compaction(k.Name).check(k, h)
}

func (policy Compaction) check(k *KindConfig, h *Hello) error {
	switch {
	case policy.NewestOnly:
		return errs.New(errs.Unsupported, "topic %s is compacted to the newest event of each key, but a handler needs all events or a snapshot; configure the topic to retain snapshots (keep: {state: TYPE/VERSION}) or all events, or give the entity kind another name", k.Name).
			With("kind", k.Name).With("topic", k.Name)
	case policy.State != "" && !k.States.Has(policy.State, policy.Version):
		return errs.New(errs.Unsupported, "topic %s is compacted to snapshots of type %s/%d, which build %q of %s cannot read; add support for version %d of %s, or run a build that has it", k.Name, policy.State, policy.Version, h.Build, h.Service, policy.Version, policy.State).
			With("kind", k.Name).With("topic", k.Name)
	}
	return nil
}
