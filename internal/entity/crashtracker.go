package entity

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// crashTracker records the requests that were in flight when processes crashed, and how much each crash proves. It is
// safe for concurrent use, because the gateway queries it when it forwards commands.
type crashTracker struct {
	nonEmpty atomic.Bool // whether there are any records; lets the common case skip the lock
	mu       sync.Mutex
	records  map[crashSubject]*crashRecord
	kinds    map[string]*kindCrashes // by name

	reportOutdated atomic.Bool // the quarantines in this node's Report may have changed
}

// crashSubject is the key of a crash record. It identifies a group of requests that run the same code or data: those of
// one entity (kind and key), or the commands of a kind that have one name (kind and command).
type crashSubject struct{ kind, key, command string }

// crashRecord is the recent history of crashes that involved a group. A request counts for its groups only once in a
// row, and only up to its first trial, so that a few poison commands cannot delay the rest of a group indefinitely. Only
// its first loss can be a strike for them.
type crashRecord struct {
	evidence
	lastSole   requestID              // the request that was charged last, if it was the only candidate
	builds     []string               // builds of the crashed processes
	requests   map[[32]byte]*evidence // for an entity: its requests, by content digest
	redeployed bool                   // a handler has attached since the last crash
}

// addBuilds records a crash of the given builds.
func (r *crashRecord) addBuilds(builds ...string) {
	r.redeployed = false
	for _, build := range builds {
		if !slices.Contains(r.builds, build) {
			r.builds = append(r.builds, build)
		}
	}
}

// requestID identifies a command or a fold by its entity and its content, because a retry may use a new ID.
type requestID struct {
	entity crashSubject
	digest [32]byte
}

// kindCrashes holds the times of a kind's latest crashes.
type kindCrashes struct {
	crashedAt  time.Time // of the last crash that no quarantine explains
	reportedAt time.Time // of the last request that arrived with one crash on another node
	reported   *evidence // that request's
}

// evidence is what recent crashes prove about a request or a group, since a handler last answered it.
type evidence struct {
	losses     int         // crashes during which it was in flight
	last       time.Time   // time of the last loss
	strikes    []time.Time // the losses that have no other explanation
	noisyUntil time.Time   // a process has crashed without it, so no loss is a strike until then
	witnessed  bool        // a loss happened on this node
	origin     string      // the Report.Origin of the node from which it was copied, if any
}

// warrantsQuarantine reports whether the strikes suffice for a quarantine.
func (e *evidence) warrantsQuarantine() bool { return len(e.strikes) >= maxStrikes }

// expired reports whether the evidence is empty or too old to matter.
func (e *evidence) expired(now time.Time) bool {
	return e.losses == 0 || now.Sub(e.last) >= crashWindow
}

// addLoss counts a loss. It is a strike if there was no other candidate, and no recent crash of another cause.
func (e *evidence) addLoss(now time.Time, sole bool) {
	e.losses, e.last = e.losses+1, now
	if sole && !now.Before(e.noisyUntil) {
		e.strikes = append(e.strikes, now)
	}
}

// discount notes that a process has crashed without the subject, and withdraws the recent strikes. It ends a quarantine
// that has begun only if the process was idle, because another request may have crashed a busy one.
func (e *evidence) discount(now time.Time, idle bool) {
	e.noisyUntil = now.Add(noiseWindow)
	if idle || !e.warrantsQuarantine() || now.Sub(e.last) < settleTime {
		e.strikes = slices.DeleteFunc(e.strikes, func(at time.Time) bool { return now.Sub(at) < noiseWindow })
	}
}

// candidate is a request that may be the cause of a crash.
type candidate struct {
	requestID
	name     string    // of the command; empty for a state query or a fold
	admitted time.Time // when its trial began; zero if it was not a suspect
}

// nameSubject returns the key of the record for the candidate's command name.
func (c *candidate) nameSubject() crashSubject {
	return crashSubject{kind: c.entity.kind, command: c.name}
}

// crash describes the unexpected end or the hang of a process.
type crash struct {
	at         time.Time
	build      string
	kinds      []string // that the process served
	candidates []candidate
	known      bool // the process was already hanging, so this is not a further crash
}

