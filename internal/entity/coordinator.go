package entity

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// coordinator runs the transactions that this node has received; see "Transactions" in DESIGN.md. It stores nothing,
// so its loss needs no recovery.
type coordinator struct {
	*env
	out      *output
	entities *entityTable
	exec     *executor

	active  map[*transaction]struct{}
	delayed []*transaction // those that wait for their next attempt
}

// progress notifies the coordinator that a call of one of its transactions has reserved its entity or has a result.
type progress struct {
	call     *Call
	reserved bool
}

// begin starts a transaction.
func (c *coordinator) begin(tx *transaction) {
	c.active[tx] = struct{}{}
	c.attempt(tx)
}

// attempt starts to reserve a transaction's entities, once all of them have a handler that fits.
func (c *coordinator) attempt(tx *transaction) {
	tx.id = ReservationID{Coordinator: c.cfg.IDPrefix, Attempt: c.newID()}
	tx.next, tx.failed, tx.failure, tx.rejected = 0, len(tx.Commands), nil, false
	for i := range tx.participants {
		p := &tx.participants[i]
		p.node = c.defaultOwner(p.kind, p.key)
		p.profile = 0
		f := c.directory.fleet(p.kind)
		if f != noFleet && (tx.attempts > 0 || !f.leavesNoChoice(p.node)) { // an owner may have declined the last attempt
			p.route(f)
		}
		p.local = p.node == localNode
		if p.local && f == noFleet {
			tx.fail(p.commands[0], errNoHandler(&kind{name: p.kind}, p.key), false)
		}
	}
	switch {
	case tx.failure == nil:
		c.reserveNext(tx)
	case c.now.Sub(tx.Commands[0].Received) < handlerWaitTimeout && c.now.Add(2*TickInterval).Before(tx.deadline()):
		c.delay(tx, 0)
	default:
		c.conclude(tx)
	}
}

// reserveNext sends the first command of the next entity, or concludes the attempt if all commands have a result. It
// skips entities that cannot affect the outcome because an earlier command has failed.
func (c *coordinator) reserveNext(tx *transaction) {
	for tx.next < len(tx.participants) {
		p := &tx.participants[tx.next]
		tx.next++
		switch {
		case p.failure != nil: // retained from the previous attempt
			tx.fail(p.commands[p.answered-1], p.failure, p.rejected)
		case p.answered == 0 && p.commands[0] < tx.failed:
			tx.deciding++
			p.sent, p.startedAt = true, c.now
			c.send(p)
			return
		}
	}
	if tx.deciding == 0 {
		c.conclude(tx)
	}
}

// send passes a participant's next command to its owner.
func (c *coordinator) send(p *participant) {
	if p.local {
		c.exec.execute(p.nextCall())
	} else {
		p.tx.markStarted()
		c.out.step.Peers = append(c.out.step.Peers, PeerRequest{Node: p.node, Call: p.nextCall()})
	}
}

// proceed processes the progress of a call. Entities are reserved strictly in order, which prevents deadlocks. Those on
// this node decide in parallel, because the next is requested as soon as one is reserved.
func (c *coordinator) proceed(ev progress) {
	p := ev.call.Part.participant
	tx := p.tx
	if tx.done {
		return
	}
	finished := false
	if ev.reserved {
		tx.markStarted()
		p.startedAt = c.now
	} else if p.record(ev.call); p.failure == nil && p.answered < len(p.commands) {
		c.send(p)
	} else {
		finished, p.slow = true, c.now.Sub(p.startedAt) >= Lease
		if tx.deciding--; p.failure != nil {
			tx.fail(p.commands[p.answered-1], p.failure, p.rejected)
		}
	}
	if tx.next == p.index+1 || finished && tx.next == len(tx.participants) {
		c.reserveNext(tx)
	}
}

// conclude submits the commit of an attempt whose commands have their results, or the validation of its failure.
func (c *coordinator) conclude(tx *transaction) {
	if tx.isAbandoned() {
		c.abort(tx)
		c.end(tx, ErrCanceled())
		return
	}
	if after, again := retryDelay(tx.failure); again || slices.ContainsFunc(tx.participants, participant.lostBase) {
		c.abort(tx)
		c.retry(tx, after, nil)
		return
	}
	if !c.now.Before(tx.deadline()) {
		c.abort(tx)
		c.expire(tx)
		return
	}
	call := &event.Call{Deadline: tx.deadline(), User: tx}
	if tx.failure == nil {
		call.Commit, tx.failure = tx.commit(&c.cfg.Limits)
	}
	if tx.failure != nil {
		if call.Commit = tx.validation(); !tx.rejected {
			c.abort(tx)
		}
	}
	c.out.step.Commits = append(c.out.step.Commits, call)
	for i := range tx.participants {
		if r := tx.participants[i].reservation; r != nil && tx.failure == nil {
			c.exec.submitted(r)
		}
	}
}

// retryDelay reports whether the error of a command calls for another attempt, and after how long.
func retryDelay(err error) (after time.Duration, again bool) {
	if errs.CodeOf(err) != errs.Unavailable {
		return 0, false
	}
	switch details := errs.As(err).Details; details["reason"] {
	case reasonRetry:
		after, _ = time.ParseDuration(details[retryAfterDetail])
		return after, true
	case ReasonMoved:
		return TickInterval, true
	}
	return 0, false
}

