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

// A command can crash the process that decides it, for example by exhausting memory or through a fault in a native
// library. Retrying it on one process after another would crash them all. Commands that were in flight during a crash
// therefore become suspects, which are retried one at a time. A suspect that crashes a second process is quarantined:
// it is rejected no matter how often it is resent.

const (
	// maxCrashes is how many handler processes a command may crash before it is quarantined. The first crash may have
	// had another cause.
	mostLosses = 2
	// minQuarantine is the initial duration of a quarantine. It doubles with each further crash, up to maxQuarantine.
	refuseFor     = 2 * time.Minute
	refuseLongest = 30 * time.Minute
	// minNameQuarantine is how long all commands with one name are rejected after maxCrashes crashes without a success,
	// across all entities. It doubles with each further crash.
	holdNames = 5 * time.Second
	// crashWindow is how long crashes are remembered after the last one.
	rememberLosses = time.Hour
	// maxSuspects limits the number of crash records.
	mostSuspects = 16_384
	// trialTime is how long a suspect blocks the next one. Most crashes happen immediately.
	trialTime = 50 * time.Millisecond
	// protectLastProcess is how long suspects are kept away from a kind's last process after several others have
	// crashed.
	spareLast = time.Minute
)

// crashTracker records the commands that were in flight when processes crashed. It is safe for concurrent use, because
// the gateway queries it when it forwards commands.
type losses struct {
	some atomic.Bool // fast path: almost always false
	mu   sync.Mutex
	of   map[subject]*suspicion
}

// subject identifies an entity or, if key is empty, all commands of a kind with one name, since they share code.
type subject struct{ kind, key, command string }

// crashRecord is the crash history of a subject.
type suspicion struct {
	// streak counts the tasks lost since the last answered one. For an entity, loading it may be the cause.
	row      int
	last     time.Time
	builds   []string // builds of the crashed processes
	commands map[[32]byte]int
}

// add records the loss of a task with the given command digests.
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

// raise raises a command's crash count to at least n, as reported by another node.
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

// makeRoom evicts expired records, and arbitrary ones as necessary, if the tracker is full.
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

// crashStats summarizes the crashes that concern one command.
type suspect struct {
	named     int // crashes during commands with its name since one was answered
	namedLast time.Time
	losses    int // crashes during this command
	row       int // consecutive lost tasks of its entity
	last      time.Time
}

// lookup returns the crash statistics of a command, or the zero value if there are none.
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

// clear forgets the crashes of a command that has been answered, and resets the streaks of its entity and name.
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

// clearReplacedBuilds forgets the crashes of a kind that occurred only in builds which are no longer attached.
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

// suspicious reports whether a command must be tried in isolation.
func (s *suspect) suspicious() bool { return s.losses > 0 || s.row >= mostLosses || s.named > 0 }

// quarantine returns the end of a command's quarantine, or the zero time if there is none. entity is true if the
// quarantine covers the whole entity.
func (s *suspect) refused(now time.Time) (until time.Time, entity bool) {
	n := s.losses - mostLosses
	if row := s.row - mostLosses - 1; row > n { // allow one more, since the first losses may be a command's fault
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

// contents returns the digest of a command's name and payload. It excludes the ID, because a retry may use a new one.
func (cmd *command) contents() [32]byte {
	if cmd.digest == ([32]byte{}) {
		cmd.digest = event.RequestDigest(cmd.call.Command, &cmd.call.Payload)
	}
	return cmd.digest
}

func (e *entity) subject() subject { return subject{kind: e.kind.name, key: e.key} }

// isSuspect reports whether a command must be sent in a task of its own.
func (c *Core) isSuspect(cmd *command) bool {
	s := c.aboutLosses(cmd)
	cmd.suspect = s.suspicious()
	return cmd.suspect
}

func (c *Core) aboutLosses(cmd *command) suspect {
	return c.losses.about(cmd.e.subject(), cmd.call.Command, cmd.contents, c.now)
}

// quarantineError returns the error for a quarantined command, or nil if it may be tried.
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

// admitSuspect reports whether an entity's next command may be sent. It rejects quarantined commands, and admits one
// suspect per kind at a time.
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

// trialActive reports whether a suspect on trial is blocking the others.
func (k *kind) trying(now time.Time) bool {
	return k.trial != nil && k.trial.phase <= inTask && now.Before(k.trialEnds)
}

// protectsLastProcess reports whether suspects must be kept away from the only remaining process, because others have
// just crashed.
func (k *kind) spared(now time.Time) bool {
	return len(k.seats) == 1 && k.ended >= mostLosses && now.Sub(k.endedAt) < spareLast
}

// nextTrial resumes waiting suspects until one of them goes on trial.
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

// blame tracks the charges made for one crash, across all tasks of the process.
type blame struct {
	suspected bool
	names     []string // command names that have been charged
}

// recordCrash records a task that was in flight when its process crashed or hung. If the process had several suspects,
// only the first is charged.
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
		// A command that has caused a crash before is charged individually, not by its name.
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

// recordLoadCrash records a multipart load that was in progress when its process crashed.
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

// Losses returns the number of handler processes that a call's command has crashed, including those reported by other
// nodes.
func (d *Dispatcher) Losses(call *Call) int {
	contents := func() [32]byte { return event.RequestDigest(call.Command, &call.Payload) }
	s := d.core.losses.about(subject{kind: call.Kind, key: call.Key}, "", contents, d.clock.Now())
	return s.losses
}

// Lost records the crash count that another node reported for a call.
func (d *Dispatcher) Lost(call *Call, losses int) {
	d.core.losses.raise(subject{kind: call.Kind, key: call.Key}, event.RequestDigest(call.Command, &call.Payload), losses, d.clock.Now())
}

// foldMayBegin reports whether a fold may start, given that loading the entity may crash processes. Otherwise it fails
// the fold or makes it wait.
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

// countCrash counts a crash for each of the process's kinds that still has other processes.
func (c *Core) countEnded(a *Attachment) {
	for _, s := range a.seats {
		if k := s.kind; len(k.seats) > 0 {
			k.ended++
			k.endedAt = c.now
		}
	}
}
