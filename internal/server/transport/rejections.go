package transport

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// rejectionTTL is how long a rejection is listed. A rejected node retries every second.
	rejectionTTL = 10 * time.Second
	// maxRejections limits the number of rejections that are remembered.
	maxRejections = 16
)

// Rejection describes a recently rejected node.
type Rejection struct {
	Node, Addr string
	Reason     string // includes the remedy
	At         time.Time
}

// rejections holds the latest rejection for each node and reason.
type rejections struct {
	mu  sync.Mutex
	all map[string]Rejection
}

// add records that a peer was rejected with the given message, and drops expired records. A new record is ignored if
// the list is full.
func (r *rejections) add(from Peer, reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(r.all, func(_ string, old Rejection) bool { return now.Sub(old.At) > rejectionTTL })
	key := from.Node + "\x00" + reason
	if _, known := r.all[key]; !known && len(r.all) >= maxRejections {
		return
	}
	if r.all == nil {
		r.all = map[string]Rejection{}
	}
	r.all[key] = Rejection{from.Node, from.Addr, reason, now}
}

// Rejections returns the nodes that this node has recently rejected, ordered by node ID.
func (t *Transport) Rejections() []Rejection {
	t.rejections.mu.Lock()
	defer t.rejections.mu.Unlock()
	list := slices.Collect(maps.Values(t.rejections.all))
	list = slices.DeleteFunc(list, func(r Rejection) bool { return time.Since(r.At) > rejectionTTL })
	slices.SortFunc(list, func(a, b Rejection) int { return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Reason, b.Reason)) })
	return list
}
