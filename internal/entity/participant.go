package entity

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// transaction is the coordinator's state for one Transaction.
type transaction struct {
	*Transaction
	digest       [32]byte
	participants []participant // in the order of (kind, key), in which they are reserved
	results      []event.Result
	attempts     int
	due          time.Time // when a delayed transaction makes its next attempt
	started      bool      // see markStarted
	done         bool

	// The fields below describe the current attempt.
	id       ReservationID
	next     int   // index of the next participant to reserve
	deciding int   // number of participants that have undecided commands
	failed   int   // index of the first command that failed, or the number of commands
	failure  error // its error
	// rejected is set if failure depends on the entities' states, so that it must be validated.
	rejected bool
}

// participant is an entity of a transaction.
type participant struct {
	tx        *transaction
	index     int // in tx.participants
	kind, key string
	commands  []int // indexes in tx.Commands, ascending

	local       bool
	node        uint64       // the owner, unless local is set
	profile     uint64       // see Part.Profile
	reservation *reservation // if local is set, once the entity is reserved
	sent        bool         // the owner has a command and needs a release
	startedAt   time.Time

	decisions
}

// decisions accumulates the results of a participant's commands in one attempt.
type decisions struct {
	answered    int          // number of commands that have a result
	stream      event.Append // the entity's events, or its guard; Topic is nil before the first decision
	actions     []event.Append
	needsStates bool
	failure     error // of the last answered command
	rejected    bool  // failure depends on the entity's state
	slow        bool  // deciding took longer than the lease
	speculative bool  // the decisions may rest on commits that were not stored yet
	checked     int   // index of stream for Commit.Checked
}

// newTransaction groups the commands of t by entity.
func newTransaction(t *Transaction, digest [32]byte) *transaction {
	n := len(t.Commands)
	tx := &transaction{Transaction: t, digest: digest, participants: make([]participant, 0, n), results: make([]event.Result, n)}
	order := make([]int, n)
	for i := range order {
		order[i] = i
	}
	compare := func(i, j int) int {
		return cmp.Or(cmp.Compare(t.Commands[i].Kind, t.Commands[j].Kind), cmp.Compare(t.Commands[i].Key, t.Commands[j].Key))
	}
	slices.SortStableFunc(order, compare)
	for start, end := 0, 1; start < n; end++ {
		if end == n || compare(order[start], order[end]) != 0 {
			c := t.Commands[order[start]]
			tx.participants = append(tx.participants, participant{tx: tx, index: len(tx.participants), kind: c.Kind, key: c.Key, commands: order[start:end]})
			start = end
		}
	}
	return tx
}

// deadline returns when the transaction's caller stops waiting.
func (tx *transaction) deadline() time.Time { return tx.Commands[0].Deadline }

// markStarted records that a command has reserved its entity or has been forwarded. A later cancellation has no effect, so
// a caller that gives up on a slow handler finds the outcome when it retries.
func (tx *transaction) markStarted() { tx.started = !tx.isAbandoned() }

// isAbandoned reports whether the transaction was canceled before it started.
func (tx *transaction) isAbandoned() bool { return !tx.started && tx.canceled.Load() }

// fail records the error of the command with index i, unless an earlier command has failed.
func (tx *transaction) fail(i int, err error, rejected bool) {
	if i < tx.failed {
		tx.failed, tx.failure, tx.rejected = i, tx.CommandError(i, err), rejected
	}
}

// lostBase reports whether the participant decided on top of pending commits, and its reservation has ended since. Those
// commits may have failed and been retried. A retry reuses their event IDs, so the shard would not detect it.
func (p participant) lostBase() bool { return p.speculative && p.reservation.resolved }

// route replaces the default owner in p.node with that of a build that fits all the participant's commands. They need
// one session, since each is decided on the uncommitted events of the earlier ones. If no build fits, the attempt fails.
func (p *participant) route(f *fleet) {
	var calls []*Call
	for _, index := range p.commands {
		call := p.tx.Commands[index]
		if !call.Strict && !f.supports(call.Command) {
			break // the owner reports that, unless an earlier command fails
		}
		calls = append(calls, call)
	}
	if len(calls) == 0 {
		return
	}
	if best := f.route(p.node, calls...); best != nil {
		p.node = best.node
		if len(calls) > 1 && !best.assumed {
			p.profile = best.Profile
		}
		return
	}
	for i, call := range calls {
		if f.route(p.node, call) == nil {
			p.tx.fail(p.commands[i], f.errUnfit(call.requirements()), false)
			return
		}
	}
	err := errNoFittingBuild(calls[0], "fits all the transaction's commands for %s/%s; nothing was executed; "+
		"start a build that declares all of them with their fields", p.kind, p.key)
	p.tx.fail(p.commands[0], err, false)
}

// nextCall returns the call for the participant's next command. Its ID contains the command's index, so the IDs of its
// events differ from those of the entity's other commands.
func (p *participant) nextCall() *Call {
	i := p.commands[p.answered]
	c, both := p.tx.Commands[i], new(struct {
		Call
		part Part
	})
	both.part = Part{Reservation: p.tx.id, Continues: p.answered > 0, Holds: p.index > 0, Retry: p.tx.attempts > 0, Profile: p.profile, participant: p}
	both.Call = Call{
		Request: c.Request, Received: c.Received, Deadline: c.Deadline, ClockShift: c.ClockShift, Part: &both.part,
		Unreadable: c.Unreadable,
	}
	both.ID = p.tx.ID + "/" + strconv.Itoa(i)
	return &both.Call
}

