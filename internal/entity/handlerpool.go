package entity

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// handlerPool owns the attached handler processes. It tracks their credit and their tasks in flight, routes their
// results to the executor or the foldRunner, and reassigns work when a process joins, leaves or stops responding.
type handlerPool struct {
	*env
	out      *output
	faults   *faultReporter
	breakers *circuitBreakers
	entities *entityTable
	commands *commandTable
	crashes  *crashMonitor
	folds    *foldRunner
	exec     *executor

	attachments []*Attachment     // in order of attachment
	drainReason string            // if set, all handlers are drained once the core is idle
	configured  func(*KindConfig) // called when a kind's configuration is set
}

// Attach registers a handler process for the kinds in its Hello, and resumes the work that was waiting for one. It
// returns errs.Exists if another service serves one of the kinds, and errs.Invalid for a ticket that is not valid here.
func (p *handlerPool) Attach(h *Hello) (*Attachment, error) {
	for i := range h.Kinds {
		if k := p.entities.kinds[h.Kinds[i].Name]; k != nil && k.attached > 0 && k.service != h.Service {
			return nil, ErrServiceConflict(k.name, k.service, h.Service)
		}
	}
	a := &Attachment{hello: h, id: p.newID(), credit: h.Credit, tasks: map[uint64]*activeTask{}, loads: map[*LoadRequest]struct{}{}}
	identity, err := p.identify(a)
	if err != nil {
		return nil, err
	}
	a.name = identity.Name
	a.hash = identity.Seed
	a.processID = identity.processID()
	a.shared = a.isSecondary()
	if h.AcceptsInvitations && !a.isSecondary() && p.cfg.Shards != nil {
		a.invitations = map[string]invitationSchedule{}
	}
	for i := range h.Kinds {
		k := p.entities.kind(h.Kinds[i].Name)
		if k.attached == 0 {
			k.servedSince = p.now
		}
		k.service = h.Service
		k.attached++
		b := &binding{attachment: a, kind: k, conf: &h.Kinds[i], profile: newProfile(&h.Kinds[i])}
		b.process = process{
			ID: identity.ID, Primary: identity.Primary, Seed: a.hash, Name: a.name, Build: h.Build, Service: h.Service,
			Profile: b.profile.ID, Unreadable: b.conf.unreadable, States: b.conf.stateEncoding(),
			Converts: len(b.conf.oldStates().Versions) > 0,
		}
		b.quota = k.quotaOf(identity.node)
		a.bindings = append(a.bindings, b)
		if p.cfg.Refold {
			k.suspendHandlers()
		}
		k.bindings = append(k.bindings, b)
		k.crashedAt, k.failedTrials = time.Time{}, 0
		p.rebalance(k)
		if !a.isSecondary() {
			p.warnRollbackLimits(b)
			p.warnEventFieldConflicts(b)
		}
	}
	p.attachments = append(p.attachments, a)
	p.cfg.Logger.Log(context.Background(), a.logLevel(), "handler attached",
		"service", h.Service, "build", h.Build, "process", a.name, "kinds", len(h.Kinds))
	p.notifyAttached()
	p.reconcileSecondaries()
	return a, nil
}

// identify returns the IDs, name, seed and node of a new attachment. A secondary inherits them from its primary.
func (p *handlerPool) identify(a *Attachment) (process, error) {
	id := mix(hashOf(p.cfg.IDPrefix) + a.id)
	if a.isSecondary() {
		primary, err := p.primaryOf(a.hello)
		return process{ID: id, Primary: primary.ID, Name: primary.Name, Seed: primary.Seed, node: primary.node}, err
	}
	name := p.uniqueName(a)
	seed := hashOf(name)
	if p.cfg.Shards != nil { // processes on different nodes can have the same name
		seed = hashOf(p.cfg.Shards.NodeName() + "/" + name)
	}
	return process{ID: id, Name: name, Seed: seed}, nil
}

