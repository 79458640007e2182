package writer

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// Connector reads the Kafka topic behind a Kafka-backed topic. It wraps the Kafka source connector and additionally
// ensures that the Kafka topic exists and retains all records.
type Connector struct {
	source.Connector
	cluster *kafka.Cluster
	spec    *resource.KafkaTopic
}

// NewConnector returns a Connector that wraps source.
func NewConnector(
	source source.Connector, of *resource.KafkaTopic, text func(resource.Text) (string, error), logins *login.Registry,
) (*Connector, error) {
	cluster, err := kafka.New(&of.KafkaCluster, text, logins)
	if err != nil {
		return nil, err
	}
	return &Connector{source, cluster, of}, nil
}

// Open implements source.Connector. If nothing has been read yet, it creates or configures the Kafka topic. Later it
// only verifies the configuration, because a recreated topic would have a different history.
func (f *Connector) Open(ctx context.Context, at source.Checkpoint) (source.Feed, error) {
	verify := f.verify
	if len(at) == 0 {
		verify = f.prepare
	}
	if err := verify(ctx); err != nil {
		return nil, err
	}
	feed, err := f.Connector.Open(ctx, at)
	if err != nil {
		return nil, err
	}
	w := &monitoredFeed{Feed: feed, connector: f, verifiedAt: time.Now()}
	ctx, w.cancel = context.WithCancel(context.WithoutCancel(ctx))
	go w.watch(ctx)
	return w, nil
}

// prepare creates the Kafka topic, or removes its retention limits if they are the only problem.
func (f *Connector) prepare(ctx context.Context) error {
	found, err := describe(ctx, f.cluster, f.spec.Topic)
	if err != nil {
		return err
	}
	if found == nil {
		return f.cluster.Create(ctx, f.spec.Topic, f.spec.Partitions, unlimitedRetention)
	}
	if onlyRetentionLimited(found) {
		if err := f.cluster.Configure(ctx, f.spec.Topic, map[string]string{"retention.ms": "-1", "retention.bytes": "-1"}); err != nil {
			return stop(fmt.Errorf("%w (failed to alter the topic configuration: %w)", CheckRetention(f.spec.Topic, found), err))
		}
		return nil
	}
	return stop(CheckRetention(f.spec.Topic, found))
}

// verify returns a *source.StopError if the topic's configuration allows Kafka to delete records.
func (f *Connector) verify(ctx context.Context) error {
	found, err := describe(ctx, f.cluster, f.spec.Topic)
	if err != nil || found == nil {
		return err // the wrapped connector reports a missing topic
	}
	return stop(CheckRetention(f.spec.Topic, found))
}

func stop(err error) error {
	if err == nil {
		return nil
	}
	return &source.StopError{Message: err.Error()}
}

// Check implements source.Checker. It does not modify the Kafka topic.
func (f *Connector) Check(ctx context.Context) (notes []string, err error) {
	found, err := describe(ctx, f.cluster, f.spec.Topic)
	if err == nil {
		err = f.cluster.CheckTransactions(ctx)
	}
	switch {
	case err != nil:
		return nil, err
	case found == nil:
		return []string{"topic " + f.spec.Topic + " will be created in Kafka with unlimited retention"}, nil
	case onlyRetentionLimited(found):
		return []string{fmt.Sprintf("Kafka topic %s has limited retention (retention.ms=%s, retention.bytes=%s); both will be set to -1 (unlimited)",
			f.spec.Topic, found.Settings["retention.ms"], found.Settings["retention.bytes"])}, nil
	}
	if err := CheckRetention(f.spec.Topic, found); err != nil {
		return nil, errs.New(errs.Invalid, "%w", err)
	}
	if f.spec.Partitioner != "" {
		return nil, nil
	}
	name, mixed, err := f.cluster.DetectPartitioner(ctx, f.spec.Topic, found.Partitions)
	switch {
	case err != nil: // the writer detects it again
		return nil, nil
	case mixed:
		return []string{"the producers of Kafka topic " + f.spec.Topic + " use several partitioners or a custom one; new keys are assigned with the " + name +
			" partitioner, and the records of a key that is in several partitions are ordered by their timestamps"}, nil
	}
	return []string{"keys are assigned with the " + name + " partitioner"}, nil
}

// verifyInterval is how often the topic's configuration is verified while it is being read.
const verifyInterval = time.Hour

// monitoredFeed is a feed that periodically verifies the topic's retention and reports blocking transactions.
type monitoredFeed struct {
	source.Feed
	connector  *Connector
	verifiedAt time.Time
	cancel     context.CancelFunc

	mu      sync.Mutex
	blocked []string
}

// watch polls for open transactions of other producers, which block all later records. It reports a transaction that is
// still open in two consecutive polls.
func (w *monitoredFeed) watch(ctx context.Context) {
	defer errs.Contain(ctx)
	before := map[kafka.OpenTransaction]bool{}
	for ticks := time.NewTicker(pollInterval); ; {
		select {
		case <-ctx.Done():
			ticks.Stop()
			return
		case <-ticks.C:
		}
		open, err := w.connector.cluster.OpenTransactions(ctx, w.connector.spec.Topic)
		if err != nil {
			continue // the feed itself reports connection errors
		}
		now, blocked := map[kafka.OpenTransaction]bool{}, []string(nil)
		for _, o := range open {
			if now[o] = true; before[o] {
				blocked = append(blocked, o.String())
			}
		}
		before = now
		w.mu.Lock()
		w.blocked = blocked
		w.mu.Unlock()
	}
}

// Status implements source.Feed.
func (w *monitoredFeed) Status() source.FeedStatus {
	s := w.Feed.Status()
	w.mu.Lock()
	defer w.mu.Unlock()
	s.Warnings = append(s.Warnings, w.blocked...)
	return s
}

// Close implements source.Feed.
func (w *monitoredFeed) Close() {
	w.cancel()
	w.Feed.Close()
}

// Next implements source.Feed.
func (w *monitoredFeed) Next(ctx context.Context) (source.Batch, error) {
	if time.Since(w.verifiedAt) > verifyInterval {
		switch err := w.connector.verify(ctx); {
		case kafka.IsLoginRejected(err): // the feed's own connections may still work
			w.verifiedAt = time.Now().Add(pollInterval - verifyInterval)
		case err != nil:
			return source.Batch{}, err
		default:
			w.verifiedAt = time.Now()
		}
	}
	return w.Feed.Next(ctx)
}