// record adds the result of the participant's next command.
func (p *participant) record(call *Call) {
	i, part := p.commands[p.answered], call.Part
	p.answered++
	p.failure, p.rejected = call.Err, part.Commit != nil
	switch {
	case errs.CodeOf(call.Err) == errs.UnknownOutcome: // an owner never commits a part
		p.failure = errs.New(errs.Unavailable, "the handler for %s did not decide the command in time; nothing was written; retry later", p.kind)
	case isMoved(call.Err):
		for _, index := range p.commands {
			learned := p.tx.Commands[index].Unreadable.Learn(errs.As(call.Err).Details)
			if learned {
				p.failure = errRetry() // the next attempt can choose better at once
			}
		}
	case part.Commit == nil:
	case p.answered > 1 && part.Commit.Checked(0).Expect.Revision != p.tx.results[p.commands[p.answered-2]].Revision:
		p.failure, p.rejected = errRetry(), false // the entity was reloaded between its commands
	default:
		if errs.CodeOf(call.Err) == errs.Conflict && len(p.stream.Events) > 0 {
			p.failure = p.errOwnConflict(call.Expected)
		}
		p.tx.results[i] = event.Result{Reply: call.Outcome.Reply, Revision: call.Outcome.Revision, Events: call.Outcome.Events}
		p.needsStates = p.needsStates || part.NeedsStates
		p.merge(part.Commit)
	}
	if n := len(p.stream.Events); p.failure == nil && p.answered < len(p.commands) && n > 0 && p.stream.Events[n-1].EndsStream() {
		p.answered++
		p.failure = errs.New(errs.Gone, "entity %s/%s is deleted by an earlier command of the transaction; nothing was written", p.kind, p.key)
	}
}

// errOwnConflict returns the error for an unmet expected revision of a command that follows the entity's own events in
// the transaction. It replaces the owner's error, whose revision counts those events although they are never stored.
func (p *participant) errOwnConflict(expected uint64) error {
	stored := p.stream.Expect.Revision
	conflict := errs.New(errs.Conflict, "entity %s/%s is at revision %d, and earlier commands of the transaction would advance it to %d, but the command expects revision %d; nothing was written; set the expected revision only on the entity's first command",
		p.kind, p.key, stored, stored+uint64(len(p.stream.Events)), expected).With("topic", p.kind).With("key", p.key).With("actual_revision", strconv.FormatUint(stored, 10))
	if stored > expected {
		conflict = conflict.With("lasting", "true")
	}
	return conflict
}

// merge adds the commit of one decision to those of the entity's earlier commands.
func (d *decisions) merge(part *event.Commit) {
	s, next := &d.stream, part.Checked(0)
	switch {
	case s.Topic == nil:
		*s = *next
	case len(next.Events) > 0:
		s.Claims = next.Claims
		earlier := slices.Clip(s.EarlierStates)
		if s.State != nil {
			earlier = append(earlier, *s.State)
		}
		s.Events, s.State, s.EarlierStates = append(slices.Clip(s.Events), next.Events...), next.State, append(earlier, next.EarlierStates...)
		if s.State == nil || len(s.EarlierStates) != len(s.Events)-1 {
			s.EarlierStates = nil
		}
	}
	for i := 1; i < len(part.Streams); i++ {
		all := event.Commit{Streams: d.actions}
		addAction(&all, &event.Commit{Streams: part.Streams[i : i+1]})
		d.actions = all.Streams
	}
}

// emptyCommit returns a commit with the transaction's identity.
func (tx *transaction) emptyCommit() *event.Commit {
	return &event.Commit{CommandID: []byte(tx.ID), Request: &tx.digest, Transaction: &event.Transaction{}}
}

// commit returns the commit that stores the decisions of all commands. The entities are in the order of their first
// commands. If it is too large with the snapshots that are due, it has only those that are required.
func (tx *transaction) commit(lim *limits.Limits) (*event.Commit, error) {
	c := tx.emptyCommit()
	c.Caller = tx.Commands[0].Caller
	ordered := make([]*participant, len(tx.Commands))
	for i := range tx.participants {
		ordered[tx.participants[i].commands[0]] = &tx.participants[i]
	}
	ordered = slices.DeleteFunc(ordered, func(p *participant) bool { return p == nil })
	c.Streams = make([]event.Append, 0, len(ordered))
	for _, p := range ordered {
		if len(p.stream.Events) > 0 {
			p.checked, c.Streams = len(c.Streams), append(c.Streams, p.stream)
		}
	}
	for _, p := range ordered {
		c.Streams = append(c.Streams, p.actions...)
	}
	c.Transaction.Results, c.Transaction.Streams = tx.results, make([]int, len(tx.Commands))
	for _, p := range ordered {
		if len(p.stream.Events) == 0 {
			p.checked, c.Guards = c.NumChecked(), append(c.Guards, p.stream)
		}
		for _, i := range p.commands {
			c.Transaction.Streams[i] = p.checked
		}
	}
	if c.MeasureTransaction(lim) == nil {
		return c, nil
	}
	for _, p := range ordered {
		if s := c.Checked(p.checked); s.State != nil && !p.needsStates {
			if s.EarlierStates = nil; s.State.Type != event.Tombstone {
				s.State = nil
			}
		}
	}
	return c, c.MeasureTransaction(lim)
}

// validation returns the commit that must be accepted before the transaction's failure is reported. It writes nothing.
// It finds an earlier execution of the transaction and, for a rejection, requires that the entities of the commands up
// to the rejected one are unchanged.
func (tx *transaction) validation() *event.Commit {
	c := tx.emptyCommit()
	for i := range tx.participants {
		p := &tx.participants[i]
		g := event.Append{Topic: []byte(p.kind), Key: []byte(p.key)}
		if tx.rejected && p.commands[0] <= tx.failed {
			g.Expect, g.ExpectedID = p.stream.Expect, p.stream.ExpectedID
		}
		c.Guards = append(c.Guards, g)
	}
	return c
}