// committed processes the log's outcome for a transaction's commit or validation.
func (c *coordinator) committed(tx *transaction, call *event.Call) {
	if tx.done {
		return
	}
	valid := call.Err == nil && !call.Outcome.Duplicate
	for i := range tx.participants {
		p := &tx.participants[i]
		keep, at := valid && p.changesNothing(), position.Position{}
		if valid && tx.failure == nil && len(p.stream.Events) > 0 {
			written := &call.Outcome.Streams[p.checked]
			keep, at = written.FirstRevision == p.stream.Expect.Revision+1, call.Outcome.Position
			at.Offset = written.LastOffset
		}
		c.release(p, keep, at)
	}
	switch code := errs.CodeOf(call.Err); {
	case code == errs.Conflict:
		c.retry(tx, 0, errs.As(call.Err))
	case code == errs.UnknownOutcome && len(call.Commit.Streams) == 0:
		c.end(tx, errs.New(errs.Unavailable, "the leader of the shard did not respond; nothing was written; retry later"))
	case call.Err != nil:
		c.end(tx, tx.commitError(call.Err))
	case valid && tx.failure != nil:
		c.end(tx, tx.failure)
	default:
		tx.SetOutcome(&call.Outcome)
		c.end(tx, tx.Err)
	}
}

// changesNothing reports whether the participant's commands are known to have left its entity's state as it was.
func (p *participant) changesNothing() bool {
	return len(p.stream.Events) == 0 && (p.failure == nil || p.rejected)
}

// abort releases the entities of an attempt that will not be committed.
func (c *coordinator) abort(tx *transaction) {
	for i := range tx.participants {
		p := &tx.participants[i]
		c.release(p, p.changesNothing(), position.Position{})
	}
}

// release ends a participant's reservation, if it may have one. keep and at are as in Release.
func (c *coordinator) release(p *participant, keep bool, at position.Position) {
	switch {
	case p.reservation != nil:
		c.exec.resolve(p.reservation, keep, at)
	case p.sent && !p.local:
		m := &Release{Kind: p.kind, Key: p.key, Reservation: p.tx.id, Keep: keep}
		if at.Shard != 0 {
			m.Position = at.String()
		}
		c.out.step.Peers = append(c.out.step.Peers, PeerRequest{Node: p.node, Release: m})
	}
	p.reservation, p.sent = nil, false
}

// retry starts another attempt. After a conflict, it retains the decisions of slow handlers on other entities: waiting
// for them again would outlast the same leases. The next commit still requires those entities to be unchanged.
func (c *coordinator) retry(tx *transaction, after time.Duration, conflict *errs.Error) {
	for i := range tx.participants {
		p := &tx.participants[i]
		if conflict == nil || !p.slow || p.speculative || p.failure != nil && !p.rejected || conflict.Details["topic"] == p.kind && conflict.Details["key"] == p.key {
			p.decisions = decisions{}
		}
	}
	if tx.attempts++; after > 0 || tx.attempts >= maxConflictRetries {
		c.delay(tx, after)
	} else {
		c.attempt(tx)
	}
}

// delay makes a transaction wait for the first tick after the given time has elapsed.
func (c *coordinator) delay(tx *transaction, after time.Duration) {
	tx.due = c.now.Add(after)
	c.delayed = append(c.delayed, tx)
}

// resumeDelayed starts the attempts that are due, and fails the delayed transactions whose deadline has passed.
func (c *coordinator) resumeDelayed() {
	delayed := c.delayed
	c.delayed = nil
	for _, tx := range delayed {
		switch {
		case tx.isAbandoned():
			c.end(tx, ErrCanceled())
		case !c.now.Before(tx.deadline()):
			c.expire(tx)
		case c.now.Before(tx.due):
			c.delayed = append(c.delayed, tx)
		default:
			c.attempt(tx)
		}
	}
}

// expire fails a transaction whose deadline has passed before its commit was submitted.
func (c *coordinator) expire(tx *transaction) {
	switch after, again := retryDelay(tx.failure); {
	case !again && errs.CodeOf(tx.failure) == errs.Unavailable:
		c.end(tx, tx.failure)
	case after > 0 && errs.As(tx.failure).Details["reason"] == reasonRetry: // the message has the handler's reason
		c.end(tx, errs.New(errs.Unavailable, "%s", errs.As(tx.failure).Message))
	default:
		c.end(tx, errs.New(errs.Unavailable, "deadline exceeded in attempt %d of the transaction; nothing was written; retry later", tx.attempts+1))
	}
}

// end answers a transaction, and reports its commands to the metrics.
func (c *coordinator) end(tx *transaction, err error) {
	tx.done, tx.Err = true, err
	delete(c.active, tx)
	for _, call := range tx.Commands {
		c.cfg.Listener.callDone(call, c.now, tx.Repeated, err)
	}
	c.out.step.Finished = append(c.out.step.Finished, tx.Transaction)
}

// halt answers all transactions. Any of them may have a commit in flight.
func (c *coordinator) halt() {
	for tx := range c.active {
		c.end(tx, errs.New(errs.UnknownOutcome, "the node stopped while the transaction was executing; it may have been committed; retry with the same ID"))
	}
	c.delayed = nil
}
