package retention

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
)

// Topics describes, locates and deletes whole topics. It works on any node.
type Topics struct {
	Meta     *meta.Meta
	Router   *router.Router
	Policies *Policies
	Server   *Server
	// Reads returns the states from which a kind's handlers can load its entities, or nil if no handler is known.
	Reads func(kind string) *event.SnapshotSelector
	// CheckDeletion returns an error if a source writes to a topic. log is the topic's first shard.
	CheckDeletion func(ctx context.Context, log *router.Shard, topic string) error
	// FlushBackups waits until the backups contain every acknowledged write.
	FlushBackups func(ctx context.Context)
}

// statusTimeout limits how long the leaders of a topic's shards may take to report their retention status.
const statusTimeout = 3 * time.Second

// Describe returns a topic's retention policy, or nil if it has none. If all is true, the result includes the
// retention status of each of the topic's shards.
func (ts *Topics) Describe(ctx context.Context, t *router.Topic, all bool) *gestav1.TopicKeep {
	r, declared := ts.Meta.Resource(resource.KindTopic, t.Name)
	if !declared {
		return nil
	}
	spec, err := r.Topic()
	if err != nil || spec.Keep == nil {
		return nil
	}
	policy, err := json.Marshal(spec.Keep)
	if err != nil {
		return nil
	}
	k := &gestav1.TopicKeep{RuleJson: policy}
	if r.Retention != nil {
		k.From, k.Paused = timestamppb.New(r.Retention.From), r.Retention.Paused
	}
	if !all || k.GetPaused() {
		return k
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	for _, s := range ts.Server.Status(ctx) {
		if slices.Contains(t.Shards(), s.Shard) {
			k.Shards = append(k.Shards, shardRetention(&s, t.Name))
		}
	}
	return k
}

func shardRetention(s *Status, topic string) *gestav1.ShardKeep {
	m := &gestav1.ShardKeep{
		Shard: s.Shard, Trimmed: timeMessage(s.Trimmed), Oldest: timeMessage(s.Oldest), Bytes: uint64(s.Bytes), DueBytes: uint64(s.Due), Waits: s.Topics[topic],
		ClockJumped: timeMessage(s.ClockJumpedAt), ClockTrusted: timeMessage(s.ClockTrustedAt),
	}
	for _, h := range s.Blockers {
		if of := cmp.Or(h.Topic, h.CompactedTopic); of != "" && of != topic {
			continue
		}
		m.Holders = append(m.Holders, &gestav1.KeepHolder{Kind: h.Kind, Name: h.Name, Bytes: uint64(h.Bytes), Since: timeMessage(h.Since), Until: timeMessage(h.Until)})
	}
	return m
}

// forecastTimeout limits how long the leaders of a topic's shards may take to estimate the effect of a policy.
const forecastTimeout = 5 * time.Second

// Forecast estimates how much of a topic the policy k would delete. silent lists the shards without an estimate.
func (ts *Topics) Forecast(
	ctx context.Context, topic string, k *resource.RetentionPolicy,
) (sum Forecast, silent []uint32, err error) {
	ctx, cancel := context.WithTimeout(ctx, forecastTimeout)
	defer cancel()
	shards := ts.Meta.ShardsOf(topic)
	found, err := ts.Server.Forecast(ctx, topic, k, shards)
	silent = slices.Clone(shards)
	for _, f := range found {
		sum.Events += f.Events
		sum.Bytes += f.Bytes
		sum.LaterEvents += f.LaterEvents
		silent = slices.DeleteFunc(silent, func(s uint32) bool { return s == f.Shard })
	}
	return sum, silent, err
}

// Place returns where the streams of a topic are stored.
func (ts *Topics) Place(ctx context.Context, topic string) (TopicInfo, error) {
	t, err := ts.Router.ExistingTopic(ctx, []byte(topic))
	if err != nil {
		return TopicInfo{}, err
	}
	shardOf := func(key string) uint32 { return t.ShardOf([]byte(key)) }
	return TopicInfo{
		ShardOf: shardOf, Shards: t.Shards(), Kafka: t.Kafka, Reads: ts.readableStates(topic), Audit: ts.Meta.AuditPolicy(),
	}, nil
}

// readableStates returns the snapshot type and versions from which a topic's entities are loaded, or nil if they are
// unknown. If no handler reports them, it falls back to the state that the topic's retention policy keeps, which every
// handler must be able to read.
func (ts *Topics) readableStates(topic string) *event.SnapshotSelector {
	if reads := ts.Reads(topic); reads != nil {
		return reads
	}
	if kept := ts.Policies.Compaction(topic); kept.State != "" {
		return &event.SnapshotSelector{Type: kept.State, Versions: []uint32{kept.Version}}
	}
	return nil
}

// Events counts the events of a topic.
func (ts *Topics) Events(ctx context.Context, topic string) (uint64, error) {
	t, err := ts.Router.ExistingTopic(ctx, []byte(topic))
	if err != nil {
		return 0, err
	}
	return ts.Router.TopicEvents(&t)
}

// Drop deletes a topic with its events, unless a source writes to it.
func (ts *Topics) Drop(ctx context.Context, topic string) error {
	t, err := ts.Router.ExistingTopic(ctx, []byte(topic))
	if err != nil {
		return err
	}
	log, err := ts.Router.Shard(t.Shard)
	if err != nil {
		return err
	}
	if err := ts.CheckDeletion(ctx, log, topic); err != nil {
		return err
	}
	ts.FlushBackups(ctx)
	return ts.Meta.DropTopic(ctx, topic)
}
