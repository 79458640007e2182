package entity

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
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
