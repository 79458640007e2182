package entity

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/internal/errs"
)

// Attachment is the core's record of an attached handler process.
type Attachment struct {
	hello    *Hello
	id       uint64
	name     string // unique among the processes of its kinds
	hash     uint64
	seats    []*seat
	credit   int
	tasks    map[uint64]*inHand
	heard    int64            // time of the last result, in Unix nanoseconds
	stalled  bool             // unresponsive, so other processes are preferred
	late     map[uint64]Evict // by task ID: sessions to evict when a timed-out task returns
	draining bool
	gone     bool
	lost     bool // the process crashed or its connection broke
	dirty    bool
	frame    Frame      // the next frame to send
	pieces   []*Loading // loads waiting for their latest part to be sent

	handler Handler // used only by the dispatcher
}

// Name returns the name of the process, as used in logs.
func (a *Attachment) Name() string { return a.name }

// activeTask is a task that has been sent to a handler and not yet answered.
type inHand struct {
	id       uint64
	seat     *seat
	e        *entity // nil for a fold
	f        *fold
	session  uint64
	began    int64 // Unix nanoseconds
	commands list
	n        int
	credit   int  // credit consumed by the task
	cold     bool // the task includes events to fold
	loads    bool // the task has no commands and only loads the entity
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
	a := &Attachment{hello: h, id: c.id(), credit: h.Credit, tasks: map[uint64]*inHand{}}
	a.name = c.nameOf(a)
	a.hash = hashOf(a.name)
	for i := range h.Kinds {
		k := c.kind(h.Kinds[i].Name)
		if k.attached == 0 {
			k.since = c.now
		}
		k.service = h.Service
		k.attached++
		s := &seat{att: a, kind: k, conf: &h.Kinds[i]}
		a.seats = append(a.seats, s)
		k.seats = append(k.seats, s)
		k.ended = 0
		c.losses.forgive(k)
		c.reseat(k)
	}
	c.atts = append(c.atts, a)
	c.cfg.Logger.Info("handler attached", "service", h.Service, "build", h.Build, "process", a.name, "kinds", len(h.Kinds))
	c.attachments()
	return a, nil
}

// uniqueName returns a name for a process that no other process of its kinds has. A process that reattaches with the
// same Hello.Process keeps its name, and therefore its keys.
func (c *Core) nameOf(a *Attachment) string {
	name := a.hello.Process
	if name == "" {
		name = a.hello.Service + "-" + strconv.FormatUint(a.id, 10)
	}
	for i := range a.hello.Kinds {
		for _, s := range c.kind(a.hello.Kinds[i].Name).seats {
			if s.att.name == name {
				return fmt.Sprintf("%s#%d", name, a.id)
			}
		}
	}
	return name
}

