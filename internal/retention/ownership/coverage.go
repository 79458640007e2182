package ownership

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// coverage describes the events that a search could not read, at the time when it ended.
type coverage struct {
	// Missing is set if the topic did not exist.
	Missing bool `json:"missing,omitempty"`
	// Losses has the ways in which the topic has lost events.
	Losses []string `json:"losses,omitempty"`
	// Unavailable has the other shards that could not report whether the topic has been deleted from them.
	Unavailable []uint32 `json:"unavailable,omitempty"`
	// Outputs has the topics that were derived from it. It is nil if they are unknown, or more than maxOutputs.
	Outputs []string `json:"outputs,omitzero"`
	// TypeConflict is the result of Options.TypeConflict.
	TypeConflict string `json:"type_conflict,omitempty"`
	// NewestRemovals has, by shard, what the views of the topic's events must apply; see eventviews.go.
	NewestRemovals map[uint32]receipt.RemovalMark `json:"newest_removals,omitempty"`
}

const maxOutputs = 16

// The elements of coverage.Losses, as warnings print them.
const (
	lostByDeletion      = "stream deletion"
	lostByEventErasure  = "the erasure of individual events"
	lostByTopicDeletion = "topic deletion"
	lostByPolicy        = "retention or compaction"
	lostByRestore       = "a restore or recovery"
)

// removals returns the losses without lostByRestore, which is only assumed.
func (c *coverage) removals() []string {
	return slices.DeleteFunc(slices.Clone(c.Losses), func(loss string) bool { return loss == lostByRestore })
}

// shardTimeout limits the wait for a shard's removals, so that a shard without any of the topics cannot block a request.
const shardTimeout = 5 * time.Second

// survey determines the coverage of one request's searches.
type survey struct {
	*Service
	owner    string
	restored bool                              // a restore repeats the request
	shards   map[uint32]*retention.ShardLosses // nil for an unavailable shard
}

func (s *Service) newSurvey(ctx context.Context, owner string, restored bool) *survey {
	v := &survey{Service: s, owner: owner, restored: restored, shards: map[uint32]*retention.ShardLosses{}}
	for _, shard := range s.Meta.Shards() {
		limited, cancel := context.WithTimeout(ctx, shardTimeout)
		if losses, err := s.Losses.InShard(limited, shard.Number); err == nil {
			v.shards[shard.Number] = losses
		}
		cancel()
	}
	return v
}

// recordCoverage stores what the searches could not read, and the copies that outlast the erasures. It also sets
// the deadlines of deletions, so that both tasks share one listing of each topic's records.
func (s *Service) recordCoverage(ctx context.Context, r *record) error {
	v := s.newSurvey(ctx, r.Owner, r.Request.Repeated)
	for i := range r.Request.Searches {
		q := &r.Request.Searches[i]
		deletions, err := s.expediteDeletions(ctx, q, r.Request.Now)
		if err != nil {
			return err
		}
		erased, err := v.cover(ctx, q, deletions)
		if err != nil {
			return err
		}
		holders := s.unsearchedCopies(ctx, q)
		if erased {
			copies := s.Erasures.CopiesOf(ctx, q.Topic, true)
			holders = append(holders, copies.Holders...)
			if deletions.Recorded {
				holders = append(holders, copies.Former...)
			}
			r.Stalled = append(r.Stalled, copies.Stalled...)
			if len(copies.Outputs) <= maxOutputs {
				q.Coverage.Outputs = copies.Outputs
			}
		}
		if deletions.KeylessEvents {
			holders = append(holders, s.Erasures.CopiesOf(ctx, q.Topic, false).Holders...)
		}
		s.markEventViews(q.Topic, holders)
		if len(eventViews(q.Topic, holders)) > 0 {
			q.Coverage.NewestRemovals = s.newestRemovals(ctx, q.Topic)
		}
		r.Copies = addHolders(r.Copies, holders...)
		r.Request.Copies = addHolders(r.Request.Copies, s.unattributedCopies(ctx, q)...)
	}
	slices.Sort(r.Stalled)
	r.Stalled = slices.Compact(r.Stalled)
	r.Copies = limitHolders(r.Copies, s.Limits.CommitBytes/8)
	r.Request.Copies = limitHolders(r.Request.Copies, s.Limits.CommitBytes/8)
	return nil
}

// limitHolders replaces the holders that exceed a size in JSON with one that stands for all.
func limitHolders(all []receipt.Holder, room int) []receipt.Holder {
	const overhead = len(`{"Kind":"","Name":"","Reason":""},`)
	for i, h := range all {
		room -= overhead + len(h.Kind) + len(h.Name) + len(h.Reason)
		if h.EventsOf != "" {
			room -= len(`,"EventsOf":""`) + len(h.EventsOf)
		}
		if room < 0 {
			const reason = "too many places may have copies to list them; check everything that reads the ownership's topics"
			return append(all[:i], receipt.Holder{Kind: receipt.HolderTopic, Name: "*", Reason: reason})
		}
	}
	return all
}