// add charges a crash to its candidates and their groups, and discounts the evidence against all others. It returns the
// resulting evidence against the candidate if there is only one, and otherwise the zero value.
func (t *crashTracker) add(c *crash) (sole evidence) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.prune(c.at)
	t.reportOutdated.Store(true)
	alone, involved := len(c.candidates) == 1 && !c.known, map[*evidence]bool{}
	// involve reports whether this crash is new evidence: the candidate was sent after the subject's last loss.
	involve := func(e *evidence, by *candidate) bool {
		fresh := !involved[e] && (e.losses == 0 || by.admitted.After(e.last))
		involved[e] = involved[e] || fresh
		if fresh {
			e.witnessed = true
			e.origin = ""
		}
		return fresh
	}
	for i := range c.candidates {
		by := &c.candidates[i]
		own := t.request(by.requestID, c.at)
		if involve(own, by) {
			own.addLoss(c.at, alone)
		}
		groups := []*crashRecord{t.record(by.entity, c.at)}
		if by.name != "" {
			groups = append(groups, t.record(by.nameSubject(), c.at))
		}
		for _, r := range groups {
			r.addBuilds(c.build)
			if involve(&r.evidence, by) && r.lastSole != by.requestID && own.losses <= 2 {
				if r.addLoss(c.at, alone && own.losses == 1); alone {
					r.lastSole = by.requestID
				}
			}
		}
		if alone {
			sole = *own
		}
	}
	if !c.known {
		t.discountOthers(c, involved, sole.warrantsQuarantine())
	}
	return sole
}

// discountOthers notes a crash in the evidence that it did not add to. explained is true if the crash has led to a
// quarantine. The caller must hold t.mu.
func (t *crashTracker) discountOthers(c *crash, involved map[*evidence]bool, explained bool) {
	for _, kind := range c.kinds {
		if t.kind(kind).crashedAt = c.at; explained {
			t.kind(kind).crashedAt = time.Time{}
		}
	}
	discount := func(e *evidence) {
		if !involved[e] {
			e.discount(c.at, len(c.candidates) == 0)
		}
	}
	for subj, r := range t.records {
		if slices.Contains(c.kinds, subj.kind) {
			discount(&r.evidence)
			for _, e := range r.requests {
				discount(e)
			}
		}
	}
}

// raise records the crash count with which another node has forwarded a request (see crashStats.forwarded). A count of
// 1 is a strike, unless several requests arrive with it together: they were probably lost in the same crash.
// The attached builds stand for the crashed ones, unless those are known.
func (t *crashTracker) raise(id requestID, n int, attached []string, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.record(id.entity, now); len(r.builds) == 0 {
		r.addBuilds(attached...)
	}
	switch e, k := t.request(id, now), t.kind(id.entity.kind); {
	case n >= maxStrikes:
		for len(e.strikes) < min(n, maxDoublings) {
			e.strikes, e.last = append(e.strikes, now), now
		}
		e.losses = max(e.losses, len(e.strikes))
	case e.losses == 0:
		together := now.Sub(k.reportedAt) < settleTime
		if together && k.reported.losses == 1 {
			k.reported.strikes = nil
		}
		e.addLoss(now, !together)
		k.reportedAt, k.reported = now, e
	}
}

// kind returns the latest crashes of a kind. The caller must hold t.mu.
func (t *crashTracker) kind(name string) *kindCrashes {
	if t.kinds == nil {
		t.kinds, t.records = map[string]*kindCrashes{}, map[crashSubject]*crashRecord{}
	}
	if t.kinds[name] == nil {
		t.kinds[name] = &kindCrashes{}
	}
	return t.kinds[name]
}

// noEvidence returns the evidence against a subject that was in none of its kind's crashes. The caller must hold t.mu.
func (t *crashTracker) noEvidence(kind string) evidence {
	return evidence{noisyUntil: t.kind(kind).crashedAt.Add(noiseWindow)}
}

// record returns the record of a group, and creates it if necessary. If the tracker is full, it deletes an arbitrary
// other record. The caller must hold t.mu.
func (t *crashTracker) record(subj crashSubject, now time.Time) *crashRecord {
	none := t.noEvidence(subj.kind)
	r := t.records[subj]
	if r == nil {
		for other := range t.records {
			if len(t.records) < maxSuspects {
				break
			}
			delete(t.records, other)
		}
		r = &crashRecord{requests: map[[32]byte]*evidence{}}
		t.records[subj] = r
		t.nonEmpty.Store(true)
	}
	if r.expired(now) {
		r.evidence, r.lastSole = none, requestID{}
	}
	return r
}

// request returns the evidence against a request, and creates it if necessary. The caller must hold t.mu.
func (t *crashTracker) request(id requestID, now time.Time) *evidence {
	r := t.record(id.entity, now)
	e := r.requests[id.digest]
	if e == nil || e.expired(now) {
		none := t.noEvidence(id.entity.kind)
		e = &none
		r.requests[id.digest] = e
	}
	return e
}

