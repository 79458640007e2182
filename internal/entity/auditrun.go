package entity

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity/statediff"
	"github.com/gesta-db/gesta/internal/event"
)

const (
	// maxAuditEvents is the number of folded events after which an audit checks no further state.
	maxAuditEvents = 20_000
	// minAuditSpan is the number of revisions in a span, unless snapshots are rarer. A state is recomputed from the last
	// snapshot before its span, which in the first span means from the first event.
	minAuditSpan = 500
	// auditTimeout limits the reads of one audit, and the time for which its folds wait behind commands.
	auditTimeout = time.Minute
)

// auditRun is one audit of a state version. It runs outside the loop.
type auditRun struct {
	d *Dispatcher
	auditInputs
	budget int64 // the events that it may still fold
	// converted is the first difference that comes from old_states. It must not hide a changed fold.
	converted *StaleState
}

// earlierState is a state that was computed before the audit, and that commands or views rely on.
type earlierState struct {
	EntityRevision
	state  *event.State
	origin string
	// position is that of the event at the revision. It differs if the topic has been recreated. It is zero for a snapshot.
	position position.Position
}

// isDelivered reports whether the state was computed for a view.
func (e *earlierState) isDelivered() bool { return e.position != position.Position{} }

// findStaleState returns the first state that the handler does not reproduce, or else a.converted. It starts with the
// previous finding, if any, so that a problem does not clear merely because the sample differs.
func (a *auditRun) findStaleState(previous *StaleState) (*StaleState, error) {
	ctx, cancel := context.WithTimeout(a.d.ctx, auditTimeout)
	defer cancel()
	conf := a.binding.conf
	sample, err := a.sampleEvents(ctx)
	if err != nil {
		return nil, err
	}
	if previous != nil {
		sample = slices.Insert(sample, 0, previous.EntityRevision)
	}
	delivered := askLoop(a.d, func(c *Core) []earlierState {
		return c.folds.delivered.list(stateVersion{conf.Name, conf.Version}, a.migrations)
	})
	for _, earlier := range delivered {
		stale, err := a.check(ctx, &earlier)
		if stale != nil || endsAudit(err) {
			return stale, err
		}
	}
	a.budget = maxAuditEvents // so that long delivered histories do not displace the snapshots
	checked := map[EntityRevision]bool{}
	for _, at := range sample {
		stale, err := a.checkSnapshot(ctx, at, checked)
		if stale != nil || endsAudit(err) {
			return stale, err
		}
	}
	return a.converted, nil
}

// sampleEvents returns the events whose snapshots this node checks.
func (a *auditRun) sampleEvents(ctx context.Context) ([]EntityRevision, error) {
	if !a.hasPrimary {
		return nil, nil
	}
	return a.d.cfg.SampleEvents(ctx, a.binding.conf.Name)
}

// endsAudit reports whether an error concerns the log or the handler, rather than one entity's history.
func endsAudit(err error) bool {
	return err != nil && errs.CodeOf(err) == errs.Unavailable && errs.As(err).Details["reason"] != ReasonUnreadable
}

// span returns the number of revisions in a span.
func (a *auditRun) span() uint64 { return max(minAuditSpan, a.binding.conf.earlyLimit()) }

// spanStart returns the revision that precedes the span of a revision.
func (a *auditRun) spanStart(revision uint64) uint64 { return (revision - 1) / a.span() * a.span() }

// checkSnapshot checks the snapshot that a sampled event leads to, unless it is in checked.
func (a *auditRun) checkSnapshot(ctx context.Context, at EntityRevision, checked map[EntityRevision]bool) (*StaleState, error) {
	if a.budget <= 0 {
		return nil, nil
	}
	conf := a.binding.conf
	got, err := a.load(ctx, at.Key, event.LoadSpec{MaxRevision: at.Revision, SnapshotOnly: true})
	if err != nil {
		return nil, err
	}
	if s := got.Snapshot; s != nil && s.Version == conf.Version && s.Type != conf.State {
		// Commands ignore it, but views and subscriptions select snapshots by version alone.
		return a.check(ctx, &earlierState{EntityRevision: at, state: s, origin: fmt.Sprintf("the snapshot of type %q", s.Type)})
	}
	got, err = a.load(ctx, at.Key, event.LoadSpec{MaxRevision: a.spanStart(at.Revision) + a.span(), Accept: conf.States})
	at.Revision = got.Base
	if err != nil || got.Snapshot == nil || checked[at] {
		return nil, err
	}
	checked[at] = true
	// The handler decodes and encodes the snapshot, so that a new field with a default value is not a difference.
	loaded, err := a.fold(ctx, at, at.Revision)
	if loaded.State == nil {
		return nil, err
	}
	origin := "the snapshot"
	if got.Snapshot.Version != conf.Version {
		origin = fmt.Sprintf("the converted snapshot of state version %d", got.Snapshot.Version)
	}
	return a.check(ctx, &earlierState{EntityRevision: at, state: loaded.State, origin: origin})
}