// cover sets q.Coverage, and updates q.Reimport. It reports whether the topic has a tombstone that may concern the owner.
func (v *survey) cover(ctx context.Context, q *search, deletions retention.Deletions) (erased bool, _ error) {
	topic, exists, err := v.Router.Topic(ctx, []byte(q.Topic))
	if err != nil {
		return false, err
	}
	c := &coverage{Missing: !exists, TypeConflict: fmt.Sprintf("%.300s", v.TypeConflict(q.OwnedTopic))}
	q.Coverage = c
	paused := v.Erasures.RewoundSources(q.Topic, v.restored)
	if q.isLookup() {
		err = v.findByKey(ctx, v.owner, q, func(target) error {
			erased = true
			return nil
		})
		if erased { // the key's tombstone covers all of its earlier events, and its receipt names the paused sources
			q.Reimport = slices.DeleteFunc(q.Reimport, func(name string) bool { return slices.Contains(paused, name) })
			return true, nil
		}
	} else if exists {
		erased = deletions.Recorded
		err = v.coverRemovals(ctx, q.Topic, deletions, c)
	}
	q.addReimports(paused)
	dropped := false
	for _, shard := range v.Meta.Shards() {
		losses := v.shards[shard.Number]
		if losses == nil {
			c.Unavailable = append(c.Unavailable, shard.Number)
			continue
		}
		// The events of a deleted topic may all have expired before.
		removed := losses.Topic(q.Topic)
		hasLeft := removed.Offset > 0 && !slices.Contains(topic.Shards(), shard.Number)
		dropped = dropped || removed.DeletedUpTo > 0 || hasLeft
	}
	if dropped || v.Meta.WasDropped(q.Topic) {
		c.Losses = append(c.Losses, lostByTopicDeletion)
	}
	forked := func(s meta.Shard) bool {
		return len(s.Forks) > 0 && (!exists || slices.Contains(topic.Shards(), s.Number))
	}
	if v.restored || slices.ContainsFunc(v.Meta.Shards(), forked) {
		c.Losses = append(c.Losses, lostByRestore)
	}
	return erased, err
}

// coverRemovals adds the losses of an existing topic to c.
func (s *Service) coverRemovals(ctx context.Context, topic string, d retention.Deletions, c *coverage) error {
	if d.LostStreams() {
		c.Losses = append(c.Losses, lostByDeletion)
	}
	if d.KeyedEvents {
		c.Losses = append(c.Losses, lostByEventErasure)
	}
	return s.coverPolicy(ctx, topic, c)
}

func (s *Service) coverPolicy(ctx context.Context, topic string, c *coverage) error {
	lost, err := s.Losses.ByPolicy(ctx, topic)
	if lost {
		c.Losses = append(c.Losses, lostByPolicy)
	}
	return err
}

// coverOldSearch sets the coverage of a search that release 0.5 has finished, from the topic's present state.
func (s *Service) coverOldSearch(ctx context.Context, q *search) error {
	_, exists, err := s.Router.Topic(ctx, []byte(q.Topic))
	if err != nil {
		return err
	}
	q.Coverage = &coverage{Missing: !exists}
	if q.isLookup() {
		return nil
	}
	return s.coverPolicy(ctx, q.Topic, q.Coverage)
}

// unsearchedCopies returns the places that may have data from the events that a search could not read.
func (s *Service) unsearchedCopies(ctx context.Context, q *search) []receipt.Holder {
	if len(q.Coverage.Losses) == 0 {
		return nil
	}
	if len(q.Coverage.removals()) == 0 { // snapshots and views were rewound with the log
		isView := func(h receipt.Holder) bool { return h.Kind == receipt.HolderView }
		return slices.DeleteFunc(s.allCopies(ctx, q.Topic), isView)
	}
	topic := receipt.Holder{
		Kind: receipt.HolderTopic, Name: q.Topic,
		Reason: "its entities' snapshots, their timers and actions, and log files that have not been rewritten may have " +
			"data from removed events; erase the owner's other streams by key",
	}
	return append([]receipt.Holder{topic}, s.allCopies(ctx, q.Topic)...)
}

// unattributedCopies returns the places that may have data from the streams whose owners a search may have missed.
func (s *Service) unattributedCopies(ctx context.Context, q *search) []receipt.Holder {
	lacksOwners := q.Attribution != nil && len(q.Attribution.Unowned)+len(q.ineffectiveParts()) > 0
	if !lacksOwners && q.Coverage.TypeConflict == "" && q.Unchecked == "" {
		return nil
	}
	return s.allCopies(ctx, q.Topic)
}

// allCopies returns the backups, and everything that depends on a topic.
func (s *Service) allCopies(ctx context.Context, topic string) (all []receipt.Holder) {
	backups, _, _ := s.Meta.Resources(resource.KindBackup)
	for _, b := range backups {
		reason := "may have events of topic " + topic + " that the search missed, " +
			"also in restore points, old timelines and former repositories"
		all = append(all, receipt.Holder{Kind: receipt.HolderBackup, Name: b.Name, Reason: reason})
	}
	return append(all, s.Erasures.CopiesOf(ctx, topic, false).Holders...)
}
