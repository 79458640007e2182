package cluster

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/replica"
)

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
func (gt *groupTracker) sampleGroup(g *group) {
	gt.mu.Lock()
	defer gt.mu.Unlock()
	t := gt.stats[g.number]
	if t == nil {
		t = &groupStats{term: g.status.Term}
		gt.stats[g.number] = t
		gt.o.Listener.elected(g.number, 0)
	}
	if g.status.Term > t.term {
		gt.o.Listener.elected(g.number, g.status.Term-t.term)
		t.term = g.status.Term
	}
	if !g.isLeader() {
		t.samples = nil
		return
	}
	now := gt.o.Clock.Now()
	if n := len(t.samples); n == 0 || now.Sub(t.samples[n-1].at) >= sampleInterval {
		t.samples = append(t.samples[max(0, n+1-maxSamples):], logSample{now, g.status.Last})
	}
}

// catchUpIndex returns the index that a replica of the group must reach to count as caught up, given the current commit
// index; see groupStats.catchUpIndex.
func (gt *groupTracker) catchUpIndex(number uint32, commit uint64) uint64 {
	gt.mu.RLock()
	defer gt.mu.RUnlock()
	return gt.stats[number].catchUpIndex(gt.o.Clock.Now(), commit)
}

// recentIndex returns the last index, committed or not, that the local leader had a second or two ago. It returns 0 if
// this node was not the leader then.
func (gt *groupTracker) recentIndex(number uint32) uint64 {
	gt.mu.RLock()
	defer gt.mu.RUnlock()
	return gt.stats[number].recentIndex(gt.o.Clock.Now())
}

// recentIndex returns the last index in the newest sample that is at least sampleInterval old, or 0 if there is none. t
// may be nil.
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
func (gt *groupTracker) Lags() (all []Lag) {
	if _, err := gt.roster.openedMeta(); err != nil {
		return nil
	}
	for _, g := range gt.local() {
		for _, m := range g.Members {
			if m.ID != gt.roster.self && gt.roster.Name(m.ID) != "" { // skip removed nodes
				all = append(all, gt.lag(&g, m))
			}
		}
	}
	return all
}

// lag returns how far replica m is behind the local leader of g.
func (gt *groupTracker) lag(g *group, m replica.Member) Lag {
	l := Lag{Group: g.number, Node: gt.roster.Name(m.ID)}
	if m.Match >= g.status.Last {
		return l
	}
	l.Entries = g.status.Last - m.Match
	gt.mu.RLock()
	defer gt.mu.RUnlock()
	if t := gt.stats[g.number]; t != nil {
		i, _ := slices.BinarySearchFunc(t.samples, m.Match+1, func(k logSample, want uint64) int { return int(int64(k.last - want)) })
		if i < len(t.samples) {
			l.Time = gt.o.Clock.Now().Sub(t.samples[i].at)
		}
	}
	return l
}
