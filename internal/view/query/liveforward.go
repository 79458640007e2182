package query

import (
	"context"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/view"
)

// A live query stays on its node, which forwards single executions as ordinary queries. Nothing notifies the node when
// such a result changes, so it repeats the execution at intervals, until it can answer the query itself.
//
// No result is older than the previous one: another node's reflects every acknowledged write, and this node answers again
// only once it has reached the position of that result.

const (
	// liveForwardInterval is the pause after a result from another node.
	liveForwardInterval = time.Second
	// liveForwardRetryInterval is the pause after no node could answer, as when a view lacks its handler.
	liveForwardRetryInterval = 5 * time.Second
)

// runAfterForwarded returns the result that follows one from another node.
func (q *request) runAfterForwarded(ctx context.Context, last *gestav1.QueryResponse) (_ *liveResult, err error) {
	if retry.Sleep(ctx, liveForwardInterval) != nil {
		return nil, context.Cause(ctx)
	}
	if last.Position != "" { // a view whose topic does not exist has none
		if q.after, err = position.ParseList(last.Position); err != nil {
			return nil, err
		}
	}
	q.running = false
	q.forwarding = forwarding{request: q.repetition}
	return q.runOnce(ctx), nil
}

// prefersPeer reports whether a snapshot has a stalled view, so that another node may have a newer result.
func (q *request) prefersPeer(snapshot *view.Snapshot) bool {
	isStalled := func(w notice.Notice) bool { return w.Code == notice.ViewStalled }
	return q.repetition != nil && slices.ContainsFunc(snapshot.Warnings, isStalled)
}

// forwardIfStalled returns another node's result instead of one from a stalled view, if there is such a node.
func (q *request) forwardIfStalled(ctx context.Context, local *liveResult) *liveResult {
	if local.err != nil || !q.prefersPeer(local.snapshot) {
		return local
	}
	answer, _ := q.askPeers(ctx, q.repetition) // the local result has a warning
	if answer == nil || answer.Failure != nil {
		return local
	}
	result := &liveResult{}
	result.err = q.relay(ctx, answer, result.add)
	return result
}

// waitChange waits until a live query must run again, which it also does to ask the other nodes again.
func (q *request) waitChange(ctx context.Context, last *view.Snapshot) error {
	if !q.prefersPeer(last) {
		return last.WaitChange(ctx)
	}
	limited, cancel := context.WithTimeout(ctx, liveForwardRetryInterval)
	defer cancel()
	if err := last.WaitChange(limited); limited.Err() == nil {
		return err
	}
	return ctx.Err()
}
