package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/subscription"
)

// checkpointSettings configures the checkpoint topic. Small segments are compacted early, so a new leader has little to
// read.
var checkpointSettings = map[string]string{
	"cleanup.policy": "compact", "segment.bytes": "16777216", "min.cleanable.dirty.ratio": "0.1", "unclean.leader.election.enable": "false",
}

// minimalSettings is the fallback for brokers that reject checkpointSettings.
var minimalSettings = map[string]string{"cleanup.policy": "compact"}

// ensureCheckpointTopic creates the checkpoint topic if it is missing, and rejects one whose cleanup policy would lose
// checkpoints.
func (l *TxSink) ensureCheckpointTopic(ctx context.Context) (*kafka.Topic, error) {
	name := l.config.Cursors
	found, err := l.cluster.Topic(ctx, name)
	if err == nil && found == nil {
		err = l.cluster.Create(ctx, name, partitions, checkpointSettings)
		if errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.PolicyViolation) {
			err = l.cluster.Create(ctx, name, partitions, minimalSettings)
		}
		if err == nil {
			found, err = l.cluster.Topic(ctx, name)
		}
	}
	if err != nil {
		return nil, err
	}
	return found, checkCheckpointTopic(name, found)
}

func checkCheckpointTopic(name string, t *kafka.Topic) error {
	f := &subscription.Failure{Fault: subscription.FaultSink}
	switch {
	case t == nil:
		f.Fault, f.Message = subscription.FaultTransient, fmt.Sprintf("topic %s was created but is not in the broker metadata yet", name)
	case t.SettingsErr != nil && !errors.Is(t.SettingsErr, kafka.ErrSettingsUnsupported):
		f.Message = fmt.Sprintf("cannot verify the cleanup policy of the checkpoint topic: %s", t.SettingsErr)
	case t.SettingsErr == nil && t.Settings["cleanup.policy"] != "compact":
		f.Message = fmt.Sprintf("checkpoint topic %s has cleanup.policy=%s and would lose checkpoints; set it to compact, or specify another "+
			"topic in to.kafka.cursors", name, t.Settings["cleanup.policy"])
	case t.Partitions < partitions:
		f.Message = fmt.Sprintf("checkpoint topic %s has %d partitions, but %d are required; delete it so that Gesta recreates it, or specify another topic in to.kafka.cursors",
			name, t.Partitions, partitions)
	default:
		return nil
	}
	return f
}

// readTimeout limits the wait for other producers' open transactions that precede a marker. Brokers abort them sooner.
const readTimeout = 2 * time.Minute

// takeOver acquires a transactional ID and reads the lane's checkpoint up to the marker, which is the only proof that
// earlier producers can write nothing more. It also writes markers to the given topics, in which those producers may
// have written events.
func (l *TxSink) takeOver(ctx context.Context, id string, lane subscription.Lane, topics ...string) (*kafka.Producer, *checkpoint, error) {
	written, err := l.topics.allPartitions(ctx, topics)
	if err != nil {
		return nil, nil, err
	}
	at := kafka.Partition{Topic: l.config.Cursors, Number: partitionOf(lane)}
	p, mark, err := l.cluster.TakeOver(ctx, id, append(written, at), optionsOf(l.config)...)
	if err != nil {
		return nil, nil, err
	}
	found, err := l.readTo(ctx, at, mark, checkpointKey(lane))
	if err != nil {
		p.Close()
		return nil, nil, err
	}
	return p, found, nil
}

func (l *TxSink) readTo(ctx context.Context, at kafka.Partition, mark kafka.Mark, key string) (*checkpoint, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	r, err := l.cluster.Read(at.Topic, map[int32]kafka.Position{at.Number: kafka.Start})
	if err != nil {
		return nil, err
	}
	defer r.Close()
	found, last := &checkpoint{}, int64(-1)
	for {
		records, err := r.Next(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			return nil, &subscription.Failure{Fault: subscription.FaultSink, Message: fmt.Sprintf("an open transaction blocks partition %d of topic %s "+
				"after offset %d; find it with `kafka-transactions.sh find-hanging` and end it with `abort`", at.Number, at.Topic, last)}
		} else if err != nil {
			return nil, err
		}
		for _, one := range records {
			if last = one.Offset; mark.Is(one) {
				return found, nil
			}
			if err := found.apply(key, one); err != nil {
				return nil, err
			}
		}
	}
}