// uniqueName returns a name for a process that no other process of its kinds has. Entities are placed by that name, so
// a process that reattaches with the same Hello.Process gets the same entities again.
func (p *handlerPool) uniqueName(a *Attachment) string {
	name := a.hello.Process
	if name == "" {
		name = a.hello.Service + "-" + strconv.FormatUint(a.id, 10)
	}
	for i := range a.hello.Kinds {
		for _, b := range p.entities.kind(a.hello.Kinds[i].Name).bindings {
			if b.attachment.name == name && !b.attachment.isSecondary() {
				return fmt.Sprintf("%s#%d", name, a.id)
			}
		}
	}
	return name
}

// Result processes a result from handler a. It looks up the task, passes the result to the executor or the foldRunner,
// and starts work that was waiting for the task's concurrency slot. A result for a task that is not in flight is
// reported as a fault.
func (p *handlerPool) Result(a *Attachment, r *Result) {
	lastResponse := a.lastResponse
	if a.lastResponse, a.hung = p.now.UnixNano(), false; a.unresponsive && !a.detached {
		p.markResponsive(a)
	}
	t := a.tasks[r.TaskID]
	if t == nil {
		if !a.detached {
			p.out.evictLate(a, r.TaskID)
			p.faults.report(a.bindings[0], Fault{TaskID: r.TaskID, Err: errs.New(errs.Invalid, "received a result for task %d, which is not in flight: it was already answered, timed out or never existed", r.TaskID)})
		}
		return
	}
	t.remove()
	defer p.exec.nextTrial(t.binding.kind)
	switch {
	case t.id == a.probeID:
		for _, b := range a.bindings {
			defer p.exec.resumeDeferred(b.kind)
		}
	case r.Lost && (!r.Away || lastResponse <= t.startedAt): // a slow task is not a hang if others were answered meanwhile
		p.crashes.recordCrash(a, []*activeTask{t}, nil, false)
	case !r.Lost && !r.Away && !r.Missing && (t.fold == nil || !t.fold.finished):
		p.crashes.clearTask(t)
	}
	switch {
	case r.Lost && !r.Away:
		p.requeueTask(t)
	case t.loadOnly:
		p.exec.historyFolded(t, r)
	case t.fold != nil:
		p.folds.processResult(t, r)
	case t.entity.broken || t.session != t.entity.session:
		t.entity.requeue(&t.commands)
		p.exec.advance(t.entity)
	default:
		p.exec.processResult(t, r)
		p.exec.respond(t.entity)
		p.exec.advance(t.entity)
	}
	p.scheduleKind(t.binding)
}

// Grant adds credit, allowing that many more commands to be sent to a handler.
func (p *handlerPool) Grant(a *Attachment, credit int) {
	if a.detached {
		return
	}
	a.credit = min(a.credit+credit, maxCredit)
	p.scheduleAttachment(a)
}

// Drain stops sending tasks to a handler, and notifies it after the last one. Its entities move to other handlers as
// their tasks finish.
func (p *handlerPool) Drain(a *Attachment, reason string) {
	if a.draining || a.detached {
		return
	}
	if reason == "" {
		reason = "requested by the handler"
	}
	a.draining = true
	defer p.notifyAttached()
	p.cfg.Logger.Log(context.Background(), a.logLevel(), "draining handler", "process", a.name, "reason", reason)
	p.unbind(a)
	a.frame.Drain = reason // delivered after the frame's tasks
	p.out.markDirty(a)
}

// DrainWhenIdle arranges for all handlers to be drained as soon as no command or fold is pending. It is used before the
// node shuts down. reason is sent to the handlers.
func (p *handlerPool) DrainWhenIdle(reason string) {
	p.drainReason = reason
	p.drainIfIdle()
}

// drainIfIdle drains all handlers if DrainWhenIdle has been called and no command or fold is pending.
func (p *handlerPool) drainIfIdle() {
	if p.drainReason == "" || p.commands.pending.first != nil || len(p.folds.active) > 0 {
		return
	}
	for _, a := range slices.Clone(p.attachments) {
		p.Drain(a, p.drainReason)
	}
}

