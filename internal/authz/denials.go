package authz

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Denial summarizes requests that were denied, or would have been denied in enforced mode.
type Denial struct {
	Subject string    `json:"subject,omitempty"` // empty for an anonymous caller
	Addr    string    `json:"addr,omitempty"`
	Program string    `json:"program,omitempty"`
	Action  string    `json:"action"`
	Topic   string    `json:"topic,omitempty"`
	Reason  string    `json:"reason"`
	Last    time.Time `json:"last"`
	Count   uint64    `json:"count"`
}

const (
	// denialTTL is how long denials are listed.
	denialTTL = 24 * time.Hour
	// maxDenials limits the tracked denials, because clients can send any number of invalid tokens.
	maxDenials = 1000
	// reportInterval is how often a recurring denial is reported.
	reportInterval = time.Minute
)

// denialEntry aggregates the denials of one caller, action and topic.
type denialEntry struct {
	identity      *Identity
	action        Action
	target        string
	reason        string // reason for the denial
	count         atomic.Uint64
	last          atomic.Int64
	evicted       atomic.Bool // removed from the table; later denials need a new entry
	reported      time.Time
	reportedCount uint64 // value of count at the last report
}

// denialKey identifies a denialEntry.
type denialKey struct {
	subject, addr, program string
	action                 Action
	target                 string
}

// denialLog aggregates denials by caller, action and topic.
type denialLog struct {
	mu  sync.Mutex
	all map[denialKey]*denialEntry
	// untracked counts the denials that got no entry because the table was full. The latest was at untrackedAt.
	untracked   uint64
	untrackedAt int64
	// untrackedReported holds the time and count of the last report about them.
	untrackedReported struct {
		at    time.Time
		count uint64
	}
}

// record counts a denial.
func (r *denialLog) record(d *Decision, by string, identity *Identity, a Action, target []byte, now int64) {
	e := d.denial.Load()
	if e == nil || e.evicted.Load() || e.action != a || e.target != string(target) {
		if e = r.entry(by, identity, a, string(target), now); e == nil {
			return
		}
		d.denial.Store(e)
	}
	e.count.Add(1)
	e.last.Store(now)
}

// entry finds or creates the entry for a denial. It returns nil if the table is full.
func (r *denialLog) entry(by string, identity *Identity, a Action, target string, now int64) *denialEntry {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := denialKey{identity.Subject, identity.Addr, identity.Program, a, target}
	e := r.all[at]
	if e == nil && len(r.all) < maxDenials {
		if r.all == nil {
			r.all = map[denialKey]*denialEntry{}
		}
		e = &denialEntry{action: a, target: target}
		r.all[at] = e
	}
	if e == nil {
		r.untracked, r.untrackedAt = r.untracked+1, now
		return nil
	}
	e.identity, e.reason = identity, by
	return e
}

// due returns the denials since their last report, and evicts old entries. If the table is full, it also evicts
// reported entries whose requests would now be allowed.
func (r *denialLog) due(now time.Time, recheck func(*denialEntry) string) (reports []Denial) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(time.Unix(0, r.untrackedAt)) > denialTTL {
		r.untracked, r.untrackedReported.count = 0, 0
	}
	if more := r.untracked - r.untrackedReported.count; more > 0 && now.Sub(r.untrackedReported.at) >= reportInterval {
		r.untrackedReported.at, r.untrackedReported.count = now, r.untracked
		reports = append(reports, Denial{Action: "other", Reason: "too many denied callers to track individually", Last: time.Unix(0, r.untrackedAt).UTC(), Count: more})
	}
	full := len(r.all) == maxDenials
	for at, e := range r.all {
		if now.Sub(time.Unix(0, e.last.Load())) > denialTTL || full && e.count.Load() == e.reportedCount && recheck(e) == "" {
			e.evicted.Store(true)
			delete(r.all, at)
			continue
		}
		count := e.count.Load()
		if count == e.reportedCount || now.Sub(e.reported) < reportInterval {
			continue
		}
		one := e.denial(e.reason)
		one.Count = count - e.reportedCount
		e.reported, e.reportedCount = now, count
		reports = append(reports, one)
	}
	return reports
}

func (e *denialEntry) denial(reason string) Denial {
	return Denial{Subject: e.identity.Subject, Addr: e.identity.Addr, Program: e.identity.Program, Action: e.action.String(), Topic: e.target,
		Reason: reason, Last: time.Unix(0, e.last.Load()).UTC(), Count: e.count.Load()}
}

// list returns the denials since a time that would still be denied, newest first, and the count of untracked denials.
func (r *denialLog) list(since time.Time, recheck func(*denialEntry) string) (all []Denial, others uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.all {
		if time.Unix(0, e.last.Load()).Before(since) {
			continue
		}
		if why := recheck(e); why != "" {
			all = append(all, e.denial(why))
		}
	}
	if !time.Unix(0, r.untrackedAt).Before(since) {
		others = r.untracked
	}
	slices.SortFunc(all, func(a, b Denial) int { return b.Last.Compare(a.Last) })
	return all, others
}
