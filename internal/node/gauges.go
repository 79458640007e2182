package node

import (
	"runtime"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/shard"
)

// gaugeSources holds the functions from which gauges are read on every scrape.
type gaugeSources struct {
	shards      func() map[uint32][]float64 // the result of shardValues for each shard
	topics      func() int
	disk        func() gateway.Disk
	connections func() int
	streams     func() int
	index       func() index.Metrics
	freed       func() int64
	entities    func() entity.Stats
}

// startGauges registers the gauges that must exist from the beginning of startup. If a node that is stuck starting did
// not export them, alerts on them would never fire.
func (m *metrics) startGauges(version string, ready func() bool) {
	m.group([]metricDoc{{Name: "gesta_build_info", Help: "Always 1. The labels identify the build.", Labels: []string{"go", "version"}}},
		func(emit func(int, float64, ...string)) { emit(0, 1, runtime.Version(), version) })
	m.gaugeFunc("gesta_ready", "1 if the node is serving requests and has caught up since it started, as reported by /ready; 0 during startup.", func() float64 { return boolToFloat(ready()) })
}

func (m *metrics) gauges(s gaugeSources) {
	m.gaugeFunc("gesta_topics", "Number of topics.", func() float64 { return float64(s.topics()) })
	m.gaugeFunc("gesta_grpc_connections", "Open gRPC connections.", func() float64 { return float64(s.connections()) })
	m.gaugeFunc("gesta_grpc_streams", "Active gRPC append streams and reads.", func() float64 { return float64(s.streams()) })
	m.group([]metricDoc{
		{Name: "gesta_entities", Help: "Entities cached in memory."},
		{Name: "gesta_entity_bytes", Help: "Estimated memory used by cached entities. Idle entities are evicted to stay within entity_cache_bytes."},
		{Name: "gesta_commands_waiting", Help: "Commands waiting for a result."},
		{Name: "gesta_entities_in_hand", Help: "Entities with a command or a state load in progress."},
	}, func(emit func(int, float64, ...string)) {
		e := s.entities()
		emit(0, float64(e.Entities))
		emit(1, float64(e.Bytes))
		emit(2, float64(e.Pending))
		emit(3, float64(e.InFlight))
	})
	m.group([]metricDoc{
		{Name: "gesta_disk_free_bytes", Help: "Free bytes on the data volume at the last check."},
		{Name: "gesta_disk_floor_bytes", Help: "Free space below which appends are rejected (min_free_disk)."},
	}, func(emit func(int, float64, ...string)) {
		d := s.disk()
		emit(0, float64(d.Free))
		emit(1, float64(d.Floor))
	})
	m.gaugeFunc("gesta_index_heads_bytes", "Size in bytes of the cache of current stream revisions (limits.heads_cache_bytes).", func() float64 { return float64(s.index().HeadsBytes) })
	m.gaugeFunc("gesta_index_block_cache_bytes", "Size of the index block cache in bytes.", func() float64 { return float64(s.index().BlockCacheBytes) })
	m.gaugeFunc("gesta_index_overflowed_segments", "Sealed segments with more types and tags than the index can hold. Reads by type or tag and append conditions scan part of each.", func() float64 { return float64(s.index().OverflowedSegments) })
	m.counterFunc("gesta_index_head_hits_total", "Hits in the cache of current stream revisions.", func() float64 { return float64(s.index().HeadHits) })
	m.counterFunc("gesta_index_head_misses_total", "Misses in the cache of current stream revisions.", func() float64 { return float64(s.index().HeadMisses) })
	m.counterFunc("gesta_index_block_hits_total", "Index block cache hits.", func() float64 { return float64(s.index().BlockHits) })
	m.counterFunc("gesta_index_block_misses_total", "Index block cache misses.", func() float64 { return float64(s.index().BlockMisses) })
	m.counterFunc("gesta_log_freed_bytes_total", "Segment bytes reclaimed by deleting events, before compression.", func() float64 { return float64(s.freed()) })
	m.group(shardGauges, func(emit func(int, float64, ...string)) {
		for number, values := range s.shards() {
			for i, v := range values {
				emit(i, v, shardLabel(number))
			}
		}
	})
}

var byShard = []string{"shard"}

// shardGauges lists the per-shard gauges in the order of the values from shardValues. Only the first is reported for
// the meta group (shard 0).
var shardGauges = []metricDoc{
	{Name: "gesta_shard_stopped", Help: "1 if the local replica has stopped because of corruption or a failure; gesta cluster status shows the cause. Shard 0 is the meta group.", Labels: byShard},
	{Name: "gesta_shard_leader", Help: "1 if this node is the shard's leader.", Labels: byShard},
	{Name: "gesta_shard_term", Help: "Current Raft term.", Labels: byShard},
	{Name: "gesta_shard_last_index", Help: "Index of the last Raft entry stored on this node.", Labels: byShard},
	{Name: "gesta_shard_commit_index", Help: "Index of the last Raft entry known to be committed.", Labels: byShard},
	{Name: "gesta_shard_applied_index", Help: "Index of the last applied Raft entry. Entries between it and the commit index are not yet visible to readers.", Labels: byShard},
	{Name: "gesta_shard_index_lag_entries", Help: "Committed Raft entries whose events have not been added to the shard's lookup index yet.", Labels: byShard},
	{Name: "gesta_shard_last_offset", Help: "Offset of the latest readable event.", Labels: byShard},
	{Name: "gesta_shard_segments", Help: "Number of log segments.", Labels: byShard},
	{Name: "gesta_shard_unsealed_segments", Help: "Unsealed segments: the active segment, and full segments whose index is still being built.", Labels: byShard},
	{Name: "gesta_shard_log_bytes", Help: "Size of the log's segments in bytes, before compression.", Labels: byShard},
	{Name: "gesta_shard_log_disk_bytes", Help: "Size of the log's segments in bytes, after compression and without preallocated space.", Labels: byShard},
	{Name: "gesta_shard_index_bytes", Help: "Size of the index on disk in bytes.", Labels: byShard},
	{Name: "gesta_shard_queued_bytes", Help: "Bytes of appends waiting for a result.", Labels: byShard},
	{Name: "gesta_shard_removed_events", Help: "Deleted events that are no longer readable but remain in this node's files until their segment is rewritten.", Labels: byShard},
	{Name: "gesta_shard_removal_age_seconds", Help: "Age of the oldest segment deletion or erasure that has not been applied to this node's files yet; 0 if there is none.", Labels: byShard},
}

func shardValues(s *gestav1.ShardStatus, queued int64, removals shard.RemovalStatus, stopped bool) []float64 {
	lag := max(s.CommitIndex, s.AppliedIndex) - s.AppliedIndex
	values := []float64{boolToFloat(stopped), boolToFloat(s.Role == "leader")}
	for _, n := range []uint64{s.Term, s.LastIndex, s.CommitIndex, s.AppliedIndex, lag, s.LastOffset, s.Segments, s.UnsealedSegments, s.LogBytes, s.LogDiskBytes, s.IndexBytes} {
		values = append(values, float64(n))
	}
	age := time.Duration(0)
	if !removals.Oldest.IsZero() {
		age = max(time.Since(removals.Oldest), time.Millisecond)
	}
	return append(values, float64(queued), float64(removals.Events), age.Seconds())
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