// unbind removes a handler from the candidates of its kinds, and moves the work that waits for it to other handlers.
func (p *handlerPool) unbind(a *Attachment) {
	for _, b := range a.bindings {
		b.kind.removeHandler(b)
	}
	p.reassign(a)
}

// Lost is like Detach, for a handler that disconnected unexpectedly. Its tasks in flight are suspected of crashing it.
func (p *handlerPool) Lost(a *Attachment, reason string) { p.detach(a, reason, true) }

// Detach removes a handler and requeues its tasks in flight for other handlers.
func (p *handlerPool) Detach(a *Attachment, reason string) { p.detach(a, reason, false) }

// detach implements Lost and Detach.
func (p *handlerPool) detach(a *Attachment, reason string, crashed bool) {
	if a.detached {
		return
	}
	if a.detached = true; a.cancel != nil {
		a.cancel()
	}
	p.attachments = slices.DeleteFunc(p.attachments, func(o *Attachment) bool { return o == a })
	tasks := a.sortedTasks()
	a.frame = Frame{}
	if crashed { // first, so that no suspect is reassigned without a trial
		p.crashes.recordCrash(a, tasks, a.loads, a.hung)
	}
	if !a.draining {
		a.draining = true
		p.unbind(a)
	}
	for _, t := range tasks {
		p.requeueTask(t)
	}
	parts := a.parts
	a.parts = nil
	for _, l := range parts {
		l.release()
		if l.fold != nil {
			p.folds.start(l.fold)
		} else {
			p.exec.advance(l.entity)
		}
	}
	for _, b := range a.bindings {
		p.breakers.report(b, false)
		p.scheduleKind(b) // its concurrency slots are free now
		p.exec.nextTrial(b.kind)
		b.kind.attached--
		p.entities.removeKindIfUnused(b.kind)
	}
	p.cfg.Logger.Log(context.Background(), a.logLevel(), "handler detached",
		"process", a.name, "reason", reason, "tasks", len(tasks))
	p.notifyAttached()
}

// Displace detaches the handlers of a kind unless they belong to service. It resolves the case in which two services
// attached for one kind on different nodes, and the cluster chose service.
func (p *handlerPool) Displace(kind, service string) {
	k := p.entities.kinds[kind]
	if k == nil || k.attached == 0 || k.service == service {
		return
	}
	for _, a := range slices.Clone(p.attachments) {
		if slices.ContainsFunc(a.bindings, func(b *binding) bool { return b.kind == k }) {
			err := ErrServiceConflict(kind, service, a.hello.Service)
			p.Detach(a, err.Error())
			p.out.step.End = append(p.out.step.End, Detachment{a, err})
		}
	}
}

// ErrServiceConflict returns the error for a handler of service other that tried to attach for a kind, while the
// service named by already serves that kind.
func ErrServiceConflict(kind, by, other string) error {
	return errs.New(errs.Exists, "entity kind %s is already served by service %s, so service %s cannot attach; stop the first service, or give the entity kind another name", kind, by, other).With("kind", kind).With("service", by)
}

// requeueTask takes a task back from a handler that has detached or crashed, and schedules its commands or fold again.
func (p *handlerPool) requeueTask(t *activeTask) {
	t.remove()
	if t.fold != nil {
		p.folds.start(t.fold)
		return
	}
	e := t.entity
	p.entities.dropSession(e)
	e.requeue(&t.commands)
	p.exec.advance(e)
}

// rebalance is called when a kind's handlers change. It makes every entity of the kind choose its handler again, and
// resumes the work that was waiting for one. The kind takes the configuration of its newest handler, or keeps its
// configuration if it has none.
func (p *handlerPool) rebalance(k *kind) {
	k.epoch++
	if n := len(k.bindings); n > 0 {
		k.conf = k.bindings[n-1].conf
		p.configured(k.conf)
	}
	p.updateFleet(k)
	p.resumeWaiting(k)
}

