package node

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/shard"
)

// shards adapts the cluster host to the router's interfaces.
type shards struct{ *cluster.Host }

// HasFixedLeader reports whether this is the only node, unless the shard is being rescued, which reopens its replica.
func (s shards) HasFixedLeader(number uint32) bool {
	if !s.IsSingleNode() {
		return false
	}
	sh, _ := s.Meta().Shard(number)
	return !sh.LossAccepted
}

// Shards returns the numbers of all shards. The first shard is included even before the meta group has recorded it.
func (s shards) Shards() []uint32 {
	all := s.Meta().Shards()
	if len(all) == 0 {
		return []uint32{router.FirstShard}
	}
	numbers := make([]uint32, len(all))
	for i := range all {
		numbers[i] = all[i].Number
	}
	return numbers
}

// Replica returns the local replica of a shard, or nil if there is none or it is still copying the log.
func (s shards) Replica(number uint32) router.Replica {
	if l := s.Readable(number); l != nil {
		return l
	}
	return nil
}

// Topic returns the topic with the given name, if it exists.
func (s shards) Topic(name []byte) (router.Topic, bool) { return topicStore{s.Meta()}.Topic(name) }

// Refresh waits until every metadata change committed before the call is visible on this node.
func (s shards) Refresh(ctx context.Context) error { return s.Meta().Refresh(ctx) }

// Status returns the status of a shard, with node IDs in place of replica IDs.
func (s shards) Status(number uint32) *gestav1.ShardStatus {
	l := s.Local(number)
	if l == nil {
		return &gestav1.ShardStatus{Shard: number, Role: "none", Leader: s.Name(s.Leader(number))}
	}
	st := l.Status()
	return &gestav1.ShardStatus{
		Shard: number, History: st.History, Role: st.Role.String(), Leader: s.Name(st.Leader), Term: st.Term,
		LastIndex: st.Last, CommitIndex: st.Commit, AppliedIndex: st.Applied, LastOffset: st.LastEvent,
		Segments: uint64(st.Segments), UnsealedSegments: uint64(st.UnsealedSegments),
		LogBytes: uint64(st.LogBytes), LogDiskBytes: uint64(st.LogDiskBytes), IndexBytes: uint64(l.IndexBytes()),
		PreallocatedBytes: uint64(l.PreallocatedBytes()),
	}
}

// values returns the values of shardGauges for each shard.
func (s shards) values() map[uint32][]float64 {
	all := map[uint32][]float64{0: {boolToFloat(s.Stopped(0) != nil)}} // the meta group has only the first gauge
	for _, number := range s.Shards() {
		queued, removals := int64(0), shard.RemovalStatus{}
		if l := s.Local(number); l != nil {
			queued, removals = l.Status().Queued, l.RemovalStatus()
		}
		all[number] = shardValues(s.Status(number), queued, removals, s.Stopped(number) != nil)
	}
	return all
}

// freed returns the total number of bytes that deletions have freed on this node.
func (s shards) freed() (bytes int64) {
	for _, number := range s.Shards() {
		if l := s.Local(number); l != nil {
			bytes += l.RemovalStatus().Freed
		}
	}
	return bytes
}

// index returns the index statistics, summed over all local replicas.
func (s shards) index() (sum index.Metrics) {
	for _, number := range s.Shards() {
		if l := s.Local(number); l != nil {
			m := l.Index()
			sum.OverflowedSegments += m.OverflowedSegments
			sum.HeadsBytes += m.HeadsBytes
			sum.HeadHits += m.HeadHits
			sum.HeadMisses += m.HeadMisses
			sum.BlockCacheBytes += m.BlockCacheBytes
			sum.BlockHits += m.BlockHits
			sum.BlockMisses += m.BlockMisses
		}
	}
	return sum
}

// leads reports whether this node is a shard's leader.
func (s shards) leads(number uint32) bool { return s.Leader(number) == s.Identity().Replica }

// busyBytes is the amount of queued append data above which a shard is busy, and delivery yields to appends.
const busyBytes = 1 << 20

// load returns the offset of the newest event of a local replica, and reports whether many appends are queued.
func (s shards) load(number uint32) (newest uint64, busy bool) {
	if l := s.Local(number); l != nil {
		newest, queued := l.Activity()
		return newest, queued > busyBytes
	}
	return 0, false
}
