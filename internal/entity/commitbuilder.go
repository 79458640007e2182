package entity

import (
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// commitBuilder validates the decisions that handlers accept, and turns them into commits: the events, the actions,
// the reply and a snapshot if one is due.
type commitBuilder struct {
	*env
	out    *output
	faults *faultReporter

	stamper event.Stamper // assigns event IDs and metadata, and encodes the events
}

// accept validates an accepted decision, adds the command to the entity's decided queue and, if the decision has events
// or deletes the entity, requests its commit, unless a transaction's coordinator does. An invalid decision fails the
// command. It returns false if it discarded a write that the handler has already applied to its session.
func (cb *commitBuilder) accept(b *binding, e *entity, cmd *command, d *Decision) bool {
	claimsValues := cmd.constraints != nil && len(d.Events) > 0 && !d.Delete
	if err := cb.checkDecision(b.conf, d, cmd.call.ReturnState || claimsValues); err != nil {
		cb.rejectDecision(b, e, cmd, err)
		return len(d.Events) == 0 && !d.Delete
	}
	cb.trackStateSize(b, e, d)
	cb.dropInvalidState(e, d)
	cmd.reply = d.Reply
	if cmd.call.ReturnState {
		cmd.state = b.conf.stateForCaller(d.State)
	}
	if len(d.Events) == 0 && !d.Delete {
		e.markDecided(cmd)
		return true
	}
	w := e.newWrite(cmd)
	w.commit.Streams = w.append[:]
	if err := cb.prepare(b, e, cmd, d, w); err != nil {
		cb.rejectDecision(b, e, cmd, err)
		return false
	}
	n := len(w.append[0].Events)
	if part := cmd.call.Part; part != nil {
		part.NeedsStates = b.foldsOnce
	} else {
		cb.submit(e, w)
	}
	e.revision += uint64(n)
	e.deleted = d.Delete
	if w.append[0].State != nil {
		e.snapshotAt = e.revision
	}
	e.pendingWrites++
	e.lastWrite = cmd
	cmd.write, cmd.events = w, n
	e.markDecided(cmd)
	return true
}

// submit requests the commit of a single command. The write must not count as pending yet.
func (cb *commitBuilder) submit(e *entity, w *write) {
	if r := w.cmd.call.Receipt; r != nil {
		w.commit.With(r.Commit())
	}
	if e.followsTransaction = e.followsTransaction && e.pendingWrites > 0; !e.followsTransaction {
		w.submitter = e.hash
	}
	w.call.Commit, w.call.User = &w.commit, w
	cb.out.step.Commits = append(cb.out.step.Commits, &w.call)
}

// rejectDecision fails a command whose decision is invalid, and notifies the handler.
func (cb *commitBuilder) rejectDecision(b *binding, e *entity, cmd *command, err error) {
	cb.faults.report(b, Fault{Kind: e.kind.name, Key: e.key, Err: err})
	cmd.err, cmd.confirmed = err, true
	e.markDecided(cmd)
}

// prepare fills in commit w from decision d: the events and actions, the command ID and reply for deduplication, and
// any snapshots. It returns an error if an event or action is invalid or the commit is too large.
func (cb *commitBuilder) prepare(b *binding, e *entity, cmd *command, d *Decision, w *write) error {
	stamp := event.Stamp{ID: cmd.id, Time: cmd.call.presentedTime(), Metadata: cmd.call.Metadata, CausationID: cmd.id}
	if b.conf.Events != nil {
		stamp.AllowsType = b.conf.readsEvent
	}
	events, size, err := cb.stamper.Prepare(&stamp, d.Events, d.Delete, w.event[:0], &cb.cfg.Limits)
	if err != nil {
		return badDecision(err)
	}
	w.append[0].Events, w.commit.Bytes = events, size
	w.commit.Caller = cmd.call.Caller
	if err := cb.addClaims(b.conf, d, w); err != nil {
		return badDecision(err)
	}
	if len(d.ActionList) > 0 {
		if err := cb.addActions(b.conf, e, d, w); err != nil {
			return badDecision(err)
		}
	}
	if id := cmd.call.ID; id != "" {
		w.commit.CommandID, w.commit.Request = append(w.id[:0], id...), &cmd.digest
		w.commit.Reply = d.Reply
		if d.Reply != nil {
			w.commit.Bytes += len(d.Reply.Data)
		}
	}
	if state := cb.snapshotFor(b, e, d, e.revision+uint64(len(events)), cb.cfg.Limits.CommitBytes-w.commit.Bytes); state != nil {
		w.append[0].State = state
		w.commit.Bytes += len(state.Data)
		cb.addEarlierStates(b, d, w)
	}
	w.commit.Streams[0] = w.append[0] // addActions may have moved the list
	if b.foldsOnce && !w.hasAllStates() {
		return cb.errIncomplete()
	}
	if w.commit.Bytes > cb.cfg.Limits.CommitBytes {
		return errs.New(errs.TooLarge, "the command's events, actions, reply and snapshot total %d bytes, which exceeds commit_bytes (%d); make the handler return less data, or raise the limit", w.commit.Bytes, cb.cfg.Limits.CommitBytes).With("limit", "commit_bytes")
	}
	return nil
}

// snapshotFor returns the snapshot to store with a commit that ends at revision, or nil if none is due or the state
// exceeds room bytes. A deletion always gets a tombstone snapshot.
func (cb *commitBuilder) snapshotFor(b *binding, e *entity, d *Decision, revision uint64, room int) *event.State {
	if d.Delete {
		return &event.State{Payload: event.Payload{Type: event.Tombstone}}
	}
	if b.conf.SnapshotInterval == 0 || d.State == nil || revision < e.snapshotAt+b.conf.SnapshotInterval {
		return nil
	}
	switch {
	case b.conf.isIncomplete(d.State):
		return nil
	case !b.conf.producesState(d.State):
		cb.reportStateMismatch(b, e, d.State)
		e.snapshotAt = revision // wait a full snapshot interval before trying again
		return nil
	case len(d.State.Data) > room:
		return nil // it may fit in the next commit
	}
	return d.State
}

// addEarlierStates adds a snapshot for each of a commit's events before the last, for a kind whose snapshot interval is
// 1. It adds none if any is missing or they do not fit; those states are then computed on demand.
func (cb *commitBuilder) addEarlierStates(b *binding, d *Decision, w *write) {
	if b.conf.SnapshotInterval != 1 || len(w.append[0].Events) == 1 {
		return
	}
	states := d.EarlierStates
	if d.Delete && d.State != nil { // the last event is the tombstone
		states = append(slices.Clip(states), *d.State)
	}
	if len(states) != len(w.append[0].Events)-1 {
		return
	}
	for i := range states {
		if !b.conf.producesState(&states[i]) || checkState(&states[i], &cb.cfg.Limits) != nil {
			return
		}
	}
	w.append[0].EarlierStates = states
	if size := w.append[0].EarlierStatesBytes(); size <= cb.cfg.Limits.CommitBytes-w.commit.Bytes {
		w.commit.Bytes += size
	} else {
		w.append[0].EarlierStates = nil
	}
}

// reportStateMismatch reports a state whose type or version differs from the handler's declaration. No handler could
// load it, so it is not stored. The handler is notified only once.
func (cb *commitBuilder) reportStateMismatch(b *binding, e *entity, state *event.State) {
	cb.faults.count(e.kind, "state")
	if b.stateMismatchReported {
		return
	}
	b.stateMismatchReported = true
	cb.faults.report(b, Fault{Kind: e.kind.name, Key: e.key, Err: errs.New(errs.Invalid, "the handler returned a state of type %.80q version %d, but declared %q version %d when it attached; return the declared type and version. Until then, no snapshot is stored, and loading an entity replays all its events", state.Type, state.Version, b.conf.State, b.conf.Version)})
}

// trackStateSize notifies the listener when an entity outgrows its snapshots, and when that ends.
func (cb *commitBuilder) trackStateSize(b *binding, e *entity, d *Decision) {
	notify := cb.cfg.Listener.Outgrown
	if notify == nil || d.State == nil && !d.Delete {
		return
	}
	needsSnapshots := !d.Delete && b.conf.SnapshotInterval > 0
	if needsSnapshots && len(d.State.Data) > cb.cfg.Limits.StateBytes {
		e.kind.outgrownKey = e.key
		notify(e.kind.name, e.key, len(d.State.Data))
	} else if e.kind.outgrownKey == e.key {
		e.kind.outgrownKey = ""
		notify(e.kind.name, e.key, 0)
	}
}

// dropInvalidState removes the state from a decision if it is too large or otherwise unfit to store or cache. The
// decision remains valid, but without a snapshot the entity takes longer to load.
func (cb *commitBuilder) dropInvalidState(e *entity, d *Decision) {
	err := checkState(d.State, &cb.cfg.Limits)
	if err == nil {
		return
	}
	d.State = nil
	e.snapshotAt = e.revision + uint64(len(d.Events)) // wait a full snapshot interval before trying again
	cb.faults.count(e.kind, "state")
	cb.faults.warn(e.kind, "entity snapshot not stored, so loading replays all events; reduce the size of the state", "key", e.key, "revision", e.snapshotAt, "error", FaultSummary(err))
}

// checkDecision validates a decision against the limits. The state is checked only if wantsState is set.
func (cb *commitBuilder) checkDecision(conf *KindConfig, d *Decision, wantsState bool) error {
	if len(d.ActionList) > 0 {
		if err := conf.checkActionList(d); err != nil {
			return badDecision(err)
		}
	}
	if d.Reply != nil {
		if err := event.CheckPayload("reply", d.Reply, "reply_bytes", cb.cfg.Limits.ReplyBytes); err != nil {
			return badDecision(err)
		}
	}
	if wantsState {
		return checkState(d.State, &cb.cfg.Limits)
	}
	return nil
}

// checkState returns an error if a handler's state is malformed or exceeds state_bytes. A nil state is valid.
func checkState(s *event.State, lim *limits.Limits) error {
	if s == nil {
		return nil
	}
	if err := event.CheckPayload("state", &s.Payload, "state_bytes", lim.StateBytes); err != nil {
		return badDecision(err)
	}
	return nil
}

// badDecision converts an error from validating a handler's decision into the error for the command's caller. too_large
// and unsupported are actionable and keep their codes; anything else becomes an internal handler fault.
func badDecision(err error) error {
	e := errs.As(err)
	if e.Code == errs.TooLarge || e.Code == errs.Unsupported {
		return e
	}
	converted := *e
	converted.Code, converted.Message = errs.Internal, "the handler returned an invalid decision: "+e.Message
	return converted.With("reason", "handler_fault")
}
