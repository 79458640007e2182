package entity

import (
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// This file implements Config.Refold.

// suspendHandlers makes way for a new handler of the kind. The others stay attached, because a detached one would attach
// again and take the entities back.
func (k *kind) suspendHandlers() {
	k.suspended = append(k.suspended, k.bindings...)
	k.bindings = nil
}

// removeHandler removes a handler. If it was the only active one, the last one that was suspended takes over.
func (k *kind) removeHandler(b *binding) {
	isRemoved := func(other *binding) bool { return other == b }
	k.bindings = slices.DeleteFunc(k.bindings, isRemoved)
	k.suspended = slices.DeleteFunc(k.suspended, isRemoved)
	if last := len(k.suspended) - 1; last >= 0 && len(k.bindings) == 0 {
		k.bindings = append(k.bindings, k.suspended[last])
		k.suspended = k.suspended[:last]
	}
}

// foldID returns Deployment.FoldID and Deployment.IsCheckingFold for a kind that has a handler.
func (d *Dispatcher) foldID(kind string, lastAttach uint64) (id uint64, isChecking bool) {
	if d.cfg.FoldChecker == nil {
		return d.newFoldID(lastAttach), false
	}
	checked := d.cfg.FoldChecker.lastChecked(kind)
	return checked.id, checked.lastAttach != lastAttach
}

// newFoldID returns an ID for one value of Deployment.LastAttach. That alone would repeat after a restart of the node, so
// the claims of the last run's first handler would remain valid for the first handler of this one.
func (d *Dispatcher) newFoldID(lastAttach uint64) uint64 {
	return mix(hashOf(d.cfg.IDPrefix) + lastAttach)
}

// read performs one part of a load. With Config.Refold, it starts from a snapshot only if events have been deleted.
func (d *Dispatcher) read(spec event.LoadSpec, b *binding) (event.LoadResult, error) {
	if !d.cfg.Refold || spec.After > 0 || b.foldsOnce {
		return d.log.Load(d.ctx, spec)
	}
	whole := spec
	whole.Accept = event.SnapshotSelector{}
	first, err := d.log.Load(d.ctx, whole)
	// A gap in a later part would restart the load indefinitely, so it must be found now.
	whole.MaxBytes = maxPartBytes
	for part := first; err == nil && part.More; {
		whole.After = part.Revision
		part, err = d.log.Load(d.ctx, whole)
	}
	if errs.CodeOf(err) == errs.Trimmed {
		return d.log.Load(d.ctx, spec)
	}
	return first, err
}
