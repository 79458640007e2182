package entity

import (
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// A command that no attached build fits waits outside its entity's queue, so that it does not delay the others.

// decline handles a command that has left its entity's queue because this node has no handler for it. err is the cause.
func (x *executor) decline(cmd *command, err error) {
	switch {
	case errs.CodeOf(err) == errs.Invalid, cmd.call.isExactRead():
		x.commands.end(cmd, Outcome{}, err)
	case isMoved(err), cmd.call.Part != nil: // a transaction waits at its coordinator, without reservations
		if !cmd.responded {
			stats := x.crashes.statsOf(cmd)
			cmd.call.Crashes = stats.forwarded()
		}
		x.commands.end(cmd, Outcome{}, errMoved(cmd.requirements()))
	default:
		cmd.phase = phaseUnfit
		cmd.err = err
		x.unfit = append(x.unfit, cmd)
		x.lookUpUnfit(cmd)
	}
}

// isMoved reports whether err, which may be nil, has ReasonMoved.
func isMoved(err error) bool {
	return err != nil && errs.CodeOf(err) == errs.Unavailable && errs.As(err).Details["reason"] == ReasonMoved
}

// lookUpUnfit asks the log whether a waiting command is a duplicate, which needs no build.
func (x *executor) lookUpUnfit(cmd *command) {
	if cmd.call.ID != "" && cmd.call.Command != "" {
		lookup := event.Lookup{Topic: cmd.entity.kind.topic, Key: cmd.entity.keyBytes, IDs: []string{cmd.call.ID}}
		x.out.step.Confirms = append(x.out.step.Confirms, &Confirmation{Lookup: lookup, commands: []*command{cmd}})
	}
}

// lookedUpUnfit processes the result of lookUpUnfit.
func (x *executor) lookedUpUnfit(q *Confirmation) {
	if cmd := q.commands[0]; cmd.phase == phaseUnfit && q.Err == nil && len(q.Results) > 0 {
		x.commands.endDuplicate(cmd, &q.Results[0].Outcome, q.Results[0].Digest)
		x.entities.markIdle(cmd.entity)
	}
}

// resumeUnfit returns the waiting commands of a kind to the front of their queues, in their original order.
func (x *executor) resumeUnfit(k *kind) {
	var resumed []*entity
	for _, cmd := range slices.Backward(x.unfit) {
		e := cmd.entity
		if e.kind != k || cmd.phase != phaseUnfit {
			continue
		}
		var front commandQueue
		if e.holder != nil && e.holder.pending != nil && e.holder.pending == e.queue.first {
			front.push(e.queue.pop())
		}
		cmd.phase = phaseQueued
		cmd.err = nil
		front.push(cmd)
		e.queue.pushFront(&front)
		resumed = append(resumed, e)
	}
	x.pruneUnfit()
	for _, e := range slices.Backward(resumed) {
		x.advance(e)
	}
}

// expireUnfit fails the commands that have waited too long for a build.
func (x *executor) expireUnfit() {
	for _, cmd := range x.unfit {
		if cmd.phase == phaseUnfit && cmd.call.hasWaitedForHandler(x.now) {
			x.commands.end(cmd, Outcome{}, cmd.err)
			x.entities.markIdle(cmd.entity)
		}
	}
	x.pruneUnfit()
}

// pruneUnfit removes the commands that no longer wait from the list.
func (x *executor) pruneUnfit() {
	x.unfit = slices.DeleteFunc(x.unfit, func(cmd *command) bool { return cmd.phase != phaseUnfit })
}
