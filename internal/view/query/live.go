package query

import (
	"context"
	"crypto/sha256"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/view"
)

// leaderlessTimeout is how long a live query stays on a node that cannot reach a leader, unless it is stale.
const leaderlessTimeout = 30 * time.Second

var errLeaderless = errs.New(errs.Unavailable,
	"this node has not reached the leader of a shard of the live query for %s; use another node, or a stale query", leaderlessTimeout)

func errLiveEvents() error {
	return errInvalid("a live query cannot read the table events; define a view, or follow a read of the topic")
}

func errLiveSize() error {
	return errLimit("query_live_result", "the result of a live query is limited to %d rows and %d MiB; add a LIMIT", maxLiveRows, maxLiveBytes/limits.MiB)
}

// liveResult is the outcome of one execution of a live query. It is immutable once that has ended.
type liveResult struct {
	liveState
	response *gestav1.QueryResponse
	err      error
}

// add adds a part to the response. Only a result from another node can have several parts, or too many rows.
func (r *liveResult) add(part *gestav1.QueryResponse) error {
	if r.response == nil {
		r.response = part
	} else {
		proto.Merge(r.response, part)
	}
	if len(r.response.Rows) > maxLiveRows {
		return errLiveSize()
	}
	if !part.Complete {
		return nil
	}
	content := &gestav1.QueryResponse{Columns: r.response.Columns, Rows: r.response.Rows, Warnings: r.response.Warnings}
	encoded, err := proto.MarshalOptions{Deterministic: true}.Marshal(content)
	r.sum = sha256.Sum256(encoded)
	return err
}

// liveState is what a live query remembers of a result.
type liveState struct {
	statement *statement     // nil if it could not be compiled
	snapshot  *view.Snapshot // nil if another node has computed the result
	started   time.Time
	sum       [sha256.Size]byte // of the columns, rows and warnings
}

// LiveExecutions returns how often live queries have been executed.
func (e *Engine) LiveExecutions() uint64 { return e.liveExecutions.Load() }

// runLive sends a query's result, and then each that differs from the last. It takes no result while one is being sent, so
// a slow client skips to the newest.
func (q *request) runLive(ctx context.Context, send func(*gestav1.QueryResponse) error) error {
	select {
	case q.live <- struct{}{}:
		defer func() { <-q.live }()
	default:
		return errs.New(errs.Busy, "this node already has %d live queries, a fixed limit; retry later, or use another node", q.Limits.Live).With("limit", "query_live")
	}
	g, err := q.join()
	if err != nil {
		return err
	}
	defer q.leave(g)
	defer q.unwatchKey()
	joined := time.Now()
	// The first execution is not shared, because it has the caller's consistency, errors and now().
	result := q.runOnce(ctx)
	var last liveState
	for result.err == nil {
		if result.sum != last.sum {
			if err := send(result.response); err != nil {
				return err
			}
		}
		last = result.liveState
		if last.snapshot == nil {
			if result, err = q.runAfterForwarded(ctx, result.response); err != nil {
				return err
			}
			continue
		}
		q.running = true
		if !q.stale && len(last.snapshot.Position) > 0 {
			q.after = last.snapshot.Position
		}
		if result, err = q.nextResult(ctx, g, &last, joined); err != nil {
			return err
		}
		result = q.forwardIfStalled(ctx, result)
	}
	return result.err
}

// runOnce executes a live query.
func (q *request) runOnce(ctx context.Context) *liveResult {
	q.liveExecutions.Add(1)
	result := &liveResult{liveState: liveState{started: time.Now()}}
	x, err := q.run(ctx, result.add)
	result.statement = x.statement
	result.snapshot = x.snapshot
	result.err = err
	return result
}

// nextResult waits for a change, and returns the result after it. It fails as soon as the caller loses a permission.
func (q *request) nextResult(ctx context.Context, g *liveGroup, last *liveState, joined time.Time) (*liveResult, error) {
	for _, v := range last.statement.views {
		action, target := q.permission(last.statement, v)
		grant, err := q.Gateway.Grant(q.caller, action, target)
		if err != nil {
			return nil, err
		}
		defer grant.Release()
		var cancel context.CancelFunc
		ctx, cancel = grant.WithContext(ctx)
		defer cancel()
	}
	if since := last.snapshot.Leaderless; !since.IsZero() && !q.stale {
		// Counting from the query's start at the earliest keeps clients from reconnecting in a tight loop.
		left := leaderlessTimeout - min(time.Since(since), time.Since(joined))
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, left, errLeaderless)
		defer cancel()
	}
	err := q.waitChange(ctx, last.snapshot)
	if err == nil {
		err = retry.Sleep(ctx, time.Until(last.started.Add(liveInterval)))
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		return nil, err
	}
	result, err := g.next(ctx, q, last)
	if err != nil {
		return nil, err
	}
	if err := q.checkViews(last.statement); err != nil { // a grant is revoked only after the policy has changed
		return nil, err
	}
	return result, nil
}
