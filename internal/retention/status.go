package retention

import (
	"maps"
	"slices"
	"time"
)

// Status describes a shard as of the last retention round.
type Status struct {
	Shard uint32 `json:"shard"`
	// Trimmed is when expired events were last deleted, or zero if unknown.
	Trimmed time.Time `json:"trimmed,omitzero"`
	// Oldest is the recorded time of the oldest retained event.
	Oldest time.Time `json:"oldest,omitzero"`
	// Bytes is the size of the log. Due is the part that will be deleted next.
	Bytes int64 `json:"bytes,omitempty"`
	Due   int64 `json:"due,omitempty"`
	// ClockJumpedAt is when the clock jumped, or zero if it is trusted. Age-based deletion is delayed by the size of
	// the jump until the time in ClockTrustedAt, or until an operator confirms the clock.
	ClockJumpedAt  time.Time `json:"doubt,omitzero"`
	ClockTrustedAt time.Time `json:"trusted,omitzero"`
	// Blockers lists the readers that block deletion.
	Blockers []Blocker `json:"holders,omitempty"`
	// Topics holds, for each topic, the reason why no more is deleted.
	Topics map[string]string `json:"topics,omitempty"`
}

// report stores the result of a round as the shard's status.
func (f *trimmer) report(p *logState, c trimPlan) {
	r := f.parent
	r.mu.Lock()
	defer r.mu.Unlock()
	if p == nil || len(p.segments) == 0 {
		delete(r.status, f.Number)
		return
	}
	s := &Status{Shard: f.Number, Trimmed: f.tracker.Trimmed, Bytes: p.size, Due: p.bytes(0, c.segments), Blockers: c.blockers, Topics: c.reasons}
	for _, topic := range p.expiring(&c) {
		s.Due += p.topicBytes(topic, c.segments, c.released[topic])
	}
	if p.safeNow.Before(p.now) {
		s.ClockJumpedAt, s.ClockTrustedAt = f.tracker.JumpedAt, f.tracker.trustedAt()
	}
	for i := range p.segments {
		if begins := p.segments[i].FirstTime; begins != 0 && len(p.segments[i].topics) > 0 {
			s.Oldest = time.Unix(0, begins)
			break
		}
	}
	r.status[f.Number] = s
}

// compactionStatus lists the readers that block compaction and, for each topic, the reason why no more is compacted.
type compactionStatus struct {
	blockers []Blocker
	reasons  map[string]string
}

func (r *Retention) setCompactionStatus(shard uint32, n compactionStatus) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.compaction[shard] = n
}

// dropStatus discards the status of a shard that this node no longer leads.
func (r *Retention) dropStatus(shard uint32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.status, shard)
	delete(r.compaction, shard)
}

// Status returns the status of the locally led shards that have policies.
func (r *Retention) Status() (all []Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for shard, s := range r.status {
		one, more := *s, r.compaction[shard]
		one.Blockers = mergeLanes(slices.Concat(s.Blockers, more.blockers))
		one.Topics = maps.Clone(s.Topics)
		maps.Copy(one.Topics, more.reasons)
		all = append(all, one)
	}
	return all
}

// mergeLanes merges the entries for the lanes of a subscription into one, that of the lane that has waited the longest.
func mergeLanes(all []Blocker) (some []Blocker) {
	index := map[[4]string]int{}
	for _, k := range all {
		key := [4]string{k.Kind, k.Name, k.Topic, k.CompactedTopic}
		i, seen := index[key]
		if !seen {
			index[key] = len(some)
			some = append(some, k)
			continue
		}
		largest := max(some[i].Bytes, k.Bytes)
		if k.Since.Before(some[i].Since) {
			some[i] = k
		}
		some[i].Bytes = largest
	}
	return some
}

// BlockedUsage returns the size of the expired events whose deletion is blocked, and the largest fraction of its
// retention hold that any reader has used. At 1, events are deleted before the reader has received them.
func (r *Retention) BlockedUsage() (bytes int64, used float64) {
	now := r.o.Clock.Now()
	for _, s := range r.Status() {
		largest := map[string]int64{} // by topic
		for _, k := range s.Blockers {
			largest[k.Topic], used = max(largest[k.Topic], k.Bytes), max(used, k.holdUsed(now))
		}
		for _, n := range largest {
			bytes += n
		}
	}
	return bytes, used
}
