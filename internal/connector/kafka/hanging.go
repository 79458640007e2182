package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// markerTimeout is the time after the end of a transaction by which the brokers should have written its markers.
const markerTimeout = 5 * time.Second

// Hanging reports whether a transaction of p's ID may lack its end marker, or may have been ended by the marker of
// another transaction. The caller should then acquire the ID again.
//
// Hanging returns false for a partition that it cannot query, and queries it again in the next call. It may be called
// concurrently with the other methods.
func (p *Producer) Hanging(ctx context.Context) bool {
	due := time.Now().Add(-markerTimeout) // taken first, because a transaction may end during the query
	isOverdue := func(one part) bool { return !one.endedAt.IsZero() && !one.endedAt.After(due) }
	stable, _ := p.confirm(ctx, p.client, p.unconfirmed.partitionsWith(isOverdue))
	found := p.unconfirmed.find(stable, func(one part, blocking bool) bool { return blocking && isOverdue(one) })
	return len(found) > 0 || p.unconfirmed.isOverridden()
}

// awaitMarkers waits until the earlier transactions have ended in the partitions to which the next one may write its
// records, so that they cannot take its outcome. After TakeOver, it waits for all partitions, because the next takeover
// gives that outcome to all of them.
//
// Another producer's older transaction hides whether they have. That is the usual state of a shared partition, so
// awaitMarkers waits for a hidden transaction only if p has aborted it.
func (p *Producer) awaitMarkers(next []*kgo.Record) error {
	targets, known := forcedPartitions(next)
	isOther := func(at Partition) bool { return known && !p.atomicOutcome && !targets[at] }
	return poll(context.Background(), func(ctx context.Context) error {
		stable, err := p.confirm(ctx, p.client, slices.DeleteFunc(p.unconfirmed.partitions(), isOther))
		found := p.unconfirmed.find(stable, func(one part, blocking bool) bool {
			return one.exact && (blocking || one.producer == p && !one.committed)
		})
		if len(found) == 0 {
			return err
		}
		at := slices.MinFunc(slices.Collect(maps.Keys(found)), Partition.compare)
		return fmt.Errorf("an open transaction blocks partition %d of topic %s at offset %d; "+
			"if this persists, find it with `kafka-transactions.sh find-hanging`", at.Number, at.Topic, stable[at])
	})
}

// forcedPartitions returns the partitions of records, and whether ForcePartition has determined them all.
func forcedPartitions(records []*kgo.Record) (map[Partition]bool, bool) {
	forced := map[Partition]bool{}
	for _, r := range records {
		if r.Partition >= 0 {
			return nil, false
		}
		forced[Partition{r.Topic, -1 - r.Partition}] = true
	}
	return forced, len(forced) > 0
}

// confirm forgets the transactions that have ended in some partitions, which it sorts. It returns their last stable
// offsets, and an error if any is missing.
func (p *Producer) confirm(ctx context.Context, client Client, all []Partition) (map[Partition]int64, error) {
	slices.SortFunc(all, Partition.compare)
	stable, err := endOffsets(ctx, client, slices.Compact(all), readCommitted)
	p.unconfirmed.confirm(stable)
	// A partition that ends before an acknowledged record has been recreated or truncated.
	newest := p.unconfirmed.find(stable, func(one part, _ bool) bool { return one.exact })
	ends, _ := endOffsets(ctx, client, slices.SortedFunc(maps.Keys(newest), Partition.compare), readUncommitted)
	for at, end := range ends {
		p.unconfirmed.truncate(at, end, newest[at])
	}
	return stable, err
}

// poll repeats check until it succeeds, for at most markerTimeout. It returns the last error that check reported in time.
func poll(ctx context.Context, check func(context.Context) error) (last error) {
	ctx, cancel := context.WithTimeout(ctx, markerTimeout)
	defer cancel()
	backoff := retry.Backoff{Min: time.Millisecond, Max: 250 * time.Millisecond}
	for {
		err := check(ctx)
		if err == nil || errors.Is(err, kgo.ErrClientClosed) {
			return err
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if backoff.Wait(ctx) != nil {
			return last
		}
	}
}

// planMarkers returns the markers that a takeover must write; see unconfirmed.plan. It fails if a partition has no
// leader, because its marker would be lost, and the coordinator would have forgotten the outcome.
func (p *Producer) planMarkers(ctx context.Context, m *marker, written []Partition) (markerPlan, error) {
	var stable map[Partition]int64
	err := poll(ctx, func(ctx context.Context) (err error) {
		stable, err = p.confirm(ctx, m, append(p.unconfirmed.partitions(), written...))
		return err
	})
	if err != nil {
		return markerPlan{}, err
	}
	committed, err := wasCommitted(ctx, m, p.id, p.unconfirmed.hasPlannedCommit())
	if err != nil {
		return markerPlan{}, err
	}
	return p.unconfirmed.plan(written, stable, committed)
}

// unreadable stands for the last stable offset of a partition that was deleted, or that the user may no longer access.
// It is beyond every transaction.
const unreadable = math.MaxInt64

// The isolation levels of a request. The end offset for readCommitted is the last stable offset.
const readUncommitted, readCommitted = 0, 1

// endOffsets returns the end offsets of those partitions whose leaders respond, and an error if any does not.
func endOffsets(ctx context.Context, client Client, partitions []Partition, isolation int8) (map[Partition]int64, error) {
	if len(partitions) == 0 {
		return nil, nil
	}
	const latest = -1
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = isolation
	for _, one := range partitions {
		partition := kmsg.NewListOffsetsRequestTopicPartition()
		partition.Partition, partition.Timestamp = one.Number, latest
		topic := kmsg.NewListOffsetsRequestTopic()
		topic.Topic, topic.Partitions = one.Topic, []kmsg.ListOffsetsRequestTopicPartition{partition}
		req.Topics = append(req.Topics, topic) // the library regroups the partitions by leader and topic
	}
	resp, failed := req.RequestWith(ctx, client) // an error can accompany the responses of other leaders
	offsets := map[Partition]int64{}
	for _, topic := range cmp.Or(resp, &kmsg.ListOffsetsResponse{}).Topics {
		for _, one := range topic.Partitions {
			if one.ErrorCode == 0 {
				offsets[Partition{topic.Topic, one.Partition}] = one.Offset
			}
			failed = cmp.Or(failed, kerr.ErrorForCode(one.ErrorCode))
		}
	}
	for _, one := range partitions {
		if _, found := offsets[one]; found {
			continue
		}
		if !isUnreadable(ctx, client, one) {
			return offsets, fmt.Errorf("cannot verify that the transactions in partition %d of topic %s have ended: %w",
				one.Number, one.Topic, cmp.Or(failed, error(kerr.LeaderNotAvailable)))
		}
		offsets[one] = unreadable
	}
	return offsets, nil
}

// isUnreadable reports whether the brokers state that a partition does not exist or may not be accessed.
func isUnreadable(ctx context.Context, client Client, p Partition) bool {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &p.Topic}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil || len(resp.Topics) != 1 {
		return false
	}
	if err = kerr.ErrorForCode(resp.Topics[0].ErrorCode); err == nil {
		return int(p.Number) >= len(resp.Topics[0].Partitions)
	}
	return errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.TopicAuthorizationFailed)
}
