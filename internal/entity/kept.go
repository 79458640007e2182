package entity

import "github.com/gesta-db/gesta/internal/errs"

// Kept is what a topic keeps of its entities; the zero value: everything.
type Kept struct {
	// Newest is just the newest event of each.
	Newest bool
	// State and Version name the state that is kept, with all that follows it. From then on it is the truth, and not what was before.
	State   string
	Version uint32
}

// loadable refuses a handler that could not load the entities of a kind from what its topic keeps.
func (d *Dispatcher) loadable(k *KindConfig, h *Hello) error {
	if d.cfg.Kept == nil {
		return nil
	}
	kept := d.cfg.Kept(k.Name)
	switch {
	case kept.Newest:
		return errs.New(errs.Unsupported, "topic %s is compacted to the newest event of each key, but a handler needs all events or a snapshot; retain snapshots (keep: {state: TYPE/VERSION}) or all events, or rename the kind", k.Name).
			With("kind", k.Name).With("topic", k.Name)
	case kept.State != "" && !k.States.Has(kept.State, kept.Version):
		return errs.New(errs.Unsupported, "topic %s is compacted to snapshots of type %s/%d, which build %q of %s cannot read; add support for version %d of %s, or run a build that has it", k.Name, kept.State, kept.Version, h.Build, h.Service, kept.Version, kept.State).
			With("kind", k.Name).With("topic", k.Name)
	}
	return nil
}
