package entity

import (
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// lastEventID returns the ID of the write's last event.
func (w *write) lastEventID() []byte {
	events := w.append[0].Events
	return events[len(events)-1].ID
}

// accept processes an accepted decision and submits its commit, if it has one. It returns false if it discarded a write
// that the handler has already applied to its session.
func (c *Core) accept(s *binding, e *entity, cmd *command, d *Decision) bool {
	if err := c.checkDecision(d, cmd.call.ReturnState); err != nil {
		c.rejectDecision(s, e, cmd, err)
		return len(d.Events) == 0 && !d.Delete
	}
	c.checkSnapshot(e, d)
	cmd.reply = d.Reply
	if cmd.call.ReturnState {
		cmd.state = d.State
	}
	if len(d.Events) == 0 && !d.Delete {
		c.markDecided(e, cmd)
		return true
	}
	w := &write{cmd: cmd}
	w.append[0].Topic, w.append[0].Key = e.kind.topic, e.bytes
	w.commit.Streams = w.append[:]
	if err := c.prepare(s, e, cmd, d, w); err != nil {
		c.rejectDecision(s, e, cmd, err)
		return false
	}
	n := len(w.append[0].Events)
	w.append[0].Expect = event.Expect{Kind: event.Exact, Revision: e.revision}
	w.call.Commit, w.call.User = &w.commit, w
	if e.last != nil {
		w.commit.RestsOn = e.last.write.lastEventID()
	} else if e.deleted {
		w.commit.RestsOn = e.tombstone // the entity is being recreated
	}
	e.revision += uint64(n)
	e.deleted = d.Delete
	if w.commit.State != nil {
		e.snapshotAt = e.revision
	}
	e.unresolved++
	e.last = cmd
	cmd.write, cmd.events = w, n
	c.markDecided(e, cmd)
	c.out.Commits = append(c.out.Commits, &w.call)
	return true
}

// prepare fills in the events, reply and snapshots of a commit.
func (c *Core) prepare(s *binding, e *entity, cmd *command, d *Decision, w *write) error {
	stamp := event.Stamp{ID: cmd.id, Time: cmd.call.Received, Metadata: cmd.call.Metadata, Cause: cmd.id}
	if s.conf.Events != nil {
		stamp.Declared = s.conf.reads
	}
	events, size, err := c.stamper.Prepare(&stamp, d.Events, d.Delete, w.event[:0], &c.cfg.Limits)
	if err != nil {
		return badDecision(err)
	}
	w.append[0].Events, w.commit.Bytes = events, size
	if id := cmd.call.ID; id != "" {
		w.commit.CommandID, w.commit.Request = append(w.id[:0], id...), &cmd.digest
		w.commit.Reply = d.Reply
		if d.Reply != nil {
			w.commit.Bytes += len(d.Reply.Data)
		}
	}
	if w.commit.State = c.snapshotFor(s, e, d, e.revision+uint64(len(events)), c.cfg.Limits.CommitBytes-w.commit.Bytes); w.commit.State != nil {
		w.commit.Bytes += len(w.commit.State.Data)
		c.addEarlierStates(s, d, w)
	}
	if s.foldsOnce && !w.hasAllStates() {
		return c.errIncomplete()
	}
	if w.commit.Bytes > c.cfg.Limits.CommitBytes {
		return errs.New(errs.TooLarge, "the decision is %d bytes including its reply and state, which exceeds commit_bytes (%d)", w.commit.Bytes, c.cfg.Limits.CommitBytes).With("limit", "commit_bytes")
	}
	return nil
}

// snapshotFor returns the snapshot to store with a commit, or nil if none is due or it does not fit in room bytes.
func (c *Core) snapshotFor(s *binding, e *entity, d *Decision, revision uint64, room int) *event.State {
	if d.Delete {
		return &event.State{Payload: event.Payload{Type: event.Tombstone}}
	}
	if s.conf.Every == 0 || d.State == nil || revision < e.snapshotAt+s.conf.Every {
		return nil
	}
	switch {
	case !s.conf.writes(d.State):
		c.reportStateMismatch(s, e, d.State)
		e.snapshotAt = revision // wait a full snapshot interval before trying again
		return nil
	case len(d.State.Data) > room:
		return nil // it may fit in the next commit
	}
	return d.State
}

// addEarlierStates adds the states after the commit's other events, for a kind that stores every state. It adds none if
// any is missing or they do not fit; they are then folded on demand.
func (c *Core) addEarlierStates(s *binding, d *Decision, w *write) {
	if s.conf.Every != 1 || len(w.append[0].Events) == 1 || c.cfg.EveryState == nil || !c.cfg.EveryState() {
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
		if !s.conf.writes(&states[i]) || c.checkState(&states[i]) != nil {
			return
		}
	}
	w.commit.EarlierStates = states
	if size := w.commit.EarlierBytes(); size <= c.cfg.Limits.CommitBytes-w.commit.Bytes {
		w.commit.Bytes += size
	} else {
		w.commit.EarlierStates = nil
	}
}

// reportStateMismatch reports a state whose type or version was not declared. No handler could load it, so it is not
// stored.
func (c *Core) reportStateMismatch(s *binding, e *entity, is *event.State) {
	c.countFault(e.kind, "state")
	if s.stateMismatchReported {
		return
	}
	s.stateMismatchReported = true
	c.fault(s, Fault{Kind: e.kind.name, Key: e.key, Err: errs.New(errs.Invalid, "the state is %.80q version %d, but the handler declared %q version %d; no snapshot is stored, so loading replays all events; return the declared type and version", is.Type, is.Version, s.conf.State, s.conf.Version)})
}

// checkSnapshot drops a state that is too large to store or cache. The decision remains valid, but loading takes
// longer.
func (c *Core) checkSnapshot(e *entity, d *Decision) {
	err := c.checkState(d.State)
	if err == nil {
		return
	}
	d.State = nil
	e.snapshotAt = e.revision + uint64(len(d.Events)) // wait a full snapshot interval before trying again
	c.countFault(e.kind, "state")
	c.warn(e.kind, "entity snapshot not stored, so loading replays all events; reduce the size of the state", "key", e.key, "revision", e.snapshotAt, "error", err)
}

// checkDecision validates a decision against the limits. The state is checked only if the caller requested it.
func (c *Core) checkDecision(d *Decision, wantsState bool) error {
	if d.Actions > 0 {
		return errs.New(errs.Unsupported, "the decision contains actions, which this version does not support; nothing was written; upgrade Gesta, or remove the actions").With("field", "actions")
	}
	if d.Reply != nil {
		if err := event.CheckPayload("reply", d.Reply, "reply_bytes", c.cfg.Limits.ReplyBytes); err != nil {
			return badDecision(err)
		}
	}
	if wantsState {
		return c.checkState(d.State)
	}
	return nil
}

func (c *Core) checkState(s *event.State) error {
	if s == nil {
		return nil
	}
	if err := event.CheckPayload("state", &s.Payload, "state_bytes", c.cfg.Limits.StateBytes); err != nil {
		return badDecision(err)
	}
	return nil
}

// badDecision converts a validation error for the caller. too_large and unsupported are actionable and keep their
// codes; anything else becomes an internal handler fault.
func badDecision(err error) error {
	e := errs.As(err)
	if e.Code == errs.TooLarge || e.Code == errs.Unsupported {
		return e
	}
	converted := *e
	converted.Code, converted.Message = errs.Internal, "the handler returned an invalid decision: "+e.Message
	return converted.With("reason", "handler_fault")
}
