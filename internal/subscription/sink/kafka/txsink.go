package kafka

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/subscription"
)

// TxSink writes a subscription's events to Kafka exactly once. It may be used by several lanes concurrently.
type TxSink struct {
	baseSink
	cluster Cluster
	name    string // random writer ID that identifies this sink's checkpoint records

	mu    sync.Mutex
	lanes map[subscription.Lane]*laneState
}

var _ subscription.TxSink = (*TxSink)(nil)

func newTxSink(c baseSink, at Cluster) *TxSink {
	return &TxSink{baseSink: c, cluster: at, name: rand.Text(), lanes: map[subscription.Lane]*laneState{}}
}

// laneState is the state of a lane whose transactional ID this sink has acquired. It is used by one goroutine at a
// time.
type laneState struct {
	producer   *kafka.Producer // nil if the ID must be acquired and the checkpoint read
	checkpoint *checkpoint     // as of the last transaction
	wrote      []string        // the known topics to which the last transaction wrote events
	fencing    fencing
	lost       bool // an operator must decide how to continue
	// cluster identifies the cluster of the producer. Verify uses it concurrently.
	cluster atomic.Pointer[clusterIdentity]
	// current equals producer. Verify uses it concurrently.
	current atomic.Pointer[kafka.Producer]
}

func (h *laneState) closeProducer() {
	if h.producer != nil {
		h.producer.Close()
		h.producer = nil
		h.current.Store(nil)
	}
}

func (l *TxSink) lane(of subscription.Lane) *laneState {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.lanes[of]
	if h == nil {
		h = &laneState{}
		if l.builder.topic != "" {
			h.wrote = []string{l.builder.topic}
		}
		l.lanes[of] = h
	}
	return h
}

// Close closes the producers of all lanes.
func (l *TxSink) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range l.lanes {
		h.closeProducer()
	}
}

// Load acquires the lane's transactional ID, fencing its previous owner, and returns the last committed row.
func (l *TxSink) Load(ctx context.Context, lane subscription.Lane) (subscription.Row, error) {
	row, err := l.load(ctx, lane, l.lane(lane))
	return row, l.failure(err)
}

func (l *TxSink) load(ctx context.Context, lane subscription.Lane, h *laneState) (row subscription.Row, err error) {
	h.closeProducer()
	if err := h.fencing.wait(ctx); err != nil {
		return row, err
	}
	checkpoints, err := l.ensureCheckpointTopic(ctx)
	if err != nil {
		return row, err
	}
	h.cluster.Store(&clusterIdentity{checkpoints.ID, time.Now()})
	var topic *kafka.Topic
	if l.builder.topic != "" {
		if topic, err = l.topics.describe(ctx, l.builder.topic); err != nil {
			return row, err
		}
	}
	p, found, err := l.takeOver(ctx, transactionalID(lane), lane, h.wrote...)
	if err != nil {
		return row, err
	}
	foreign := h.checkpoint != nil && found.Counter > h.checkpoint.Counter && found.writer != "" && found.writer != l.name
	h.producer, h.checkpoint = p, found
	h.current.Store(p)
	if row, err = found.row(); err != nil || row.Paused {
		return row, err
	}
	if err = h.fencing.check(transactionalID(lane), foreign); err == nil && topic != nil {
		err = l.checkTopicID(found, topic)
	}
	h.lost = err != nil
	return row, err
}

// checkTopicID stops the lane if the destination topic has been recreated since the checkpoint was written.
func (l *TxSink) checkTopicID(p *checkpoint, now *kafka.Topic) error {
	if p.topic == [16]byte{} || p.topic == now.ID {
		p.topic = now.ID
		return nil
	}
	p.topic = now.ID // stored by the next transaction, once an operator resumes
	return &subscription.Failure{Fault: subscription.FaultStop, Message: fmt.Sprintf("Kafka topic %s was deleted and recreated, so it lacks the events delivered "+
		"so far; restart the subscription to write them again, or resume it to continue with the next event", l.builder.topic)}
}

// Commit writes the events' records and the next checkpoint in one transaction.
func (l *TxSink) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	return l.deliveryFailure(l.commit(ctx, lane, l.lane(lane), known, next, events))
}

