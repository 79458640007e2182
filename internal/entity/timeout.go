package entity

import (
	"cmp"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// A single-threaded process that hangs on one command cannot answer any other. Its tasks and entities therefore move to
// other processes until it responds again.

// checkTimeouts ends the tasks that their handlers have not answered within the kind's timeout.
func (p *handlerPool) checkTimeouts() {
	for _, a := range slices.Clone(p.attachments) {
		var late []*activeTask
		for _, t := range a.tasks {
			if t.overdue(p.now) {
				late = append(late, t)
			}
		}
		if len(late) > 0 {
			slices.SortFunc(late, func(x, y *activeTask) int { return cmp.Compare(x.id, y.id) })
			p.endOverdue(a, late)
		}
	}
}

// endOverdue fails late, the overdue tasks of process a, oldest first. A process that has answered nothing since the
// first of them was sent is either hung or folding a long history. In both cases, its entities move to other processes.
// A hang also counts as a crash.
func (p *handlerPool) endOverdue(a *Attachment, late []*activeTask) {
	silent := a.lastResponse <= late[0].startedAt
	if silent && !a.foldsLongHistory(p.now) {
		p.crashes.recordCrash(a, late, nil, a.hung)
		a.hung = true
	}
	for _, t := range late {
		p.timeOutTask(t)
	}
	if silent {
		p.markUnresponsive(a)
	}
}

// timeOutTask fails the commands or the fold of a task that its handler did not answer in time. The commands of a
// broken entity are requeued instead.
func (p *handlerPool) timeOutTask(t *activeTask) {
	t.remove()
	err := errs.New(errs.Unavailable, "handler %s did not respond within %v; nothing was written; retry, or check the handler", t.binding.attachment.name, t.binding.conf.Timeout.Round(time.Millisecond)).With("reason", "handler_timeout")
	if t.fold != nil {
		p.folds.end(t.fold, nil, err)
		return
	}
	t.abandonSession()
	t.entity.slowToFold = t.entity.slowToFold || t.hasEvents
	if t.entity.broken {
		t.entity.requeue(&t.commands)
		p.exec.advance(t.entity)
		return
	}
	p.exec.failTask(t, err)
	p.exec.respond(t.entity)
	p.exec.advance(t.entity)
	p.scheduleKind(t.binding)
}

// markUnresponsive moves the entities of an unresponsive process to its peers, if it has any. It sends the process an
// empty task to detect its recovery. A process in which only one command hangs answers that immediately.
func (p *handlerPool) markUnresponsive(a *Attachment) {
	if a.unresponsive || !slices.ContainsFunc(a.bindings, (*binding).hasPeers) {
		return
	}
	p.cfg.Logger.Warn("handler is unresponsive; routing its entities to other handlers until it recovers", "process", a.name)
	a.unresponsive = true
	p.publishReport()
	p.reassign(a)
	p.folds.probe(a.bindings[0])
	for _, t := range a.sortedTasks() {
		if t.fold == nil && !t.loadOnly && t.binding.hasPeers() {
			t.remove()
			t.abandonSession()
			t.entity.requeue(&t.commands)
			p.exec.advance(t.entity)
		}
	}
}

// markResponsive makes a process that was unresponsive, and has now sent a result, eligible for its entities again.
func (p *handlerPool) markResponsive(a *Attachment) {
	a.unresponsive = false
	p.publishReport()
	p.reassign(a)
}