// prune deletes the expired evidence. The caller must hold t.mu.
func (t *crashTracker) prune(now time.Time) {
	for subj, r := range t.records {
		maps.DeleteFunc(r.requests, func(_ [32]byte, e *evidence) bool { return e.expired(now) })
		if len(r.requests) == 0 && r.expired(now) {
			delete(t.records, subj)
		}
	}
	t.nonEmpty.Store(len(t.records) > 0)
}

// crashStats is a copy of the evidence for one request, its entity and its command name. Only the number of
// their strikes may be read.
type crashStats struct{ request, entity, name evidence }

// lookup returns the evidence that concerns a request of an entity. name is its command name or empty. digest returns
// its content digest, which is computed only if the entity has recent crashes.
func (t *crashTracker) lookup(entity crashSubject, name string, digest func() [32]byte, now time.Time) (found crashStats) {
	if !t.nonEmpty.Load() {
		return found
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.records[entity]; r != nil {
		if !r.expired(now) {
			found.entity = r.evidence
		}
		if e := r.requests[digest()]; e != nil && !e.expired(now) {
			found.request = *e
		}
	}
	if r := t.records[crashSubject{kind: entity.kind, command: name}]; name != "" && r != nil && !r.expired(now) {
		found.name = r.evidence
	}
	return found
}

// clear deletes the evidence against a request that a handler has answered, and against its groups. The arguments are
// those of lookup.
func (t *crashTracker) clear(entity crashSubject, name string, digest func() [32]byte) {
	if !t.nonEmpty.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	named := crashSubject{kind: entity.kind, command: name}
	if r := t.records[named]; name != "" && r != nil {
		t.noteRemoval(&r.evidence)
		delete(t.records, named)
	}
	if r := t.records[entity]; r != nil {
		t.noteRemoval(&r.evidence)
		t.noteRemoval(r.requests[digest()])
		delete(r.requests, digest())
		if r.evidence = (evidence{}); len(r.requests) == 0 {
			delete(t.records, entity)
		}
	}
	t.nonEmpty.Store(len(t.records) > 0)
}

// clearReplacedBuilds is called when a kind's handlers change, with the builds that are now attached to any node. It
// deletes the records whose builds have all left, provided that a handler has attached since their last crash, because
// the new code may have fixed the cause. joined is true if this change is an attachment.
func (t *crashTracker) clearReplacedBuilds(kind string, attached []string, joined bool) {
	if !t.nonEmpty.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for subj, r := range t.records {
		if subj.kind != kind {
			continue
		}
		r.redeployed = r.redeployed || joined
		remains := slices.ContainsFunc(attached, func(build string) bool { return slices.Contains(r.builds, build) })
		if r.redeployed && len(attached) > 0 && !remains {
			t.reportOutdated.Store(true)
			delete(t.records, subj)
		}
	}
	t.nonEmpty.Store(len(t.records) > 0)
}

// suspicious reports whether the request is a suspect, which may be sent only in a trial.
func (s *crashStats) suspicious() bool {
	return s.request.losses+s.entity.losses+s.name.losses > 0
}

// forwarded returns the crash count that accompanies the request to another node: its strikes, but at least 1 if it has
// been lost.
func (s *crashStats) forwarded() int { return max(len(s.request.strikes), min(s.request.losses, 1)) }

// notBefore returns the earliest time for the request's trial. A group's delay lags one step behind a request's,
// because it affects requests that were never lost.
func (s *crashStats) notBefore() (at time.Time) {
	after := func(e *evidence, step int) {
		delay := trialDuration
		if step > 0 {
			delay = min(settleTime<<(2*min(step-1, maxDoublings)), maxQuarantine)
		}
		if until := e.last.Add(delay); e.losses > 0 && until.After(at) {
			at = until
		}
	}
	after(&s.request, s.request.losses)
	for _, group := range []*evidence{&s.entity, &s.name} {
		after(group, max(group.losses-1, min(len(group.strikes), 1)))
	}
	return at
}

// quarantinedUntil returns the end of the subject's quarantine, which lasts at least shortest, or the zero time if it
// has none now.
func (e *evidence) quarantinedUntil(shortest time.Duration, now time.Time) time.Time {
	if e.warrantsQuarantine() {
		if until := e.last.Add(min(shortest<<min(len(e.strikes)-maxStrikes, maxDoublings), maxQuarantine)); now.Before(until) {
			return until
		}
	}
	return time.Time{}
}