func (l *TxSink) commit(ctx context.Context, lane subscription.Lane, h *laneState, known subscription.Row, next []byte, events []subscription.Event) error {
	if h.producer == nil || h.checkpoint.Counter != known.Counter || h.checkpoint.Paused && len(events) > 0 || h.lost && !known.Lost {
		return subscription.ErrCheckpointConflict
	}
	if err := l.Verify(ctx, lane, known); err != nil {
		return err
	}
	now, cursor, err := h.checkpoint.advance(lane, l.config.Cursors, l.name, next)
	if err != nil {
		return err
	}
	records, err := l.builder.records(events, len(cursor), time.Now())
	if err != nil {
		return err
	}
	if err := l.encode(ctx, records); err != nil {
		return err
	}
	if err := l.topics.ensure(ctx, records); err != nil {
		return err
	}
	if l.builder.topic == "" && len(records) > 0 {
		h.wrote = topicsOf(records)
	}
	h.producer.Settled()
	begun := time.Now()
	if err := write(ctx, h.producer, append(records, cursor...)); err != nil {
		return l.commitFailure(h, err, time.Since(begun), len(events))
	}
	h.checkpoint, h.lost = now, false
	h.fencing.committed()
	return nil
}

func topicsOf(records []*kgo.Record) (names []string) {
	seen := map[string]bool{}
	for _, r := range records {
		if !seen[r.Topic] {
			seen[r.Topic] = true
			names = append(names, r.Topic)
		}
	}
	return names
}

// write calls p.Commit, and interrupts it by closing p if ctx is done. The transaction's outcome is then unknown.
func write(ctx context.Context, p *kafka.Producer, records []*kgo.Record) error {
	defer context.AfterFunc(ctx, func() {
		defer errs.Contain(ctx)
		p.Close()
	})()
	return p.Commit(records)
}

// slowTransaction is the duration after which a failed transaction is retried with a smaller batch.
const slowTransaction = 10 * time.Second

// commitFailure classifies a failed transaction. If the Producer is no longer usable, it is closed, so that the ID is
// acquired again.
func (l *TxSink) commitFailure(h *laneState, err error, elapsed time.Duration, events int) error {
	expired := h.producer.Expired()
	if expired {
		h.closeProducer()
	}
	l.topics.forget()
	switch {
	case errors.Is(err, kafka.ErrOutcomeUnknown):
		return &subscription.UnknownOutcomeError{Reason: l.secrets.Redact(err.Error())}
	case !expired:
		return err
	case elapsed > slowTransaction && events > 1:
		return &subscription.Failure{Fault: subscription.FaultSize, MayBeOutage: true,
			Message: "the Kafka transaction failed after " + elapsed.Round(time.Second).String() + ": " + err.Error()}
	case isFenced(err):
		h.fencing.fenced = true
		return subscription.ErrCheckpointConflict
	}
	return err
}

// Pause sets or clears the lane's pause flag. It takes over the transactional ID, which fences the lane's worker and
// makes it reload the row.
func (l *TxSink) Pause(ctx context.Context, lane subscription.Lane, paused bool) error {
	return l.failure(l.pause(ctx, lane, paused))
}

func (l *TxSink) pause(ctx context.Context, lane subscription.Lane, paused bool) error {
	if _, err := l.ensureCheckpointTopic(ctx); err != nil {
		return err
	}
	if !paused { // read with another ID, so that an unpaused lane is not fenced
		p, found, err := l.takeOver(ctx, transactionalID(lane)+"-look", lane)
		if err != nil {
			return err
		}
		if p.Close(); !found.Paused {
			return nil
		}
	}
	p, found, err := l.takeOver(ctx, transactionalID(lane), lane, l.lane(lane).wrote...)
	if err != nil {
		return err
	}
	defer p.Close()
	row, err := found.row()
	if err != nil {
		return err
	}
	found.Paused = paused
	_, records, err := found.advance(lane, l.config.Cursors, found.writer, row.Cursor)
	if err != nil {
		return err
	}
	return write(ctx, p, records)
}
