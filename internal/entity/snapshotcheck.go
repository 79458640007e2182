package entity

import (
	"cmp"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity/statediff"
	"github.com/gesta-db/gesta/internal/event"
)

// A snapshot does not record which code wrote it, so a fold that changed without a new state version can only be
// detected by recomputing snapshots. Recomputing all of them would cost as much as having none. A past-state read
// therefore verifies two:
//
//   - its base snapshot, from the snapshot before it, which detects a change made after the base was written;
//   - the early snapshot, from the first event, which detects a change made before the base was written. The base
//     passes in that case although it is wrong, because commands built it on the snapshots of the old fold.

// earlyLimit returns the highest revision of the early snapshot: the newest snapshot within the first two snapshot
// intervals of a stream. Recomputing that snapshot from the first event cheaply detects that the handler's fold logic
// has changed.
func (k *KindConfig) earlyLimit() uint64 {
	return 2 * cmp.Or(k.SnapshotInterval, defaultSnapshotInterval)
}

// needsVerification reports whether the first load of a past-state read starts from a snapshot that must be recomputed
// and compared before use. Snapshots of older state versions cannot be recomputed, and neither can those of a FoldsOnce
// handler.
func (f *fold) needsVerification(l *LoadRequest) bool {
	if f.cacheEntry == nil || f.trustSnapshots || l.taskID != 0 {
		return false
	}
	return l.binding.conf.producesState(l.Result.Snapshot) && f.verifiedBase != l.Result.Base && !f.cacheEntry.verified[l.Result.Base]
}

// verify checks that the handler still reproduces the snapshot that a read would start from, and one near the start of
// the stream, and then restarts the read. After a mismatch the read folds all events, or fails if the kind has
// check_replay. Such a kind needs no second check, because its commands never build on a snapshot that fails
// verification.
func (fr *foldRunner) verify(f *fold, got *event.LoadResult) {
	entry, base := f.cacheEntry, got.Base
	strict := f.kind.conf != nil && f.kind.conf.CheckReplay
	limit := entry.binding.conf.earlyLimit()
	cacheable := !entry.binding.stateless

	finish := func(same bool, err error) {
		if err == nil && !same && strict {
			err = errReplay(f.call, base)
		}
		if err != nil {
			fr.end(f, nil, err)
			return
		}
		if cacheable {
			entry.record(base, same, base > limit)
			fr.cache.updateSize(entry)
		}
		f.verifiedBase, f.fromEvents = base, f.fromEvents || !same
		fr.start(f)
	}
	// A check runs on another handler if this one detaches or cannot read the events. Its result then counts for this
	// read only.
	run := func(check *fold, done func(same bool, err error)) {
		check.unreadable = f.unreadable // or it could be redirected to a build that the read has ruled out
		fr.recompute(f.call, check, func(same bool, err error) {
			cacheable = cacheable && check.binding == entry.binding
			done(same, err)
		})
	}
	run(&fold{kind: f.kind, revision: base, want: got.Snapshot, fromEvents: !strict && base <= limit}, func(same bool, err error) {
		if err != nil || !same || strict || base <= limit || entry.earlyChecked || f.finished {
			finish(same, err)
			return
		}
		run(&fold{kind: f.kind, revision: limit, early: true}, finish)
	})
}

// record stores whether the snapshot at revision was reproduced (same). early reports whether the verification also
// covered the snapshot near the start of the stream.
func (m *foldCacheEntry) record(revision uint64, same, early bool) {
	if !same {
		m.stale, m.verified = true, nil
		return
	}
	if m.verified == nil {
		m.verified = map[uint64]bool{}
	}
	m.verified[revision], m.earlyChecked = true, m.earlyChecked || early
}

// recompute starts check, a fold that recomputes a stored snapshot, with the entity and deadline of call. It later
// calls done with whether the result equals the snapshot. A snapshot that cannot be recomputed counts as equal.
func (fr *foldRunner) recompute(call *Call, check *fold, done func(same bool, err error)) {
	check.call = &Call{
		Request:  Request{Kind: call.Kind, Key: call.Key, StateVersion: call.StateVersion, Strict: call.Strict},
		Received: call.Received, Deadline: call.Deadline, Forwarded: call.Forwarded, Background: call.Background,
		Applied: call.Applied, Follows: call.Follows,
	}
	check.done = func(o *Outcome, err error) {
		switch {
		case err != nil && !check.inconclusive(err):
			done(false, err)
		case o == nil:
			done(true, nil)
		default:
			done(!sameVersion(o.State, check.want) || fr.reproduces(check.binding.conf, o.State, check.want), nil)
		}
	}
	fr.begin(check)
}

// inconclusive reports whether err only means that this check cannot recompute its snapshot, so that the read which
// needs the check may continue. The check near the start of the stream covers events that the read itself does not
// need, so their absence, or a handler that can no longer fold them, must not fail the read.
func (f *fold) inconclusive(err error) bool {
	e := errs.As(err)
	if e.Code == errs.Trimmed {
		return true
	}
	reason := e.Details["reason"]
	return f.early && (e.Code == errs.NotFound || e.Code == errs.Gone || reason == "handler_failed" || reason == ReasonUnreadable)
}

// seeksEarlySnapshot reports whether the fold checks a snapshot near the start of the stream and has yet to load that
// snapshot.
func (f *fold) seeksEarlySnapshot() bool { return f.early && f.want == nil }

// verifyEarlySnapshot continues the check of a snapshot near the start of the stream: it recomputes the snapshot that
// load l found from the first event. It ends the check if there is no snapshot of the current state version.
func (fr *foldRunner) verifyEarlySnapshot(f *fold, l *LoadRequest) {
	if !l.binding.conf.producesState(l.Result.Snapshot) {
		fr.end(f, nil, nil)
		return
	}
	f.revision, f.want, f.fromEvents = l.Result.Base, l.Result.Snapshot, true
	fr.start(f)
}

// errReplay returns the error for a call whose entity has a snapshot at revision that the handler does not reproduce
// from the events.
func errReplay(call *Call, revision uint64) error {
	return errs.New(errs.Internal, "the snapshot at revision %d of %s/%s does not match the fold of the events before it: the handler's fold has changed or is not deterministic; increase the state version", revision, call.Kind, call.Key).With("reason", "replay")
}

// sameVersion reports whether two states have the same type and version, so that their data can be compared.
func sameVersion(a, b *event.State) bool { return a.Type == b.Type && a.Version == b.Version }

// reproduces reports whether check_replay and past-state reads accept a recomputed state, which must equal the snapshot.
func (fr *foldRunner) reproduces(conf *KindConfig, folded, snapshot *event.State) bool {
	asJSON := func(p event.Payload) event.Payload {
		p = payloadAsJSON(conf.Schema, p, false)
		if fr.cfg.Descriptors != nil && !isJSON(p.ContentType) {
			p = fr.cfg.Descriptors.PayloadAsJSON(conf.Name, p, false)
		}
		return p
	}
	return statediff.Compare(snapshot.Payload, folded.Payload, statediff.Exact, asJSON).Verdict == statediff.Equal
}