// check recomputes a state, and describes it if the result differs for another reason than a conversion.
func (a *auditRun) check(ctx context.Context, earlier *earlierState) (*StaleState, error) {
	conf := a.binding.conf
	start := a.spanStart(earlier.Revision)
	if start > 0 {
		got, err := a.load(ctx, earlier.Key, event.LoadSpec{MaxRevision: start, Accept: conf.States})
		if err != nil || start-got.Base > a.span() {
			return nil, err
		}
	}
	if a.budget <= 0 {
		return nil, nil
	}
	a.budget -= int64(earlier.Revision - start)
	folded, err := a.fold(ctx, earlier.EntityRevision, start)
	isOtherEvent := earlier.isDelivered() && earlier.position.Offset != folded.Position.Offset
	if folded.State == nil || isOtherEvent {
		return nil, err
	}
	same, err := a.matches(ctx, earlier, folded.State)
	if same || err != nil {
		return nil, err
	}
	converted, err := a.isDueToConversion(ctx, earlier, start)
	if err != nil || (converted && a.converted != nil) {
		return nil, err
	}
	// An encoding that varies by itself proves nothing.
	again, err := a.fold(ctx, earlier.EntityRevision, start)
	if again.State == nil || !conf.auditAccepts(folded.State, again.State) {
		return nil, err
	}
	stale := &StaleState{
		Kind: conf.Name, EntityRevision: earlier.EntityRevision, Version: conf.Version,
		Build: a.binding.attachment.hello.Build, Origin: earlier.origin, Converted: converted,
	}
	if converted {
		a.converted = stale
		return nil, nil
	}
	return stale, nil
}

// matches reports whether an earlier state has the value of a recomputed one.
func (a *auditRun) matches(ctx context.Context, earlier *earlierState, folded *event.State) (bool, error) {
	conf := a.binding.conf
	same := conf.auditAccepts(folded, earlier.state)
	if same || !earlier.isDelivered() {
		return same, nil
	}
	// Like a snapshot, it may merely lack a new field with a default value.
	encoded, err := a.run(ctx, earlier.Key, &fold{revision: earlier.Revision, carried: earlier.state})
	if endsAudit(err) {
		return false, err
	}
	return encoded.State != nil && conf.auditAccepts(folded, encoded.State), nil
}

// auditAccepts reports whether two states may be encodings of the same value. An audit must not report a correct
// application, so it accepts reordered arrays, which may be sets, and undecodable states, whose encoding may vary.
func (k *KindConfig) auditAccepts(a, b *event.State) bool {
	asJSON := func(p event.Payload) event.Payload {
		if !k.Schema.Has(p.Type) {
			p.Type = k.State // the message may have been renamed
		}
		return payloadAsJSON(k.Schema, p, false)
	}
	return statediff.Compare(a.Payload, b.Payload, statediff.Lenient, asJSON).Verdict != statediff.Different
}

// load looks up a snapshot of an entity.
func (a *auditRun) load(ctx context.Context, key string, spec event.LoadSpec) (event.LoadResult, error) {
	spec.Topic = []byte(a.binding.conf.Name)
	spec.Key = []byte(key)
	spec.MaxBytes = 1 // the events are not needed
	return a.d.log.Load(ctx, spec)
}

// fold has the handler compute a state from the newest snapshot up to the revision base, or from the first event if base
// is 0.
func (a *auditRun) fold(ctx context.Context, at EntityRevision, base uint64) (Outcome, error) {
	return a.run(ctx, at.Key, &fold{revision: at.Revision, maxBase: base})
}

// run runs a fold of an entity on the audited handler. The outcome has no state if the handler cannot read the events, or
// does not return a complete one.
func (a *auditRun) run(ctx context.Context, key string, f *fold) (Outcome, error) {
	outcome, err := a.d.foldOn(ctx, a.binding, key, f)
	if !a.binding.conf.producesState(outcome.State) {
		return Outcome{}, err
	}
	return outcome, err
}

// foldOn runs a fold of an entity on one handler, until the deadline of ctx. The outcome has no state if the handler cannot
// read the events.
func (d *Dispatcher) foldOn(ctx context.Context, b *binding, key string, f *fold) (outcome Outcome, err error) {
	now := d.clock.Now()
	deadline, _ := ctx.Deadline()
	f.call = &Call{
		Request: Request{Kind: b.conf.Name, Key: key}, Background: true,
		Received: now, Deadline: now.Add(time.Until(deadline)),
	}
	f.kind = b.kind
	f.audited = b
	done := make(chan struct{})
	f.done = func(o *Outcome, failure error) {
		if failure == nil && o != nil {
			outcome = *o
		}
		err = failure
		close(done)
	}
	if !d.runOnLoop(func(c *Core) { c.folds.begin(f) }) {
		return Outcome{}, d.stopErr()
	}
	<-done
	return outcome, err
}

// auditPlacement returns the handler for the fold of an audit. Unlike other folds, it is never repeated or moved, because
// it is not worth a second crash.
func (f *fold) auditPlacement() (placement, error) {
	switch {
	case f.binding != nil:
		return placement{}, errs.New(errs.Unavailable, "the handler was lost").With("reason", ReasonHandlerLost)
	case f.audited.attachment.draining || f.audited.attachment.unresponsive:
		return placement{}, errs.New(errs.Unavailable, "the handler is leaving or does not respond")
	}
	return placement{binding: f.audited}, nil
}
