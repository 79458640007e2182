package gateway

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/router"
)

// topicManager creates and deletes topics, and orders those changes with this node's appends so that a topic is never
// deleted while an append to it is in flight.
//
// To submit appends, read-lock orderMu, call locate for each commit, and call flush before unlocking. When an append
// completes, call done on the epoch that was current at the flush.
type topicManager struct {
	catalog   Topics
	log       *router.Router
	admission *admission
	listener  Listener

	names nameLocks
	// orderMu is read-locked from an append's topic lookup until it is in the shard's queue. It is write-locked when a
	// topic deletion starts.
	orderMu sync.RWMutex
	epoch   *appendEpoch // appends since the last topic deletion started; guarded by orderMu
}

// topicRefreshTimeout limits how long a topic lookup waits for changes made on other nodes.
const topicRefreshTimeout = 2 * time.Second

// HasTopic reports whether this node knows a topic. A topic just created on another node may appear after a short
// delay.
func (m *topicManager) HasTopic(name []byte) bool {
	_, ok := m.catalog.Topic(name)
	return ok
}

// lookupTopic returns an existing topic, waiting at most topicRefreshTimeout.
func (m *topicManager) lookupTopic(ctx context.Context, name []byte) (Topic, error) {
	ctx, cancel := context.WithTimeout(ctx, topicRefreshTimeout)
	defer cancel()
	return m.log.ExistingTopic(ctx, name)
}

// locate returns the shard of a commit. The result known is false if a topic does not exist or is being created or
// deleted. The caller must hold m.orderMu.
func (m *topicManager) locate(commit *event.Commit) (shard uint32, known bool, err error) {
	for i := range commit.Streams {
		if m.names.locked(commit.Streams[i].Topic) {
			return 0, false, nil
		}
	}
	return m.log.Locate(commit)
}

// flush submits the batch and adds its calls to the current epoch, which topic deletion waits for. The caller must hold
// m.orderMu.
func (m *topicManager) flush(b *router.Batch) {
	m.epoch.add(b.Len())
	b.Flush()
}

// checkTopicChange performs the checks common to creating and deleting a topic.
func (m *topicManager) checkTopicChange(name string) error {
	if err := m.admission.admitAppend(); err != nil {
		return err
	}
	return event.CheckTopic(name)
}

// ensureTopic creates a topic if it does not exist. Among concurrent callers, exactly one creates it. If
// noCreate is set, a missing topic is a NotFound error instead.
func (m *topicManager) ensureTopic(ctx context.Context, name string, l Layout, noCreate bool) (created bool, err error) {
	if err := m.names.lock(ctx, name); err != nil {
		return false, err
	}
	defer m.names.unlock(name)
	if _, ok := m.catalog.Topic([]byte(name)); ok {
		return false, nil
	}
	if noCreate {
		_, ok, err := m.log.Topic(ctx, []byte(name))
		if ok || err != nil {
			return false, err
		}
		return false, errs.New(errs.NotFound, "topic %s not found; create it with: gesta topics create %s", name, name).With("topic", name)
	}
	created, err = m.catalog.EnsureTopic(ctx, name, l)
	if created && m.listener.TopicCreated != nil {
		m.listener.TopicCreated(name)
	}
	return created, err
}

// deleteTopic deletes an empty topic. It blocks new appends to the topic and waits for those in flight.
func (m *topicManager) deleteTopic(ctx context.Context, name string) error {
	if err := m.checkTopicChange(name); err != nil {
		return err
	}
	if err := m.names.lock(ctx, name); err != nil {
		return err
	}
	defer m.names.unlock(name)
	t, err := m.log.ExistingTopic(ctx, []byte(name))
	if err != nil {
		return err
	}
	if err := m.awaitAppends(ctx, &t); err != nil {
		return err
	}
	if err := m.checkEmpty(&t); err != nil {
		return err
	}
	err = m.catalog.DeleteTopic(ctx, name)
	if err == nil && m.listener.TopicDeleted != nil {
		m.listener.TopicDeleted(name)
	}
	return err
}

// awaitAppends waits for every append that may have seen the topic before its name was locked. Because an append can
// end with an unknown outcome, it then also waits until all earlier proposals are applied.
func (m *topicManager) awaitAppends(ctx context.Context, t *Topic) error {
	before := m.startEpoch()
	if err := before.wait(ctx); err != nil {
		return errs.New(errs.Unavailable, "cannot delete topic %s: appends are still in flight; retry later: %w", t.Name, err)
	}
	m.dropEpoch(before)
	return m.log.Settle(ctx, t)
}

// startEpoch starts a new append epoch and returns the previous one.
func (m *topicManager) startEpoch() (before *appendEpoch) {
	m.orderMu.Lock()
	defer m.orderMu.Unlock()
	before = m.epoch
	m.epoch = newAppendEpoch(before)
	return before
}

// dropEpoch unlinks a completed epoch. If a later deletion has started another epoch, that deletion unlinks it instead.
func (m *topicManager) dropEpoch(completed *appendEpoch) {
	m.orderMu.Lock()
	defer m.orderMu.Unlock()
	if m.epoch.prev == completed {
		m.epoch.prev = nil
	}
}

// checkEmpty returns a Conflict error if the topic has events on any shard.
func (m *topicManager) checkEmpty(t *Topic) error {
	events, err := m.log.TopicEvents(t)
	if err != nil || events == 0 {
		return err
	}
	return errs.New(errs.Conflict, "topic %s is not empty; to delete its events too, use --with-events (Go: DeleteTopicWithEvents)", t.Name).With("topic", t.Name).With("events", fmt.Sprint(events))
}
