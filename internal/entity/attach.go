package entity

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/internal/errs"
)

// Attachment is the core's record of an attached handler process.
type Attachment struct {
	hello         *Hello
	id            uint64
	name          string // unique among the processes of its kinds
	hash          uint64
	bindings      []*binding
	credit        int
	tasks         map[uint64]*activeTask
	lastResponse  int64            // time of the last result, in Unix nanoseconds
	stalled       bool             // unresponsive, so other processes are preferred
	lateEvictions map[uint64]Evict // by task ID: sessions to evict when a timed-out task returns
	draining      bool
	detached      bool
	crashed       bool // the process crashed or its connection broke
	dirty         bool
	frame         Frame      // the next frame to send
	parts         []*Loading // loads waiting for their latest part to be sent

	handler Handler // used only by the dispatcher
}

// Name returns the name of the process, as used in logs.
func (a *Attachment) Name() string { return a.name }

// activeTask is a task that has been sent to a handler and not yet answered.
type activeTask struct {
	id        uint64
	binding   *binding
	e         *entity // nil for a fold
	f         *fold
	session   uint64
	startedAt int64 // Unix nanoseconds
	commands  commandQueue
	n         int
	credit    int  // credit consumed by the task
	cold      bool // the task includes events to fold
	loadOnly  bool // the task has no commands and only loads the entity
}

// take returns the pending frame and starts a new one.
func (a *Attachment) take() Frame {
	f := a.frame
	a.frame = Frame{}
	return f
}

// Attach registers a handler. It returns errs.Exists if another service serves one of its kinds.
func (c *Core) Attach(h *Hello) (*Attachment, error) {
	for i := range h.Kinds {
		if k := c.kinds[h.Kinds[i].Name]; k != nil && k.attached > 0 && k.service != h.Service {
			return nil, ErrServed(k.name, k.service, h.Service)
		}
	}
	a := &Attachment{hello: h, id: c.id(), credit: h.Credit, tasks: map[uint64]*activeTask{}}
	a.name = c.uniqueName(a)
	a.hash = hashOf(a.name)
	for i := range h.Kinds {
		k := c.kind(h.Kinds[i].Name)
		if k.attached == 0 {
			k.since = c.now
		}
		k.service = h.Service
		k.attached++
		s := &binding{att: a, kind: k, conf: &h.Kinds[i]}
		a.bindings = append(a.bindings, s)
		k.bindings = append(k.bindings, s)
		k.crashed = 0
		c.crashes.clearReplacedBuilds(k)
		c.rebalance(k)
	}
	c.atts = append(c.atts, a)
	c.cfg.Logger.Info("handler attached", "service", h.Service, "build", h.Build, "process", a.name, "kinds", len(h.Kinds))
	c.notifyAttached()
	return a, nil
}

// uniqueName returns a name for a process that no other process of its kinds has. A process that reattaches with the
// same Hello.Process keeps its name, and therefore its keys.
func (c *Core) uniqueName(a *Attachment) string {
	name := a.hello.Process
	if name == "" {
		name = a.hello.Service + "-" + strconv.FormatUint(a.id, 10)
	}
	for i := range a.hello.Kinds {
		for _, s := range c.kind(a.hello.Kinds[i].Name).bindings {
			if s.att.name == name {
				return fmt.Sprintf("%s#%d", name, a.id)
			}
		}
	}
	return name
}

// rebalance makes every entity of a kind choose its handler again, and resumes those that were waiting for one. The
// kind takes the configuration of its newest handler, or keeps its configuration if it has none.
func (c *Core) rebalance(k *kind) {
	k.epoch++
	if n := len(k.bindings); n > 0 {
		k.conf = k.bindings[n-1].conf
		c.configured(k.conf)
	}
	waiting := k.waiting
	k.waiting = nil
	for _, e := range waiting {
		e.waits = false
		c.advance(e)
	}
	folds := k.folds
	k.folds = nil
	for _, f := range folds {
		c.startFold(f)
	}
}

// Drain stops sending tasks to a handler, and notifies it after the last one. Its entities move to other handlers as
// their tasks finish.
func (c *Core) Drain(a *Attachment, reason string) {
	if a.draining || a.detached {
		return
	}
	if reason == "" {
		reason = "requested by the handler"
	}
	a.draining = true
	defer c.notifyAttached()
	c.cfg.Logger.Info("draining handler", "process", a.name, "reason", reason)
	c.unbind(a)
	a.frame.Drain = reason // delivered after the frame's tasks
	c.markDirty(a)
}

func (c *Core) unbind(a *Attachment) {
	for _, s := range a.bindings {
		s.kind.bindings = slices.DeleteFunc(s.kind.bindings, func(o *binding) bool { return o == s })
	}
	c.reassign(a)
}

// Lost is like Detach, for a handler that disconnected unexpectedly. Its tasks in flight are suspected of crashing it.
func (c *Core) Lost(a *Attachment, reason string) {
	a.crashed = true
	c.Detach(a, reason)
}

