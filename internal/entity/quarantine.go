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
	maxCrashes = 2
	// minQuarantine is the initial duration of a quarantine. It doubles with each further crash, up to maxQuarantine.
	minQuarantine = 2 * time.Minute
	maxQuarantine = 30 * time.Minute
	// minNameQuarantine is how long all commands with one name are rejected after maxCrashes crashes without a success,
	// across all entities. It doubles with each further crash.
	minNameQuarantine = 5 * time.Second
	// crashWindow is how long crashes are remembered after the last one.
	crashWindow = time.Hour
	// maxSuspects limits the number of crash records.
	maxSuspects = 16_384
	// trialTime is how long a suspect blocks the next one. Most crashes happen immediately.
	trialTime = 50 * time.Millisecond
	// protectLastProcess is how long suspects are kept away from a kind's last process after several others have
	// crashed.
	protectLastProcess = time.Minute
)

// crashTracker records the commands that were in flight when processes crashed. It is safe for concurrent use, because
// the gateway queries it when it forwards commands.
type crashTracker struct {
	nonEmpty atomic.Bool // fast path: almost always false
	mu       sync.Mutex
	records  map[subject]*crashRecord
}

// subject identifies an entity or, if key is empty, all commands of a kind with one name, since they share code.
type subject struct{ kind, key, command string }

// crashRecord is the crash history of a subject.
type crashRecord struct {
	// streak counts the tasks lost since the last answered one. For an entity, loading it may be the cause.
	streak   int
	last     time.Time
	builds   []string // builds of the crashed processes
	commands map[[32]byte]int
}

// add records the loss of a task with the given command digests.
func (l *crashTracker) add(subj subject, build string, now time.Time, commands ...[32]byte) {
	l.change(subj, now, func(s *crashRecord) {
		s.streak++
		if !slices.Contains(s.builds, build) {
			s.builds = append(s.builds, build)
		}
		for _, c := range commands {
			s.commands[c]++
		}
	})
}

// raise raises a command's crash count to at least n, as reported by another node.
func (l *crashTracker) raise(subj subject, command [32]byte, n int, now time.Time) {
	l.change(subj, now, func(s *crashRecord) { s.commands[command] = max(s.commands[command], n) })
}

func (l *crashTracker) change(subj subject, now time.Time, f func(*crashRecord)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.records[subj]
	if s == nil || now.Sub(s.last) >= crashWindow {
		l.makeRoom(now)
		s = &crashRecord{commands: map[[32]byte]int{}}
		l.records[subj] = s
	}
	s.last = now
	f(s)
	l.nonEmpty.Store(true)
}

// makeRoom evicts expired records, and arbitrary ones as necessary, if the tracker is full.
func (l *crashTracker) makeRoom(now time.Time) {
	if l.records == nil {
		l.records = map[subject]*crashRecord{}
	}
	if len(l.records) < maxSuspects {
		return
	}
	for subj, s := range l.records {
		if now.Sub(s.last) >= crashWindow || len(l.records) >= maxSuspects {
			delete(l.records, subj)
		}
	}
}

// crashStats summarizes the crashes that concern one command.
type crashStats struct {
	named     int // crashes during commands with its name since one was answered
	namedLast time.Time
	crashes   int // crashes during this command
	streak    int // consecutive lost tasks of its entity
	last      time.Time
}

// lookup returns the recent handler crashes attributed to a command, or the zero value if there are none. name is the
// command's name. command returns its hash, and is called only if subj has recent crashes.
func (l *crashTracker) lookup(subj subject, name string, command func() [32]byte, now time.Time) (found crashStats) {
	if !l.nonEmpty.Load() {
		return found
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.records[subj]; s != nil && now.Sub(s.last) < crashWindow {
		found.crashes, found.streak, found.last = s.commands[command()], s.streak, s.last
	}
	if s := l.records[subject{kind: subj.kind, command: name}]; name != "" && s != nil && now.Sub(s.last) < crashWindow {
		found.named, found.namedLast = s.streak, s.last
	}
	return found
}

// clear forgets the crashes of a command that has been answered, and resets the streaks of its entity and name.
func (l *crashTracker) clear(subj subject, name string, command [32]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.records, subject{kind: subj.kind, command: name})
	if s := l.records[subj]; s != nil {
		delete(s.commands, command)
		if s.streak = 0; len(s.commands) == 0 {
			delete(l.records, subj)
		}
	}
	l.nonEmpty.Store(len(l.records) > 0)
}

