package kafka

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
)

// checkID is the prefix of the transactional IDs that are used to test for transaction support during apply.
const checkID = "gesta-check-"

// check verifies that the brokers provide everything that delivery needs, without writing records. The checks run
// concurrently, because the caller of apply is waiting.
func (c *baseSink) check(ctx context.Context, at *kafka.Cluster) (notes []string, err error) {
	var checks []func() error
	var checkpointTopic *kafka.Topic
	if c.config.IsExactlyOnce() {
		checks = append(checks,
			func() error { return checkTransactions(ctx, at) },
			func() (err error) {
				checkpointTopic, err = checkTopic(ctx, at, c.config.Cursors, partitions, minimalSettings, "READ", "WRITE", "DESCRIBE", "DESCRIBE_CONFIGS")
				return err
			})
	}
	if c.builder.topic != "" {
		checks = append(checks, func() error {
			found, err := checkTopic(ctx, at, c.builder.topic, c.config.Partitions, nil, "WRITE", "DESCRIBE")
			if err == nil && found != nil {
				notes, err = c.builder.validateTopic(found)
			}
			return err
		})
	}
	if err := runChecks(append([]func() error{func() error { return at.Reach(ctx) }}, checks...)); err != nil {
		return nil, err
	}
	if checkpointTopic != nil && checkpointTopic.SettingsErr != nil {
		notes = append(notes, fmt.Sprintf("%s; make sure that the topic is compacted, or it will lose checkpoints", checkpointTopic.SettingsErr))
	}
	if c.config.IsExactlyOnce() {
		notes = append(notes, "Kafka consumers must use isolation.level=read_committed to see each event exactly once")
	}
	return notes, nil
}

// runChecks runs all checks concurrently and returns the first error in slice order.
func runChecks(checks []func() error) error {
	results := make([]error, len(checks))
	var asked sync.WaitGroup
	for i, check := range checks {
		asked.Go(func() { results[i] = errs.Guard(check) })
	}
	asked.Wait()
	return cmp.Or(results...)
}

// checkTransactions initializes an unused transactional ID.
func checkTransactions(ctx context.Context, at *kafka.Cluster) error {
	p, _, err := at.Acquire(ctx, checkID+rand.Text(), nil) // random, because other nodes check concurrently
	if err == nil {
		p.Close()
		return nil
	}
	if errors.Is(err, kerr.TransactionalIDAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return fmt.Errorf("the Kafka user cannot use transactional IDs; grant Write on the transactional ID prefix gesta-: %w", err)
	}
	return fmt.Errorf("cannot use Kafka transactions; if the brokers do not support them, set exactly_once: false: %w", err)
}

// checkTopic reports missing permissions on a topic, or the reason why it cannot be created. It returns the topic's
// metadata if the topic exists.
func checkTopic(ctx context.Context, at *kafka.Cluster, name string, partitions int, settings map[string]string, permissions ...string) (*kafka.Topic, error) {
	found, err := at.Topic(ctx, name)
	if err != nil {
		return nil, err
	}
	if found == nil {
		return nil, at.CheckCreate(ctx, name, partitions, settings)
	}
	if missing := found.MissingOperations(permissions...); len(missing) > 0 {
		return nil, &subscription.Failure{Fault: subscription.FaultSink, Message: fmt.Sprintf("the Kafka user lacks permissions on topic %s: %s", name, strings.Join(missing, ", "))}
	}
	if settings != nil {
		err = checkCheckpointTopic(name, found)
	}
	return found, err
}

// defaultMaxEventSize is the largest event that a node accepts with default settings.
const defaultMaxEventSize = 1 << 20

// validateTopic checks a topic's settings against the records that will be written to it.
func (m *recordBuilder) validateTopic(t *kafka.Topic) (notes []string, err error) {
	if strings.Contains(t.Settings["cleanup.policy"], "compact") {
		if m.key != nil {
			if kind, _ := m.key.Kind(); kind == filter.None || kind == filter.Null {
				return nil, &subscription.Failure{Fault: subscription.FaultSink, Message: fmt.Sprintf("topic %s is compacted and requires a key, "+
					"but to.kafka.key may return null; use string(%s)", m.topic, m.key)}
			}
		}
		notes = append(notes, fmt.Sprintf("topic %s is compacted and retains only the latest event of each key", m.topic))
	}
	if limit, err := strconv.Atoi(t.Settings["max.message.bytes"]); err == nil && limit < defaultMaxEventSize {
		notes = append(notes, fmt.Sprintf("topic %s limits records to %d bytes; a larger event cannot be delivered and parks its stream", m.topic, limit))
	}
	if ms, err := strconv.ParseInt(t.Settings["retention.ms"], 10, 64); err == nil && ms > 0 && m.timestamp != nil && strings.Contains(t.Settings["cleanup.policy"], "delete") {
		notes = append(notes, fmt.Sprintf("topic %s deletes records %s after their to.kafka.timestamp; old events may be deleted immediately",
			m.topic, time.Duration(ms)*time.Millisecond))
	}
	return notes, nil
}
