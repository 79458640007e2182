package authz

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Refusal is what somebody was refused, or would have been in a closed cluster.
type Refusal struct {
	Subject string    `json:"subject,omitempty"` // empty: nobody in particular
	Addr    string    `json:"addr,omitempty"`
	Program string    `json:"program,omitempty"`
	Action  string    `json:"action"`
	Topic   string    `json:"topic,omitempty"`
	Reason  string    `json:"reason"`
	Last    time.Time `json:"last"`
	Count   uint64    `json:"count"`
}

const (
	// remembered is for how long refusals are listed.
	remembered = 24 * time.Hour
	// mostRefusals bounds their list: wrong tokens may come in any number.
	mostRefusals = 1000
	// reportEvery is how often a refusal that goes on is reported.
	reportEvery = time.Minute
)

// entry gathers the refusals of one caller for one reason.
type entry struct {
	who      *Identity
	action   Action
	what     string
	by       string // what decided
	count    atomic.Uint64
	last     atomic.Int64
	gone     atomic.Bool // it was forgotten: what comes is gathered anew
	reported time.Time
	counted  uint64 // that were reported
}

// where finds the entry of a refusal.
type where struct {
	subject, addr, program string
	action                 Action
	what                   string
}

// refusals are gathered by caller, action and topic.
type refusals struct {
	mu  sync.Mutex
	all map[where]*entry
	// others counts what there was no entry for, last at othersAt.
	others   uint64
	othersAt int64
	// ofOthers is what was reported of them.
	ofOthers struct {
		at    time.Time
		count uint64
	}
}

// note counts a refusal.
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

// entry finds or makes that of a refusal; nil: there is no room.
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

// due gives what was refused since it was reported last, and forgets what is old. When there is no room left, it forgets what would not
// come again, too.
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

// list gives what was refused since a moment and would be again, the newest first, and how often there was no room for more.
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
