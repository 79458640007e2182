package node

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	declaration "github.com/gesta-db/gesta/internal/apply"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
)

// retentionStatusTimeout limits how long the leaders of a topic's shards may take to report their retention status.
const retentionStatusTimeout = 3 * time.Second

// retentionOf returns a topic's retention policy, or nil if it has none. If all is true, the result includes the
// retention status of each of the topic's shards.
func (n *Node) retentionOf(ctx context.Context, t *gateway.Topic, all bool) *gestav1.TopicKeep {
	r, declared := n.engine.host.Meta().Resource(resource.KindTopic, t.Name)
	if !declared {
		return nil
	}
	spec, err := r.Topic()
	if err != nil || spec.Keep == nil {
		return nil
	}
	rule, err := json.Marshal(spec.Keep)
	if err != nil {
		return nil
	}
	k := &gestav1.TopicKeep{RuleJson: rule}
	if r.Retention != nil {
		k.From, k.Paused = timestamppb.New(r.Retention.From), r.Retention.Paused
	}
	server := n.retention.Load()
	if !all || server == nil || k.GetPaused() {
		return k
	}
	ctx, cancel := context.WithTimeout(ctx, retentionStatusTimeout)
	defer cancel()
	for _, s := range server.Status(ctx) {
		if slices.Contains(t.Shards(), s.Shard) {
			k.Shards = append(k.Shards, shardRetention(&s, t.Name))
		}
	}
	return k
}

func shardRetention(s *retention.Status, topic string) *gestav1.ShardKeep {
	m := &gestav1.ShardKeep{
		Shard: s.Shard, Trimmed: timestampProto(s.Trimmed), Oldest: timestampProto(s.Oldest), Bytes: uint64(s.Bytes), DueBytes: uint64(s.Due), Waits: s.Topics[topic],
		ClockJumped: timestampProto(s.Doubt), ClockTrusted: timestampProto(s.Trusted),
	}
	for _, h := range s.Holders {
		if of := cmp.Or(h.Topic, h.Replaced); of != "" && of != topic {
			continue
		}
		m.Holders = append(m.Holders, &gestav1.KeepHolder{Kind: h.Kind, Name: h.Name, Bytes: uint64(h.Bytes), Since: timestampProto(h.Since), Until: timestampProto(h.Until)})
	}
	return m
}

func timestampProto(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}

// forecastTimeout limits how long the leaders of a topic's shards may take to estimate the effect of a policy.
const forecastTimeout = 5 * time.Second

// forecastRetention estimates how much of a topic the retention policy k would delete now.
func (n *Node) forecastRetention(ctx context.Context, topic string, k *resource.Keep) (r declaration.Removal, err error) {
	shards := n.engine.host.Meta().ShardsOf(topic)
	server := n.retention.Load()
	if server == nil {
		return r, errs.New(errs.Unavailable, "the node is starting; retry shortly")
	}
	ctx, cancel := context.WithTimeout(ctx, forecastTimeout)
	defer cancel()
	found, err := server.Forecast(ctx, topic, k, shards)
	r.Least, r.Silent = n.config.Limits.IDWindow, slices.Clone(shards)
	for _, f := range found {
		r.Events, r.Bytes = r.Events+f.Events, r.Bytes+f.Bytes
		r.Silent = slices.DeleteFunc(r.Silent, func(s uint32) bool { return s == f.Shard })
	}
	return r, err
}
