package transport

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// refusalTTL is how long a rejection is listed. A rejected node retries every second.
	refusalTTL = 10 * time.Second
	// maxRefusals limits the number of rejections that are remembered.
	maxRefusals = 16
)

// Refusal describes a recently rejected node.
type Refusal struct {
	Node, Addr string
	Why        string // includes the remedy
	At         time.Time
}

// refusals holds the latest rejection for each node and reason.
type refusals struct {
	mu  sync.Mutex
	all map[string]Refusal
}

// add records that a peer was rejected with the given message, and drops expired records. A new record is ignored if
// the list is full.
func (r *refusals) add(from Peer, reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(r.all, func(_ string, old Refusal) bool { return now.Sub(old.At) > refusalTTL })
	key := from.Node + "\x00" + reason
	if _, known := r.all[key]; !known && len(r.all) >= maxRefusals {
		return
	}
	if r.all == nil {
		r.all = map[string]Refusal{}
	}
	r.all[key] = Refusal{from.Node, from.Addr, reason, now}
}

// Refused returns the nodes that this node has recently rejected, ordered by node ID.
func (t *Transport) Refused() []Refusal {
	t.refused.mu.Lock()
	defer t.refused.mu.Unlock()
	list := slices.Collect(maps.Values(t.refused.all))
	list = slices.DeleteFunc(list, func(r Refusal) bool { return time.Since(r.At) > refusalTTL })
	slices.SortFunc(list, func(a, b Refusal) int { return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Why, b.Why)) })
	return list
}
