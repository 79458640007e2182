package transport

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// refusedFor is how long a refusal is told of: a node that is refused tries again each second.
	refusedFor = 10 * time.Second
	// mostRefused bounds how many are remembered.
	mostRefused = 16
)

// Refusal is a node that was turned away lately.
type Refusal struct {
	Node, Addr string
	Why        string // with what to do
	At         time.Time
}

// refusals are the newest, by node and reason.
type refusals struct {
	mu  sync.Mutex
	all map[string]Refusal
}

func (r *refusals) add(from Peer, why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(r.all, func(_ string, old Refusal) bool { return now.Sub(old.At) > refusedFor })
	key := from.Node + "\x00" + why
	if _, known := r.all[key]; !known && len(r.all) >= mostRefused {
		return
	}
	if r.all == nil {
		r.all = map[string]Refusal{}
	}
	r.all[key] = Refusal{from.Node, from.Addr, why, now}
}

// Refused lists the nodes that this one has turned away lately, by name.
func (t *Transport) Refused() []Refusal {
	t.refused.mu.Lock()
	defer t.refused.mu.Unlock()
	list := slices.Collect(maps.Values(t.refused.all))
	list = slices.DeleteFunc(list, func(r Refusal) bool { return time.Since(r.At) > refusedFor })
	slices.SortFunc(list, func(a, b Refusal) int { return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Why, b.Why)) })
	return list
}
