package authz

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Refusal summarizes requests that were denied, or would have been denied in enforced mode.
type Refusal struct {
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
	remembered = 24 * time.Hour
	// maxDenials limits the tracked denials, because clients can send any number of invalid tokens.
	mostRefusals = 1000
	// reportInterval is how often a recurring denial is reported.
	reportEvery = time.Minute
)

// denialEntry aggregates the denials of one caller, action and topic.
type entry struct {
	who      *Identity
	action   Action
	what     string
	by       string // reason for the denial
	count    atomic.Uint64
	last     atomic.Int64
	gone     atomic.Bool // removed from the table; later denials need a new entry
	reported time.Time
	counted  uint64 // value of count at the last report
}

// denialKey identifies a denialEntry.
type where struct {
	subject, addr, program string
	action                 Action
	what                   string
}

// denialLog aggregates denials by caller, action and topic.
type refusals struct {
	mu  sync.Mutex
	all map[where]*entry
	// others counts the denials that got no entry because the table was full. The latest was at othersAt.
	others   uint64
	othersAt int64
	// othersReported holds the time and count of the last report about them.
	ofOthers struct {
		at    time.Time
		count uint64
	}
}

// record counts a denial.
func (r *refusals) note(d *Decision, by string, who *Identity, a Action, what []byte, now int64) {
	e := d.refused.Load()
	if e == nil || e.gone.Load() || e.action != a || e.what != string(what) {
		if e = r.entry(by, who, a, string(what), now); e == nil {
			return
		}
		d.refused.Store(e)
	}
	e.count.Add(1)
	e.last.Store(now)
}

// entry finds or creates the entry for a denial. It returns nil if the table is full.
func (r *refusals) entry(by string, who *Identity, a Action, what string, now int64) *entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := where{who.Subject, who.Addr, who.Program, a, what}
	e := r.all[at]
	if e == nil && len(r.all) < mostRefusals {
		if r.all == nil {
			r.all = map[where]*entry{}
		}
		e = &entry{action: a, what: what}
		r.all[at] = e
	}
	if e == nil {
		r.others, r.othersAt = r.others+1, now
		return nil
	}
	e.who, e.by = who, by
	return e
}

// due returns the denials since their last report, and evicts old entries. If the table is full, it also evicts
// reported entries whose requests would now be allowed.
func (r *refusals) due(now time.Time, again func(*entry) string) (news []Refusal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(time.Unix(0, r.othersAt)) > remembered {
		r.others, r.ofOthers.count = 0, 0
	}
	if more := r.others - r.ofOthers.count; more > 0 && now.Sub(r.ofOthers.at) >= reportEvery {
		r.ofOthers.at, r.ofOthers.count = now, r.others
		news = append(news, Refusal{Action: "other", Reason: "too many denied callers to track individually", Last: time.Unix(0, r.othersAt).UTC(), Count: more})
	}
	full := len(r.all) == mostRefusals
	for at, e := range r.all {
		if now.Sub(time.Unix(0, e.last.Load())) > remembered || full && e.count.Load() == e.counted && again(e) == "" {
			e.gone.Store(true)
			delete(r.all, at)
			continue
		}
		count := e.count.Load()
		if count == e.counted || now.Sub(e.reported) < reportEvery {
			continue
		}
		one := e.refusal(e.by)
		one.Count = count - e.counted
		e.reported, e.counted = now, count
		news = append(news, one)
	}
	return news
}

func (e *entry) refusal(reason string) Refusal {
	return Refusal{Subject: e.who.Subject, Addr: e.who.Addr, Program: e.who.Program, Action: e.action.String(), Topic: e.what,
		Reason: reason, Last: time.Unix(0, e.last.Load()).UTC(), Count: e.count.Load()}
}

// list returns the denials since a time that would still be denied, newest first, and the count of untracked denials.
func (r *refusals) list(since time.Time, again func(*entry) string) (all []Refusal, others uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.all {
		if time.Unix(0, e.last.Load()).Before(since) {
			continue
		}
		if why := again(e); why != "" {
			all = append(all, e.refusal(why))
		}
	}
	if !time.Unix(0, r.othersAt).Before(since) {
		others = r.others
	}
	slices.SortFunc(all, func(a, b Refusal) int { return b.Last.Compare(a.Last) })
	return all, others
}
