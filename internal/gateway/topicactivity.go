package gateway

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

const (
	// A topic's activity covers activityBuckets periods of activityPeriod.
	activityBuckets = 30
	activityPeriod  = 10 * time.Second
	// activityTimeout limits the wait for shards, so that topics can still be listed while one has no leader.
	activityTimeout = time.Second
	// activityWorkers is the number of topics per shard that are counted concurrently. Concurrent counts share one
	// confirmation from the leader.
	activityWorkers = 16
)

// addActivity sets the activity of each topic whose shards respond in time. Topics are grouped by their first shard, so
// that an unavailable shard does not delay the others.
func (t topicsServer) addActivity(ctx context.Context, topics []*gestav1.Topic) {
	ctx, cancel := context.WithTimeout(ctx, activityTimeout)
	defer cancel()
	byShard := map[uint32][]*gestav1.Topic{}
	for _, m := range topics {
		byShard[m.GetShard()] = append(byShard[m.GetShard()], m)
	}
	now := t.clock.Now()
	var all sync.WaitGroup
	for _, group := range byShard {
		for part := range slices.Chunk(group, (len(group)+activityWorkers-1)/activityWorkers) {
			all.Go(func() {
				for _, m := range part {
					m.Activity = t.activity(ctx, m, now)
				}
			})
		}
	}
	all.Wait()
}

// activity returns a topic's activity up to now, or nil if it cannot be determined.
func (t topicsServer) activity(ctx context.Context, m *gestav1.Topic, now time.Time) *gestav1.TopicActivity {
	topic := &Topic{Name: m.GetName(), Shard: m.GetShard(), Partitions: m.GetPartitions()}
	counts, err := t.log.Counts(ctx, topic, now.Add(-activityBuckets*activityPeriod), now, activityBuckets)
	if err != nil {
		return nil
	}
	return &gestav1.TopicActivity{EventsPerSecond: float64(counts[len(counts)-1]) / activityPeriod.Seconds(), Counts: counts}
}

// maxSampleBytes limits the total size of the events that ListEventTypes reads.
const maxSampleBytes = 64 * limits.MiB

// ListEventTypes counts the types of a topic's newest events. It reads a sample because the index holds only hashes of
// types.
func (t topicsServer) ListEventTypes(ctx context.Context, q *gestav1.ListEventTypesRequest) (*gestav1.ListEventTypesResponse, error) {
	if err := event.CheckTopic(q.GetTopic()); err != nil {
		return nil, err
	}
	sample := cmp.Or(q.GetSample(), DefaultPageSize)
	if sample > MaxPageSize {
		return nil, errs.New(errs.TooLarge, "sample %d exceeds the maximum of %d events", sample, MaxPageSize).With("field", "sample")
	}
	spec := event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(q.GetTopic()), From: event.Point{Kind: event.End}, Backwards: true,
		Order: event.ByRecorded, Limit: uint64(sample) + 1, // one extra event reveals whether the sample is complete
	}
	list := &gestav1.ListEventTypesResponse{Complete: true}
	types := map[string]*gestav1.EventTypeCount{}
	size := 0
	for e, err := range logscan.Events(ctx, t.log.Read, spec) {
		if err != nil {
			return nil, err
		}
		if list.Sampled == sample || size >= maxSampleBytes {
			list.Complete = false
			break
		}
		countType(types, &e.View)
		list.Sampled++
		size += len(e.Encoded)
	}
	for _, name := range slices.Sorted(maps.Keys(types)) {
		list.Types = append(list.Types, types[name])
	}
	return list, nil
}

// countType adds an event to the count of its type. Events must be passed newest first.
func countType(types map[string]*gestav1.EventTypeCount, v *eventwire.View) {
	count := types[string(v.Type)]
	if count == nil {
		count = &gestav1.EventTypeCount{Type: string(v.Type), LastRecordedTime: timestamppb.New(time.Unix(0, v.Recorded))}
		types[count.Type] = count
	}
	count.Events++
}
