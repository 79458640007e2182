package cluster

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/replica"
)

// Listener receives notifications from a host. Any field may be nil, and no callback may block. Group 0 is the meta
// group.
type Listener struct {
	// Elected reports by how many terms a local group has advanced; each term is one election. It is called once with 0
	// when a group is first seen.
	Elected func(group uint32, terms uint64)
	// Repaired reports that a corrupt segment was replaced with another replica's copy. Damaged reports corruption that
	// the scrubber found and could not repair.
	Repaired, Damaged func(shard uint32)
	// Poisoned reports a failed write or sync of the meta group's log. Shards have their own listeners.
	Poisoned func(error)
}

func (l *Listener) elected(group uint32, terms uint64) {
	if l != nil && l.Elected != nil {
		l.Elected(group, terms)
	}
}

func (l *Listener) repaired(shard uint32) {
	if l != nil && l.Repaired != nil {
		l.Repaired(shard)
	}
}

func (l *Listener) damaged(shard uint32) {
	if l != nil && l.Damaged != nil {
		l.Damaged(shard)
	}
}

func (l *Listener) poisoned(err error) {
	if l != nil && l.Poisoned != nil {
		l.Poisoned(err)
	}
}

const (
	// A leader samples its last log index every sampleInterval and keeps up to maxSamples samples, to compute how long
	// ago a replica was fully caught up.
	sampleInterval = time.Second
	maxSamples     = 600
)

// logSample is the last index of a log at a point in time.
type logSample struct {
	at   time.Time
	last uint64
}

// groupStats holds the statistics of a local group.
type groupStats struct {
	term    uint64
	samples []logSample // oldest first; empty unless this node leads the group
}

// sampleGroup records a group's term and, if this node leads it, its last log index.
func (h *Host) sampleGroup(g *group) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.stats[g.number]
	if t == nil {
		t = &groupStats{term: g.status.Term}
		h.stats[g.number] = t
		h.o.Listener.elected(g.number, 0)
	}
	if g.status.Term > t.term {
		h.o.Listener.elected(g.number, g.status.Term-t.term)
		t.term = g.status.Term
	}
	if !g.leads() {
		t.samples = nil
		return
	}
	now := h.o.Clock.Now()
	if n := len(t.samples); n == 0 || now.Sub(t.samples[n-1].at) >= sampleInterval {
		t.samples = append(t.samples[max(0, n+1-maxSamples):], logSample{now, g.status.Last})
	}
}

func (h *Host) catchUpIndex(number uint32, commit uint64) uint64 {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.stats[number].catchUpIndex(h.o.Clock.Now(), commit)
}

// recentIndex returns the last index, committed or not, that the local leader had a second or two ago. It returns 0 if
// this node was not the leader then.
func (h *Host) recentIndex(number uint32) uint64 {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.stats[number].recentIndex(h.o.Clock.Now())
}

func (t *groupStats) recentIndex(now time.Time) uint64 {
	if t == nil {
		return 0
	}
	for _, k := range slices.Backward(t.samples) {
		if now.Sub(k.at) >= sampleInterval {
			return k.last
		}
	}
	return 0
}

// catchUpIndex returns the index that a replica must reach to count as caught up: the commit index of a second or two
// ago. The replica will receive the rest shortly. A fixed number of entries would not work, since a thousand entries
// may be tiny or gigabytes.
func (t *groupStats) catchUpIndex(now time.Time, commit uint64) uint64 {
	if last := t.recentIndex(now); last != 0 {
		return min(commit, last)
	}
	return commit
}

// Lag describes how far a replica is behind its group's leader, which is on this node.
type Lag struct {
	Group   uint32
	Node    string
	Entries uint64
	// Time is how long ago the leader's log ended where the replica's log ends now, with a resolution of one second and
	// a maximum of ten minutes. It is 0 if the replica is caught up.
	Time time.Duration
}

// Lags returns the lag of the other replicas of every locally led group.
func (h *Host) Lags() (all []Lag) {
	if _, err := h.openedMeta(); err != nil {
		return nil
	}
	for _, g := range h.groups() {
		for _, m := range g.Members {
			if m.ID != h.id.Replica && h.Name(m.ID) != "" { // skip removed nodes
				all = append(all, h.lag(&g, m))
			}
		}
	}
	return all
}

func (h *Host) lag(g *group, m replica.Member) Lag {
	l := Lag{Group: g.number, Node: h.Name(m.ID)}
	if m.Match >= g.status.Last {
		return l
	}
	l.Entries = g.status.Last - m.Match
	h.mu.RLock()
	defer h.mu.RUnlock()
	if t := h.stats[g.number]; t != nil {
		i, _ := slices.BinarySearchFunc(t.samples, m.Match+1, func(k logSample, want uint64) int { return int(int64(k.last - want)) })
		if i < len(t.samples) {
			l.Time = h.o.Clock.Now().Sub(t.samples[i].at)
		}
	}
	return l
}