// Detach removes a handler and requeues its tasks in flight for other handlers.
func (c *Core) Detach(a *Attachment, reason string) {
	if a.detached {
		return
	}
	a.detached = true
	c.atts = slices.DeleteFunc(c.atts, func(o *Attachment) bool { return o == a })
	tasks := c.sortedTasks(a)
	a.frame = Frame{}
	if !a.draining {
		a.draining = true
		c.unbind(a)
	}
	if a.crashed && len(tasks)+len(a.parts) > 0 {
		c.countCrash(a)
	}
	if a.crashed {
		var b blame
		for _, t := range tasks {
			c.recordCrash(t, &b)
		}
	}
	for _, t := range tasks {
		c.requeueTask(t)
	}
	parts := a.parts
	a.parts = nil
	for _, l := range parts {
		c.recordLoadCrash(l)
		c.releaseLoad(l)
		if l.f != nil {
			c.restartFold(l.f)
		} else {
			c.advance(l.e)
		}
	}
	for _, s := range a.bindings {
		c.reportBreaker(s, false)
		c.scheduleKind(s) // its concurrency slots are free now
		c.nextTrial(s.kind)
		s.kind.attached--
		c.forgetKind(s.kind)
	}
	c.cfg.Logger.Info("handler detached", "process", a.name, "reason", reason, "tasks", len(tasks))
	c.notifyAttached()
}

// Displace detaches the handlers of a kind unless they belong to service, which owns the kind in the cluster.
func (c *Core) Displace(kind, service string) {
	k := c.kinds[kind]
	if k == nil || k.attached == 0 || k.service == service {
		return
	}
	for _, a := range slices.Clone(c.atts) {
		if slices.ContainsFunc(a.bindings, func(s *binding) bool { return s.kind == k }) {
			err := ErrServed(kind, service, a.hello.Service)
			c.Detach(a, err.Error())
			c.out.End = append(c.out.End, Ending{a, err})
		}
	}
}

// ErrServed returns the error for the service other, which tried to attach to a kind that the service by already
// serves.
func ErrServed(kind, by, other string) error {
	return errs.New(errs.Exists, "entity kind %s is already served by service %s, so service %s cannot attach; stop the first service, or rename the kind", kind, by, other).With("kind", kind).With("service", by)
}

// sortedTasks returns a handler's active tasks in the order in which they were sent.
func (c *Core) sortedTasks(a *Attachment) []*activeTask {
	tasks := make([]*activeTask, 0, len(a.tasks))
	for _, t := range a.tasks {
		tasks = append(tasks, t)
	}
	slices.SortFunc(tasks, func(x, y *activeTask) int { return int(int64(x.id) - int64(y.id)) })
	return tasks
}

// requeueTask requeues the work of a task whose handler is gone.
func (c *Core) requeueTask(t *activeTask) {
	c.removeTask(t)
	if t.f != nil {
		c.restartFold(t.f)
		return
	}
	e := t.e
	c.dropSession(e)
	c.requeue(e, &t.commands)
	c.advance(e)
}

// removeTask removes a task from the active tasks. Its commands stay in t.commands.
func (c *Core) removeTask(t *activeTask) {
	delete(t.binding.att.tasks, t.id)
	t.binding.kind.inFlight--
	if t.e != nil {
		t.e.task = nil
	}
}

// Grant adds credit, allowing that many more commands to be sent to a handler.
func (c *Core) Grant(a *Attachment, credit int) {
	if a.detached {
		return
	}
	a.credit = min(a.credit+credit, maxCredit)
	c.scheduleAttachment(a)
}

// scheduleAttachment resumes the work that is waiting for a handler's credit.
func (c *Core) scheduleAttachment(a *Attachment) {
	for _, s := range a.bindings {
		c.scheduleBinding(s)
	}
}

// scheduleKind resumes the work that is waiting for a concurrency slot of a kind. It visits all handlers in turn,
// starting with the one that follows after.
func (c *Core) scheduleKind(after *binding) {
	bindings := after.kind.bindings
	at := slices.Index(bindings, after)
	for i := range bindings {
		c.scheduleBinding(bindings[(at+1+i)%len(bindings)])
	}
}

// scheduleAfterLoad reassigns the resources of a finished load: its concurrency slot to any handler of the kind, and
// its credit to any kind of the handler.
func (c *Core) scheduleAfterLoad(l *Loading) {
	c.scheduleKind(l.binding)
	c.scheduleAttachment(l.binding.att)
}

func (c *Core) scheduleBinding(s *binding) {
	for len(s.folds) > 0 && s.hasCapacity() {
		f := s.folds[0]
		s.folds = s.folds[1:]
		c.startFold(f)
	}
	for len(s.ready) > 0 && s.hasCapacity() {
		e := s.ready[0]
		s.ready[0] = nil
		if s.ready = s.ready[1:]; len(s.ready) == 0 {
			s.ready = nil
		}
		e.ready = false
		c.advance(e)
	}
}

// hasCapacity reports whether there is credit and a concurrency slot for a new task.
func (s *binding) hasCapacity() bool {
	return s.att.credit > 0 && s.kind.inFlight < s.kind.concurrency()
}

// choose selects the handler for a key by rendezvous hashing, so that a joining or leaving handler moves only its own
// keys. It considers handlers that meet n, and prefers those that are not stalled. It returns nil if there is none.
func (k *kind) choose(hash uint64, n needs) *binding {
	var best *binding
	var bestScore uint64
	for _, s := range k.bindings {
		if !s.conf.meets(n) {
			continue
		}
		n := mix(hash ^ s.att.hash)
		if best == nil || best.att.stalled && !s.att.stalled || best.att.stalled == s.att.stalled && n > bestScore {
			best, bestScore = s, n
		}
	}
	return best
}

func (c *Core) notifyAttached() {
	if notify := c.cfg.Listener.Attached; notify != nil {
		notify(len(c.atts))
	}
}
