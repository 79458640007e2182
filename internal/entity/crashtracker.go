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
	records  map[crashSubject]*crashRecord
}

// crashSubject identifies an entity or, if key is empty, all commands of a kind with one name, since they share code.
type crashSubject struct{ kind, key, command string }

// crashRecord is the crash history of a subject.
type crashRecord struct {
	// streak counts the tasks lost since the last answered one. For an entity, loading it may be the cause.
	streak   int
	last     time.Time
	builds   []string // builds of the crashed processes
	commands map[[32]byte]int
}

// add records the loss of a task with the given command digests.
func (t *crashTracker) add(subj crashSubject, build string, now time.Time, commands ...[32]byte) {
	t.update(subj, now, func(r *crashRecord) {
		r.streak++
		if !slices.Contains(r.builds, build) {
			r.builds = append(r.builds, build)
		}
		for _, c := range commands {
			r.commands[c]++
		}
	})
}

// raise raises a command's crash count to at least n, as reported by another node.
func (t *crashTracker) raise(subj crashSubject, command [32]byte, n int, now time.Time) {
	t.update(subj, now, func(r *crashRecord) { r.commands[command] = max(r.commands[command], n) })
}

func (t *crashTracker) update(subj crashSubject, now time.Time, f func(*crashRecord)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.records[subj]
	if r == nil || now.Sub(r.last) >= crashWindow {
		t.evictIfFull(now)
		r = &crashRecord{commands: map[[32]byte]int{}}
		t.records[subj] = r
	}
	r.last = now
	f(r)
	t.nonEmpty.Store(true)
}

// evictIfFull evicts expired records, and arbitrary ones as necessary, if the tracker is full.
func (t *crashTracker) evictIfFull(now time.Time) {
	if t.records == nil {
		t.records = map[crashSubject]*crashRecord{}
	}
	if len(t.records) < maxSuspects {
		return
	}
	for subj, r := range t.records {
		if now.Sub(r.last) >= crashWindow || len(t.records) >= maxSuspects {
			delete(t.records, subj)
		}
	}
}

// crashStats summarizes the crashes that concern one command.
type crashStats struct {
	nameCrashes   int // crashes during commands with its name since one was answered
	lastNameCrash time.Time
	crashes       int // crashes during this command
	streak        int // consecutive lost tasks of its entity
	last          time.Time
}

// lookup returns the recent handler crashes attributed to a command, or the zero value if there are none. name is the
// command's name. command returns its hash, and is called only if subj has recent crashes.
func (t *crashTracker) lookup(subj crashSubject, name string, command func() [32]byte, now time.Time) (found crashStats) {
	if !t.nonEmpty.Load() {
		return found
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.records[subj]; r != nil && now.Sub(r.last) < crashWindow {
		found.crashes, found.streak, found.last = r.commands[command()], r.streak, r.last
	}
	if r := t.records[crashSubject{kind: subj.kind, command: name}]; name != "" && r != nil && now.Sub(r.last) < crashWindow {
		found.nameCrashes, found.lastNameCrash = r.streak, r.last
	}
	return found
}

// clear forgets the crashes of a command that has been answered, and resets the streaks of its entity and name.
func (t *crashTracker) clear(subj crashSubject, name string, command [32]byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.records, crashSubject{kind: subj.kind, command: name})
	if r := t.records[subj]; r != nil {
		delete(r.commands, command)
		if r.streak = 0; len(r.commands) == 0 {
			delete(t.records, subj)
		}
	}
	t.nonEmpty.Store(len(t.records) > 0)
}

// clearReplacedBuilds forgets the crashes of a kind that occurred only in builds which are no longer attached.
func (t *crashTracker) clearReplacedBuilds(k *kind) {
	if !t.nonEmpty.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for subj, r := range t.records {
		if subj.kind == k.name && !slices.ContainsFunc(k.bindings, func(o *binding) bool { return slices.Contains(r.builds, o.attachment.hello.Build) }) {
			delete(t.records, subj)
		}
	}
	t.nonEmpty.Store(len(t.records) > 0)
}

// suspicious reports whether a command must be tried in isolation.
func (s *crashStats) suspicious() bool {
	return s.crashes > 0 || s.streak >= maxCrashes || s.nameCrashes > 0
}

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
