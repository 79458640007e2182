package cluster

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// markTimeout limits how long a shard's appends wait for a topic to be marked as used. It is a few times the
	// latency of a metadata change.
	markTimeout = 500 * time.Millisecond
	// markRetryInterval is the pause after a failure to mark topics, so that appends to other topics do not wait for
	// every attempt to time out.
	markRetryInterval = time.Second
)

// topicMarker records in the meta group that a topic is about to receive its first event. All local shards share it, so
// that they all back off after a failure.
type topicMarker struct {
	o      *Options
	life   *lifecycle
	roster *roster

	failedAt atomic.Int64 // when marking last failed, in Unix nanoseconds, or 0
}

// markUsed marks topics as used before their first events are written to a locally led shard, so that a concurrent
// deletion of an empty topic cannot miss those events; see meta.Meta.UseTopics. An error means that nothing was
// written. Its code is no_leader if the meta group does not respond.
func (tm *topicMarker) markUsed(names []string) error {
	if failed := tm.failedAt.Load(); failed != 0 && tm.o.Clock.Now().UnixNano()-failed < int64(markRetryInterval) {
		return errNotMarked(errs.New(errs.Unavailable, "the previous request to the meta group failed; the next one is sent within %s", markRetryInterval))
	}
	slices.Sort(names)
	ctx, cancel := context.WithTimeout(tm.life.ctx, markTimeout)
	defer cancel()
	err := tm.roster.meta.UseTopics(ctx, slices.Compact(names))
	if err == nil || errs.CodeOf(err) == errs.Unavailable && errs.As(err).Details["topic"] != "" {
		return err
	}
	tm.failedAt.Store(tm.o.Clock.Now().UnixNano())
	return errNotMarked(err)
}

// errNotMarked returns the retryable error for an append whose topic could not be marked as used.
func errNotMarked(reason error) error {
	return errs.New(errs.NoLeader, "cannot confirm with the meta group that the topic exists before writing its first event; nothing was written, retry (%w)", reason)
}
