package entity

import (
	"iter"
	"slices"
	"time"
)

// A node reports the quarantines whose last crash it has seen itself. The others copy the evidence, so a quarantine
// outlasts that node, and they delete the copy if the node ends the quarantine early.

// sharedQuarantine is the evidence for a quarantine in a Report. Its subject is a command name (Command), an entity
// (Key) or a request (Key and Digest).
type sharedQuarantine struct {
	Kind    string    `json:"kind"`
	Key     string    `json:"key,omitempty"`
	Command string    `json:"command,omitempty"`
	Digest  [32]byte  `json:"digest,omitzero"`
	Strikes int       `json:"strikes"`
	Last    time.Time `json:"last"`
	Builds  []string  `json:"builds"`
}

// allEvidence iterates over the evidence against the group, with a zero digest, and against each of its requests.
func (r *crashRecord) allEvidence() iter.Seq2[[32]byte, *evidence] {
	return func(yield func([32]byte, *evidence) bool) {
		for digest, e := range r.requests {
			if !yield(digest, e) {
				return
			}
		}
		yield([32]byte{}, &r.evidence)
	}
}

// witnessed returns the quarantines that this node reports, and resets reportOutdated.
func (t *crashTracker) witnessed(now time.Time) (shared []sharedQuarantine) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.reportOutdated.Store(false)
	for subject, r := range t.records {
		for digest, e := range r.allEvidence() {
			if e.isShared() && !e.expired(now) {
				shared = append(shared, sharedQuarantine{
					Kind: subject.kind, Key: subject.key, Command: subject.command, Digest: digest,
					Strikes: len(e.strikes), Last: e.last, Builds: slices.Clone(r.builds),
				})
			}
		}
	}
	return shared
}

// isShared reports whether the evidence belongs in this node's report.
func (e *evidence) isShared() bool { return e.witnessed && e.warrantsQuarantine() }

// noteRemoval marks the report as outdated if it contains e, which may be nil and is about to be deleted.
func (t *crashTracker) noteRemoval(e *evidence) {
	if e != nil && e.isShared() {
		t.reportOutdated.Store(true)
	}
}

// adopt replaces the evidence that was copied from the node with the given Report.Origin.
func (t *crashTracker) adopt(origin string, shared []sharedQuarantine, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	listed := map[*evidence]bool{}
	for _, q := range shared {
		subject := crashSubject{kind: q.Kind, key: q.Key, command: q.Command}
		r := t.record(subject, now)
		e := &r.evidence
		if q.Digest != ([32]byte{}) {
			e = t.request(requestID{subject, q.Digest}, now)
		}
		listed[e] = true
		copied := evidence{losses: q.Strikes, last: q.Last, strikes: slices.Repeat([]time.Time{q.Last}, q.Strikes), origin: origin}
		shortest := minQuarantine
		if q.Command != "" {
			shortest = minNameQuarantine
		}
		// After a quarantine, a handler may have answered the request without the reporting node's knowledge.
		ended := copied.quarantinedUntil(shortest, now).IsZero()
		stronger := q.Strikes > len(e.strikes) || (q.Strikes == len(e.strikes) && !e.witnessed)
		if stronger && !ended {
			*e = copied
			r.addBuilds(q.Builds...)
		}
	}
	for _, r := range t.records {
		for _, e := range r.allEvidence() {
			if e.origin == origin && !listed[e] {
				*e = evidence{}
			}
		}
	}
	t.prune(now)
}
