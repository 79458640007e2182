package entity

import (
	"bytes"
	"slices"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// A view that has read an entity's newest state will also read the next one, which the handler computes when it decides a
// command. The task therefore requests it as if a snapshot were due, and the foldCache keeps it once the commit is stored.
// It answers only the reads of views at that revision: no events are folded onto it.

// maxDecidedBytes limits the states that are requested this way, because a command waits while its state is encoded.
const maxDecidedBytes = 16 * limits.KiB

// decidedState is the state after a write, and the entry that is to keep it.
type decidedState struct {
	entry *foldCacheEntry
	state *event.State
}

// markViewed records the state that a view has read.
func (fr *foldRunner) markViewed(f *fold, o *Outcome) {
	if !f.call.Background {
		return
	}
	fr.delivered.record(f, o, fr.now)
	if len(o.State.Data) <= maxDecidedBytes {
		f.cacheEntry.viewed = o.Revision
	}
}

// requestDecidedState makes a task request the state after its command, if a view will read it and the session has the
// state that a fold would compute.
func (x *executor) requestDecidedState(t *Task, active *activeTask) {
	e, b := active.entity, active.binding
	isPlainCommand := len(t.Commands) == 1 && e.holder == nil
	if !isPlainCommand || t.StateAt <= e.revision+1 || b.stateless || b.conf.IncompleteState {
		return
	}
	entry := x.folds.cache.entries[foldCacheKey{b, e.key}]
	if entry == nil || entry.stale || entry.viewed == 0 || entry.viewed != e.revision {
		return
	}
	hasVerifiedBase := e.snapshotAt == 0 || entry.verified[e.snapshotAt] || entry.session == t.Session
	hasSameMigrations := e.migrations == nil || e.migrations == entry.migrations
	if hasVerifiedBase && hasSameMigrations {
		entry.session = t.Session
		active.viewEntry = entry
		t.StateAt = e.revision + 1
	}
}

// hasFailure reports whether a task or one of its decisions has failed.
func hasFailure(r *Result) bool {
	return r.Failed || slices.ContainsFunc(r.Decisions, func(d Decision) bool { return d.Verdict == Failed })
}

// retryWithoutState requeues the command of a failed task. A state that cannot be encoded must not fail it.
func (x *executor) retryWithoutState(t *activeTask) {
	t.viewEntry.viewed = 0
	x.entities.dropSession(t.entity)
	t.entity.requeue(&t.commands)
}

// decidedState returns what the task has requested for a view, or nil.
func (t *activeTask) decidedState(d *Decision) *decidedState {
	if t.viewEntry == nil || d.Delete || !t.binding.conf.producesState(d.State) {
		return nil
	}
	state := *d.State
	state.Data = bytes.Clone(state.Data) // do not pin the handler's frame
	return &decidedState{t.viewEntry, &state}
}

// cacheDecidedState keeps the state of a write that was stored as decided.
func (fr *foldRunner) cacheDecidedState(w *write) {
	entry := w.decided.entry
	entry.decided = foldedState{revision: w.lastRevision(), position: w.position(), state: w.decided.state}
	fr.cache.updateSize(entry)
}