// resumeWaiting is called when a kind's handlers change on any node. It resumes the work that was waiting for one.
func (p *handlerPool) resumeWaiting(k *kind) {
	p.notifyMissingCommands(k)
	p.exec.resumeUnfit(k)
	waiting := k.waiting
	k.waiting = nil
	for _, e := range waiting {
		e.awaitsHandler = false
		p.exec.advance(e)
	}
	folds := k.folds
	k.folds = nil
	for _, f := range folds {
		p.folds.start(f)
	}
}

// reassign rebalances each kind of a process that has become available or unavailable. Work that is waiting for that
// process's capacity chooses a handler again immediately.
func (p *handlerPool) reassign(a *Attachment) {
	for _, b := range a.bindings {
		ready, folds := b.waiting, slices.Concat(b.folds, b.following, b.background)
		b.waiting, b.folds, b.following, b.background = nil, nil, nil, nil
		p.rebalance(b.kind)
		for _, e := range ready {
			e.awaitsCapacity = false
			p.exec.advance(e)
		}
		for _, f := range folds {
			p.folds.start(f)
		}
	}
}

// scheduleAttachment resumes the work that is waiting for a handler's credit.
func (p *handlerPool) scheduleAttachment(a *Attachment) {
	for _, b := range a.bindings {
		p.scheduleBinding(b)
	}
}

// scheduleKind resumes the work that is waiting for a concurrency slot of freed's kind. For fairness it visits the
// kind's handlers in round-robin order, so that freed, the handler that released the slot, comes last.
func (p *handlerPool) scheduleKind(freed *binding) {
	bindings := freed.kind.bindings
	at := slices.Index(bindings, freed)
	for i := range bindings {
		p.scheduleBinding(bindings[(at+1+i)%len(bindings)])
	}
}

// scheduleAfterLoad resumes waiting work after a load has released its resources. Its concurrency slot can go to any
// handler of the kind, and its credit to any kind of the handler.
func (p *handlerPool) scheduleAfterLoad(l *LoadRequest) {
	p.scheduleKind(l.binding)
	p.scheduleAttachment(l.binding.attachment)
}

// scheduleBinding resumes the folds, the entities and the background folds that wait for a handler, in that order, for as
// long as it has credit and the kind has a free concurrency slot. Following folds take turns with the entities, by age.
func (p *handlerPool) scheduleBinding(b *binding) {
	for len(b.folds) > 0 && b.hasCapacity() {
		f := b.folds[0]
		b.folds = b.folds[1:]
		p.folds.start(f)
	}
	for len(b.waiting)+len(b.following) > 0 && b.hasCapacity() {
		if b.hasOlderFold() {
			f := b.following[0]
			b.following = b.following[1:]
			p.folds.start(f)
			continue
		}
		e := b.waiting[0]
		b.waiting[0] = nil
		if b.waiting = b.waiting[1:]; len(b.waiting) == 0 {
			b.waiting = nil
		}
		e.awaitsCapacity = false
		p.exec.advance(e)
	}
	for len(b.background) > 0 && b.hasCapacity() {
		f := b.background[0]
		b.background = b.background[1:]
		p.folds.start(f)
	}
}

// hasOlderFold reports whether the next following fold has waited at least as long as the next entity's command.
func (b *binding) hasOlderFold() bool {
	if len(b.following) == 0 || len(b.waiting) == 0 {
		return len(b.following) > 0
	}
	cmd := b.waiting[0].queue.first
	return cmd != nil && !cmd.responded && !cmd.call.Received.Before(b.following[0].call.Received)
}

// notifyAttached reports the number of attached handlers to the listener, and the handlers to the other nodes.
func (p *handlerPool) notifyAttached() {
	p.publishReport()
	if notify := p.cfg.Listener.Attached; notify != nil {
		notify(p.countPrimaries())
	}
}
