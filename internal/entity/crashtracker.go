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
	nonEmpty atomic.Bool // whether there are any records; lets the common case skip the lock
	mu       sync.Mutex
	records  map[crashSubject]*crashRecord
}

// crashSubject is the key of a crash record. It identifies either one entity (kind and key), or all commands of a kind
// that have one name (kind and command), since they run the same code.
type crashSubject struct{ kind, key, command string }

// crashRecord is the recent history of handler crashes that involved one entity or one command name.
type crashRecord struct {
	// streak counts the tasks lost in crashes since the last answered one. For an entity, a long streak suggests that
	// folding its events is the cause.
	streak   int
	last     time.Time        // time of the last crash
	builds   []string         // builds of the crashed processes
	commands map[[32]byte]int // crashes per command, by content digest
}

// add records that a process of the given build crashed during a task for subj. commands are the content digests of the
// task's commands.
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

// raise sets the crash count of a command, identified by its content digest, to at least n. Other nodes report such
// counts when they forward the command.
func (t *crashTracker) raise(subj crashSubject, command [32]byte, n int, now time.Time) {
	t.update(subj, now, func(r *crashRecord) { r.commands[command] = max(r.commands[command], n) })
}

// update calls f with the record of subj while holding the lock. It starts a new record if there is none or the old one
// has expired.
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

// evictIfFull makes room for one more record if the tracker is full, by deleting expired records and, if necessary,
// arbitrary ones. The caller must hold t.mu.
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

// crashStats summarizes the recent handler crashes that concern one command, its entity and its name.
type crashStats struct {
	nameCrashes   int       // crashes during commands with its name since one was answered
	lastNameCrash time.Time // time of the last of those
	crashes       int       // crashes during this command, identified by its content
	streak        int       // consecutive tasks of its entity that were lost in crashes
	last          time.Time // time of the last crash that involved its entity
}

// lookup returns the recent handler crashes that concern a command, or the zero value if there are none. subj is the
// command's entity, and name is its name or empty. command returns its content digest, which is computed only if the
// entity has recent crashes.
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

// clear deletes the crash count of a command that a handler has now answered, and resets the streaks of its entity
// (subj) and its name. command is its content digest.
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

// clearReplacedBuilds deletes the crash records of a kind that involve only builds which are no longer attached,
// because the new code may have fixed the cause.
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

// suspicious reports whether the crashes make the command a suspect, which must be sent in a task of its own.
func (s *crashStats) suspicious() bool {
	return s.crashes > 0 || s.streak >= maxCrashes || s.nameCrashes > 0
}

// quarantine returns the time until which the command is rejected because of repeated crashes, or the zero time if it
// may be tried. entity is true if the quarantine covers all calls for its entity.
func (s *crashStats) quarantine(now time.Time) (until time.Time, entity bool) {
	n := s.crashes - maxCrashes
	// Allow one more, since the first crashes may be a command's fault.
	if streak := s.streak - maxCrashes - 1; streak > n {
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