// clearReplacedBuilds forgets the crashes of a kind that occurred only in builds which are no longer attached.
func (l *crashTracker) clearReplacedBuilds(k *kind) {
	if !l.nonEmpty.Load() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for subj, s := range l.records {
		if subj.kind == k.name && !slices.ContainsFunc(k.bindings, func(o *binding) bool { return slices.Contains(s.builds, o.att.hello.Build) }) {
			delete(l.records, subj)
		}
	}
	l.nonEmpty.Store(len(l.records) > 0)
}

// suspicious reports whether a command must be tried in isolation.
func (s *crashStats) suspicious() bool { return s.crashes > 0 || s.streak >= maxCrashes || s.named > 0 }

// quarantine returns the end of a command's quarantine, or the zero time if there is none. entity is true if the
// quarantine covers the whole entity.
func (s *crashStats) quarantine(now time.Time) (until time.Time, entity bool) {
	n := s.crashes - maxCrashes
	if streak := s.streak - maxCrashes - 1; streak > n { // allow one more, since the first losses may be a command's fault
		n, entity = streak, true
	}
	if n < 0 {
		return time.Time{}, false
	}
	if until = s.last.Add(min(minQuarantine<<min(n, 10), maxQuarantine)); !now.Before(until) {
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
	s := c.crashStatsOf(cmd)
	cmd.suspect = s.suspicious()
	return cmd.suspect
}

func (c *Core) crashStatsOf(cmd *command) crashStats {
	return c.crashes.lookup(cmd.e.subject(), cmd.call.Command, cmd.contents, c.now)
}

// quarantineError returns the error for a quarantined command, or nil if it may be tried.
func (c *Core) quarantineError(cmd *command, s *crashStats) error {
	until, whole := s.quarantine(c.now)
	at := until.UTC().Format(time.RFC3339)
	held := s.namedLast.Add(min(minNameQuarantine<<min(max(s.named-maxCrashes, 0), 10), maxQuarantine))
	switch {
	case until.IsZero() && s.named >= maxCrashes && c.now.Before(held):
		return errNameQuarantined(cmd, s.named, held.UTC().Format(time.RFC3339))
	case until.IsZero():
		return nil
	case whole:
		return errEntityQuarantined(cmd.e.kind.name, cmd.e.key, s.streak, at)
	}
	return errCommandQuarantined(cmd.e.kind.name, cmd.e.key, cmd.call.Command, s.crashes, at)
}

func errNameQuarantined(cmd *command, losses int, until string) error {
	return errs.New(errs.Unavailable, "%d handler processes of entity kind %s crashed or hung while executing %s, and no command with that name has completed since; the command was not executed; check the handler logs; one such command will be allowed at %s to test for recovery", losses, cmd.e.kind.name, cmd.call.Command, until).
		With("reason", "circuit_breaker")
}

func errEntityQuarantined(kind, key string, streak int, until string) error {
	return errs.New(errs.Unavailable, "the handler process crashed or hung on the last %d tasks for %s/%s; the command was not executed; the entity is quarantined until %s, or until a different handler build replaces this one", streak, kind, key, until).
		With("reason", "circuit_breaker")
}

func errLastProcessProtected(kind, key string) error {
	return errs.New(errs.Unavailable, "several handler processes of entity kind %s just crashed, possibly because of this command for %s/%s; it was not executed, to protect the last process; check the handler logs and start more processes", kind, kind, key).
		With("reason", "handler_lost").With("kind", kind)
}

func errCommandQuarantined(kind, key, command string, losses int, until string) error {
	what := "executing " + command
	if command == "" {
		what = "computing the state"
	}
	return errs.New(errs.Internal, "the handler failed: its process crashed or hung %d times while %s for %s/%s; nothing was written; check the handler's log; this request is quarantined until %s, or until a different handler build replaces this one", losses, what, kind, key, until).
		With("reason", "handler_failed").With(Losses, strconv.Itoa(losses))
}

// admitSuspect reports whether an entity's next command may be sent. It rejects quarantined commands, and admits one
// suspect per kind at a time.
func (c *Core) admitSuspect(e *entity) bool {
	if !c.crashes.nonEmpty.Load() {
		return true
	}
	cmd, k := e.queue.first, e.kind
	s := c.crashStatsOf(cmd)
	if cmd.suspect = s.suspicious(); !cmd.suspect {
		return true
	}
	if err := c.quarantineError(cmd, &s); err != nil {
		e.queue.pop()
		c.end(cmd, Outcome{}, err)
		c.advance(e)
		return false
	}
	switch {
	case k.trial == cmd:
	case k.trialActive(c.now):
		e.held = true
		k.suspects = append(k.suspects, e)
		return false
	case k.protectsLastProcess(c.now):
		c.waitFor(e)
		return false
	default:
		k.trial, k.trialEnds = cmd, c.now.Add(trialTime)
	}
	return true
}

// trialActive reports whether a suspect on trial is blocking the others.
func (k *kind) trialActive(now time.Time) bool {
	return k.trial != nil && k.trial.phase <= phaseInTask && now.Before(k.trialEnds)
}

// protectsLastProcess reports whether suspects must be kept away from the only remaining process, because others have
// just crashed.
func (k *kind) protectsLastProcess(now time.Time) bool {
	return len(k.bindings) == 1 && k.crashed >= maxCrashes && now.Sub(k.crashedAt) < protectLastProcess
}

// nextTrial resumes waiting suspects until the next trial starts.
func (c *Core) nextTrial(k *kind) {
	for len(k.suspects) > 0 && !k.trialActive(c.now) {
		e := k.suspects[0]
		k.suspects[0] = nil
		if k.suspects = k.suspects[1:]; len(k.suspects) == 0 {
			k.suspects = nil
		}
		e.held = false
		c.advance(e)
	}
}

// blame tracks the charges made for one crash, across all tasks of the process.
type blame struct {
	suspected bool
	names     []string // command names that have been charged
}

// recordCrash records a task that was in flight when its process crashed or hung. If the process had several suspects,
// only the first is charged.
func (c *Core) recordCrash(t *activeTask, b *blame) {
	if t.e == nil && t.f.finished {
		return
	}
	if t.e == nil {
		t.f.crashes++
		c.crashes.add(subject{kind: t.f.kind.name, key: t.f.call.Key}, t.binding.att.hello.Build, c.now)
		return
	}
	var commands [][32]byte
	if first := t.e.queue.first; t.loadOnly && first != nil {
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
		if name := cmd.call.Command; name != "" && !slices.Contains(b.names, name) && c.crashStatsOf(cmd).crashes == 0 {
			b.names = append(b.names, name)
			c.crashes.add(subject{kind: t.e.kind.name, command: name}, t.binding.att.hello.Build, c.now)
		}
		if d := cmd.contents(); !slices.Contains(commands, d) {
			commands = append(commands, d)
		}
	}
	c.crashes.add(t.e.subject(), t.binding.att.hello.Build, c.now, commands...)
	c.logFailure(t.e, errs.New(errs.Internal, "process %s crashed or hung while the task was in flight", t.binding.att.name))
}

// recordLoadCrash records a multipart load that was in progress when its process crashed.
func (c *Core) recordLoadCrash(l *Loading) {
	if l.task == 0 || !l.binding.att.crashed {
		return
	}
	if l.f != nil {
		l.f.crashes++
		c.crashes.add(subject{kind: l.f.kind.name, key: l.f.call.Key}, l.binding.att.hello.Build, c.now)
	} else if first := l.e.queue.first; first != nil {
		c.crashes.add(l.e.subject(), l.binding.att.hello.Build, c.now, first.contents())
	}
}

// Losses returns the number of handler processes that a call's command has crashed, including those reported by other
// nodes.
func (d *Dispatcher) Losses(call *Call) int {
	contents := func() [32]byte { return event.RequestDigest(call.Command, &call.Payload) }
	s := d.core.crashes.lookup(subject{kind: call.Kind, key: call.Key}, "", contents, d.clock.Now())
	return s.crashes
}

// Lost records the crash count that another node reported for a call.
func (d *Dispatcher) Lost(call *Call, losses int) {
	d.core.crashes.raise(subject{kind: call.Kind, key: call.Key}, event.RequestDigest(call.Command, &call.Payload), losses, d.clock.Now())
}

// foldMayBegin reports whether a fold may start, given that loading the entity may crash processes. Otherwise it fails
// the fold or makes it wait.
func (c *Core) foldMayBegin(f *fold) bool {
	s := c.crashes.lookup(subject{kind: f.kind.name, key: f.call.Key}, "", func() (none [32]byte) { return none }, c.now)
	until, _ := s.quarantine(c.now)
	at := until.UTC().Format(time.RFC3339)
	switch {
	case !until.IsZero():
		c.endFold(f, nil, errEntityQuarantined(f.kind.name, f.call.Key, s.streak, at))
	case f.crashes >= maxCrashes:
		c.endFold(f, nil, errCommandQuarantined(f.kind.name, f.call.Key, "", f.crashes, c.now.Add(minQuarantine).UTC().Format(time.RFC3339)))
	case s.streak > 0 && f.kind.protectsLastProcess(c.now):
		f.waits = true
		f.kind.folds = append(f.kind.folds, f)
	default:
		return true
	}
	return false
}

// countCrash counts a crash for each of the process's kinds that still has other processes.
func (c *Core) countCrash(a *Attachment) {
	for _, s := range a.bindings {
		if k := s.kind; len(k.bindings) > 0 {
			k.crashed++
			k.crashedAt = c.now
		}
	}
}