// rebalance makes every entity of a kind choose its handler again, and resumes those that were waiting for one. The
// kind takes the configuration of its newest handler, or keeps its configuration if it has none.
func (c *Core) reseat(k *kind) {
	k.epoch++
	if n := len(k.seats); n > 0 {
		k.conf = k.seats[n-1].conf
		c.configured(k.conf)
	}
	waiting := k.waiting
	k.waiting = nil
	for _, e := range waiting {
		e.waits = false
		c.poke(e)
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
	if a.draining || a.gone {
		return
	}
	if reason == "" {
		reason = "requested by the handler"
	}
	a.draining = true
	defer c.attachments()
	c.cfg.Logger.Info("draining handler", "process", a.name, "reason", reason)
	c.unseat(a)
	a.frame.Drain = reason // delivered after the frame's tasks
	c.touch(a)
}

func (c *Core) unseat(a *Attachment) {
	for _, s := range a.seats {
		s.kind.seats = slices.DeleteFunc(s.kind.seats, func(o *seat) bool { return o == s })
	}
	c.reconsider(a)
}

// Lost is like Detach, for a handler that disconnected unexpectedly. Its tasks in flight are suspected of crashing it.
func (c *Core) Lost(a *Attachment, reason string) {
	a.lost = true
	c.Detach(a, reason)
}

// Detach removes a handler and requeues its tasks in flight for other handlers.
func (c *Core) Detach(a *Attachment, reason string) {
	if a.gone {
		return
	}
	a.gone = true
	c.atts = slices.DeleteFunc(c.atts, func(o *Attachment) bool { return o == a })
	tasks := c.inOrder(a)
	a.frame = Frame{}
	if !a.draining {
		a.draining = true
		c.unseat(a)
	}
	if a.lost && len(tasks)+len(a.pieces) > 0 {
		c.countEnded(a)
	}
	if a.lost {
		var b blame
		for _, t := range tasks {
			c.lose(t, &b)
		}
	}
	for _, t := range tasks {
		c.lost(t)
	}
	pieces := a.pieces
	a.pieces = nil
	for _, l := range pieces {
		c.loseLoad(l)
		c.unload(l)
		if l.f != nil {
			c.foldAgain(l.f)
		} else {
			c.poke(l.e)
		}
	}
	for _, s := range a.seats {
		c.tellBreaker(s, false)
		c.pumpKind(s) // its concurrency slots are free now
		c.nextTrial(s.kind)
		s.kind.attached--
		c.forgetKind(s.kind)
	}
	c.cfg.Logger.Info("handler detached", "process", a.name, "reason", reason, "tasks", len(tasks))
	c.attachments()
}

// Displace detaches the handlers of a kind unless they belong to service, which owns the kind in the cluster.
func (c *Core) Displace(kind, service string) {
	k := c.kinds[kind]
	if k == nil || k.attached == 0 || k.service == service {
		return
	}
	for _, a := range slices.Clone(c.atts) {
		if slices.ContainsFunc(a.seats, func(s *seat) bool { return s.kind == k }) {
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
func (c *Core) inOrder(a *Attachment) []*inHand {
	tasks := make([]*inHand, 0, len(a.tasks))
	for _, t := range a.tasks {
		tasks = append(tasks, t)
	}
	slices.SortFunc(tasks, func(x, y *inHand) int { return int(int64(x.id) - int64(y.id)) })
	return tasks
}

// requeueTask requeues the work of a task whose handler is gone.
func (c *Core) lost(t *inHand) {
	c.takeBack(t)
	if t.f != nil {
		c.foldAgain(t.f)
		return
	}
	e := t.e
	c.dropSession(e)
	c.again(e, &t.commands)
	c.poke(e)
}

// removeTask removes a task from the active tasks. Its commands stay in t.commands.
func (c *Core) takeBack(t *inHand) {
	delete(t.seat.att.tasks, t.id)
	t.seat.kind.inHand--
	if t.e != nil {
		t.e.task = nil
	}
}

// Grant adds credit, allowing that many more commands to be sent to a handler.
func (c *Core) Grant(a *Attachment, credit int) {
	if a.gone {
		return
	}
	a.credit = min(a.credit+credit, mostCredit)
	c.pump(a)
}

// scheduleAttachment resumes the work that is waiting for a handler's credit.
func (c *Core) pump(a *Attachment) {
	for _, s := range a.seats {
		c.pumpSeat(s)
	}
}

// scheduleKind resumes the work that is waiting for a concurrency slot of a kind. It visits all handlers in turn,
// starting with the one that follows after.
func (c *Core) pumpKind(after *seat) {
	seats := after.kind.seats
	at := slices.Index(seats, after)
	for i := range seats {
		c.pumpSeat(seats[(at+1+i)%len(seats)])
	}
}

// scheduleAfterLoad reassigns the resources of a finished load: its concurrency slot to any handler of the kind, and
// its credit to any kind of the handler.
func (c *Core) passOn(l *Loading) {
	c.pumpKind(l.seat)
	c.pump(l.seat.att)
}

func (c *Core) pumpSeat(s *seat) {
	for len(s.folds) > 0 && s.free() {
		f := s.folds[0]
		s.folds = s.folds[1:]
		c.startFold(f)
	}
	for len(s.ready) > 0 && s.free() {
		e := s.ready[0]
		s.ready[0] = nil
		if s.ready = s.ready[1:]; len(s.ready) == 0 {
			s.ready = nil
		}
		e.ready = false
		c.poke(e)
	}
}

// hasCapacity reports whether there is credit and a concurrency slot for a new task.
func (s *seat) free() bool { return s.att.credit > 0 && s.kind.inHand < s.kind.concurrency() }

// choose selects the handler for a key by rendezvous hashing, so that a joining or leaving handler moves only its own
// keys. It considers handlers that meet n, and prefers those that are not stalled. It returns nil if there is none.
func (k *kind) choose(hash uint64, n needs) *seat {
	var best *seat
	var most uint64
	for _, s := range k.seats {
		if !s.conf.meets(n) {
			continue
		}
		n := mix(hash ^ s.att.hash)
		if best == nil || best.att.stalled && !s.att.stalled || best.att.stalled == s.att.stalled && n > most {
			best, most = s, n
		}
	}
	return best
}

func (c *Core) attachments() {
	if told := c.cfg.Listener.Attached; told != nil {
		told(len(c.atts))
	}
}
