package entity

import (
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// A command may end the process that decides about it: it runs out of memory, or meets a fault in a native library.
// Handed to the next process, and to the next, it would end them all. So what was in hand at a process that ended is
// suspect. It is tried again, one suspect after the other; the one with which a second process ends is refused from
// then on, however often it is asked again.

const (
	// mostLosses is how many processes may end over a command before it is refused. The first may have ended for
	// another reason.
	mostLosses = 2
	// refuseFor is how long it is refused then; twice as long after each further loss, up to refuseLongest.
	refuseFor     = 2 * time.Minute
	refuseLongest = 30 * time.Minute
	// holdNames is how long all commands of a name are held back when so many processes have ended over them, of
	// whichever entities, and none was answered; twice as long after each further one.
	holdNames = 5 * time.Second
	// rememberLosses is how long after the last one losses are counted together.
	rememberLosses = time.Hour
	// mostSuspects bounds the entities whose losses are remembered.
	mostSuspects = 16_384
	// trialTime is how long a suspect holds up the next one: what ends a process mostly does so at once.
	trialTime = 50 * time.Millisecond
	// spareLast is how long suspects are kept from the last process of a kind when several have just ended.
	spareLast = time.Minute
)

// losses remembers over which commands processes ended. It is safe for concurrent use: the gateway asks for what it
// sends to other nodes.
type losses struct {
	some atomic.Bool // nearly always false, and then nothing else is looked at
	mu   sync.Mutex
	of   map[subject]*suspicion
}

// subject names an entity, or, without a key, the commands of a kind that have one name: they share their code.
type subject struct{ kind, key, command string }

// suspicion is what is remembered of an entity.
type suspicion struct {
	// row counts the entity's tasks that were lost since one was answered: loading it may be what ends processes.
	row      int
	last     time.Time
	builds   []string // of the processes that ended
	commands map[[32]byte]int
}

// add counts the loss of a task with these commands. Of a single one it may say that so many were counted elsewhere.
func (l *losses) add(who subject, build string, now time.Time, commands ...[32]byte) {
	l.change(who, now, func(s *suspicion) {
		s.row++
		if !slices.Contains(s.builds, build) {
			s.builds = append(s.builds, build)
		}
		for _, c := range commands {
			s.commands[c]++
		}
	})
}

// raise takes over what another node has counted.
func (l *losses) raise(who subject, command [32]byte, n int, now time.Time) {
	l.change(who, now, func(s *suspicion) { s.commands[command] = max(s.commands[command], n) })
}

func (l *losses) change(who subject, now time.Time, f func(*suspicion)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.of[who]
	if s == nil || now.Sub(s.last) >= rememberLosses {
		l.makeRoom(now)
		s = &suspicion{commands: map[[32]byte]int{}}
		l.of[who] = s
	}
	s.last = now
	f(s)
	l.some.Store(true)
}

// makeRoom forgets what is old, and when that is not enough, any.
func (l *losses) makeRoom(now time.Time) {
	if l.of == nil {
		l.of = map[subject]*suspicion{}
	}
	if len(l.of) < mostSuspects {
		return
	}
	for who, s := range l.of {
		if now.Sub(s.last) >= rememberLosses || len(l.of) >= mostSuspects {
			delete(l.of, who)
		}
	}
}

// suspect is what is known of a command when it is to be tried.
type suspect struct {
	named     int // processes that ended over commands of its name, since one was answered
	namedLast time.Time
	losses    int // processes that ended over it
	row       int // tasks of its entity that were lost in a row
	last      time.Time
}

// about gives what is known of a command; the zero value: nothing.
func (l *losses) about(who subject, name string, command func() [32]byte, now time.Time) (found suspect) {
	if !l.some.Load() {
		return found
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.of[who]; s != nil && now.Sub(s.last) < rememberLosses {
		found.losses, found.row, found.last = s.commands[command()], s.row, s.last
	}
	if s := l.of[subject{kind: who.kind, command: name}]; name != "" && s != nil && now.Sub(s.last) < rememberLosses {
		found.named, found.namedLast = s.row, s.last
	}
	return found
}

// clear forgets the losses of a command that was answered at last, and those of its entity in a row.
func (l *losses) clear(who subject, name string, command [32]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.of, subject{kind: who.kind, command: name})
	if s := l.of[who]; s != nil {
		delete(s.commands, command)
		if s.row = 0; len(s.commands) == 0 {
			delete(l.of, who)
		}
	}
	l.some.Store(len(l.of) > 0)
}

// forgive gives the commands of a kind another chance that ended processes of builds which are gone.
func (l *losses) forgive(k *kind) {
	if !l.some.Load() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for who, s := range l.of {
		if who.kind == k.name && !slices.ContainsFunc(k.seats, func(o *seat) bool { return slices.Contains(s.builds, o.att.hello.Build) }) {
			delete(l.of, who)
		}
	}
	l.some.Store(len(l.of) > 0)
}

// suspicious tells that a command is to be tried with care.
func (s *suspect) suspicious() bool { return s.losses > 0 || s.row >= mostLosses || s.named > 0 }

// refused tells until when a command is refused, and why; the zero time: it may be tried.
func (s *suspect) refused(now time.Time) (until time.Time, entity bool) {
	n := s.losses - mostLosses
	if row := s.row - mostLosses - 1; row > n { // one more: the first that were lost may have been to blame
		n, entity = row, true
	}
	if n < 0 {
		return time.Time{}, false
	}
	if until = s.last.Add(min(refuseFor<<min(n, 10), refuseLongest)); !now.Before(until) {
		return time.Time{}, false
	}
	return until, entity
}

// contents names what a command asks, whatever its id: who repeats it may give it a new one.
func (cmd *command) contents() [32]byte {
	if cmd.digest == ([32]byte{}) {
		cmd.digest = event.RequestDigest(cmd.call.Command, &cmd.call.Payload)
	}
	return cmd.digest
}

func (e *entity) subject() subject { return subject{kind: e.kind.name, key: e.key} }

// isSuspect reports whether a command is to be tried alone.
func (c *Core) isSuspect(cmd *command) bool {
	s := c.aboutLosses(cmd)
	cmd.suspect = s.suspicious()
	return cmd.suspect
}

func (c *Core) aboutLosses(cmd *command) suspect {
	return c.losses.about(cmd.e.subject(), cmd.call.Command, cmd.contents, c.now)
}

// refusal is the error of a command that may not be tried; nil: it may.
func (c *Core) refusal(cmd *command, s *suspect) error {
	until, whole := s.refused(c.now)
	at := until.UTC().Format(time.RFC3339)
	held := s.namedLast.Add(min(holdNames<<min(max(s.named-mostLosses, 0), 10), refuseLongest))
	switch {
	case until.IsZero() && s.named >= mostLosses && c.now.Before(held):
		return errNamed(cmd, s.named, held.UTC().Format(time.RFC3339))
	case until.IsZero():
		return nil
	case whole:
		return errRow(cmd.e.kind.name, cmd.e.key, s.row, at)
	}
	return errLost(cmd.e.kind.name, cmd.e.key, cmd.call.Command, s.losses, at)
}

func errNamed(cmd *command, losses int, until string) error {
	return errs.New(errs.Unavailable, "%d handler processes of entity kind %s crashed or hung while executing %s, and none has executed it since; the command was not executed; one such command will be allowed at %s", losses, cmd.e.kind.name, cmd.call.Command, until).
		With("reason", "circuit_breaker")
}

func errRow(kind, key string, row int, until string) error {
	return errs.New(errs.Unavailable, "the handler process crashed or hung on the last %d tasks for %s/%s; the command was not executed; the entity is quarantined until %s, or until a different handler build replaces this one", row, kind, key, until).
		With("reason", "circuit_breaker")
}

func errSpared(kind, key string) error {
	return errs.New(errs.Unavailable, "several handler processes of entity kind %s just crashed, possibly because of this command for %s/%s; it was not executed, to protect the last process; check the handler logs and start more processes", kind, kind, key).
		With("reason", "handler_lost").With("kind", kind)
}

func errLost(kind, key, command string, losses int, until string) error {
	what := "executing " + command
	if command == "" {
		what = "computing the state"
	}
	return errs.New(errs.Internal, "the handler failed: its process crashed or hung %d times while %s for %s/%s; nothing was written; check the handler's log; this request is quarantined until %s, or until a different handler build replaces this one", losses, what, kind, key, until).
		With("reason", "handler_failed").With(Losses, strconv.Itoa(losses))
}

// tried lets an entity go on whose next command is suspect: one of a kind at a time, and none that may not be tried.
func (c *Core) tried(e *entity) bool {
	if !c.losses.some.Load() {
		return true
	}
	cmd, k := e.queue.first, e.kind
	s := c.aboutLosses(cmd)
	if cmd.suspect = s.suspicious(); !cmd.suspect {
		return true
	}
	if err := c.refusal(cmd, &s); err != nil {
		e.queue.pop()
		c.end(cmd, Outcome{}, err)
		c.poke(e)
		return false
	}
	switch {
	case k.trial == cmd:
	case k.trying(c.now):
		e.held = true
		k.suspects = append(k.suspects, e)
		return false
	case k.spared(c.now):
		c.waitFor(e)
		return false
	default:
		k.trial, k.trialEnds = cmd, c.now.Add(trialTime)
	}
	return true
}

// trying tells that a suspect holds up the others.
func (k *kind) trying(now time.Time) bool {
	return k.trial != nil && k.trial.phase <= inTask && now.Before(k.trialEnds)
}

// spared tells that suspects are kept from the only process that is left: others ended over them moments ago.
func (k *kind) spared(now time.Time) bool {
	return len(k.seats) == 1 && k.ended >= mostLosses && now.Sub(k.endedAt) < spareLast
}

// nextTrial lets the next suspects go on.
func (c *Core) nextTrial(k *kind) {
	for len(k.suspects) > 0 && !k.trying(c.now) {
		e := k.suspects[0]
		k.suspects[0] = nil
		if k.suspects = k.suspects[1:]; len(k.suspects) == 0 {
			k.suspects = nil
		}
		e.held = false
		c.poke(e)
	}
}

// blame is what was counted of what one process had in hand.
type blame struct {
	suspected bool
	names     []string // of commands
}

// lose counts a task that a process had in hand when it ended, or hung. Of several suspects there the first is taken to
// be the cause.
func (c *Core) lose(t *inHand, b *blame) {
	if t.e == nil && t.f.over {
		return
	}
	if t.e == nil {
		t.f.losses++
		c.losses.add(subject{kind: t.f.kind.name, key: t.f.call.Key}, t.seat.att.hello.Build, c.now)
		return
	}
	var commands [][32]byte
	if first := t.e.queue.first; t.loads && first != nil {
		commands = append(commands, first.contents())
	}
	for cmd := t.commands.first; cmd != nil; cmd = cmd.next {
		if cmd.suspect {
			if b.suspected {
				return
			}
			b.suspected = true
		}
		// What has ended a process before is to blame itself, not its name.
		if name := cmd.call.Command; name != "" && !slices.Contains(b.names, name) && c.aboutLosses(cmd).losses == 0 {
			b.names = append(b.names, name)
			c.losses.add(subject{kind: t.e.kind.name, command: name}, t.seat.att.hello.Build, c.now)
		}
		if d := cmd.contents(); !slices.Contains(commands, d) {
			commands = append(commands, d)
		}
	}
	c.losses.add(t.e.subject(), t.seat.att.hello.Build, c.now, commands...)
	c.tellFault(t.e, errs.New(errs.Internal, "process %s crashed or hung while the task was in flight", t.seat.att.name))
}

// loseLoad counts an entity of which a process had a part in hand when it ended.
func (c *Core) loseLoad(l *Loading) {
	if l.task == 0 || !l.seat.att.lost {
		return
	}
	if l.f != nil {
		l.f.losses++
		c.losses.add(subject{kind: l.f.kind.name, key: l.f.call.Key}, l.seat.att.hello.Build, c.now)
	} else if first := l.e.queue.first; first != nil {
		c.losses.add(l.e.subject(), l.seat.att.hello.Build, c.now, first.contents())
	}
}

// Losses is how many handler processes have ended over what a call asks, as far as is known here: at this node, or told
// by others.
func (d *Dispatcher) Losses(call *Call) int {
	contents := func() [32]byte { return event.RequestDigest(call.Command, &call.Payload) }
	s := d.core.losses.about(subject{kind: call.Kind, key: call.Key}, "", contents, d.clock.Now())
	return s.losses
}

// Lost takes over how many another node has counted.
func (d *Dispatcher) Lost(call *Call, losses int) {
	d.core.losses.raise(subject{kind: call.Kind, key: call.Key}, event.RequestDigest(call.Command, &call.Payload), losses, d.clock.Now())
}

// foldMayBegin reports whether the state of an entity may be made now: loading it may be what ends processes.
func (c *Core) foldMayBegin(f *fold) bool {
	s := c.losses.about(subject{kind: f.kind.name, key: f.call.Key}, "", func() (none [32]byte) { return none }, c.now)
	until, _ := s.refused(c.now)
	at := until.UTC().Format(time.RFC3339)
	switch {
	case !until.IsZero():
		c.endFold(f, nil, errRow(f.kind.name, f.call.Key, s.row, at))
	case f.losses >= mostLosses:
		c.endFold(f, nil, errLost(f.kind.name, f.call.Key, "", f.losses, c.now.Add(refuseFor).UTC().Format(time.RFC3339)))
	case s.row > 0 && f.kind.spared(c.now):
		f.waits = true
		f.kind.folds = append(f.kind.folds, f)
	default:
		return true
	}
	return false
}

// countEnded counts a process that ended while others of its kinds go on.
func (c *Core) countEnded(a *Attachment) {
	for _, s := range a.seats {
		if k := s.kind; len(k.seats) > 0 {
			k.ended++
			k.endedAt = c.now
		}
	}
}
