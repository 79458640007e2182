package query

import (
	"context"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// A live query cannot read events, so its result is the same for all callers with the same access to its views. Identical
// live queries therefore share their executions. Each sends the results itself, so none waits for another's client.

// resultLifetime is how long a group keeps a result for its slow members.
const resultLifetime = 5 * time.Second

// groupKey has the parts of a request that the result of a live query depends on.
type groupKey struct {
	sql, params, tables  string
	stale, typed, strict bool
}

// liveGroup is a set of identical live queries.
type liveGroup struct {
	key groupKey

	mu      sync.Mutex
	members int
	running *sharedRun  // nil if there is none
	latest  *liveResult // nil once it has expired
	expiry  *time.Timer
	started time.Time // when the last execution began
}

// sharedRun is one execution for a group. It continues as long as any member waits for it.
type sharedRun struct {
	cancel  context.CancelFunc
	waiters int // guarded by liveGroup.mu
	done    chan struct{}
	result  *liveResult
}

// join adds a live query to its group.
func (q *request) join() (*liveGroup, error) {
	params, err := proto.MarshalOptions{Deterministic: true}.Marshal(&gestav1.QueryRequest{Params: q.params})
	if err != nil {
		return nil, errParams("the parameters cannot be encoded: %w", err)
	}
	key := groupKey{sql: q.sql, params: string(params), tables: q.tables, stale: q.stale, typed: q.typed, strict: q.strict}
	q.groupsMu.Lock()
	defer q.groupsMu.Unlock()
	g := q.groups[key]
	if g == nil {
		g = &liveGroup{key: key}
		q.groups[key] = g
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.members++
	return g, nil
}

func (e *Engine) leave(g *liveGroup) {
	e.groupsMu.Lock()
	defer e.groupsMu.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.members--
	if g.members == 0 {
		delete(e.groups, g.key)
		g.keep(nil)
	}
}

// keep replaces the latest result. The caller holds g.mu.
func (g *liveGroup) keep(result *liveResult) {
	if g.expiry != nil {
		g.expiry.Stop()
	}
	g.latest = result
	if result == nil {
		return
	}
	g.expiry = time.AfterFunc(resultLifetime, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.latest == result {
			g.latest = nil
		}
	})
}

// next returns the result that follows last for a member. It starts an execution only if no other provides one.
func (g *liveGroup) next(ctx context.Context, q *request, last *liveState) (*liveResult, error) {
	var rejected *liveResult
	for {
		g.mu.Lock()
		if latest := g.latest; latest != nil && latest != rejected {
			g.mu.Unlock()
			if q.accepts(latest, last) && !latest.snapshot.HasChanged() {
				return latest, nil
			}
			rejected = latest
			continue
		}
		isOwn := g.running == nil
		if isOwn {
			g.start(ctx, *q)
		}
		run := g.running
		run.waiters++
		g.mu.Unlock()
		if !g.await(ctx, run) {
			return nil, context.Cause(ctx)
		}
		if isOwn || q.accepts(run.result, last) {
			return run.result, nil
		}
		rejected = run.result
	}
}

// start starts an execution of a copy of a member's request. The caller holds g.mu.
func (g *liveGroup) start(ctx context.Context, q request) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	run := &sharedRun{cancel: cancel, done: make(chan struct{})}
	g.running = run
	earliest := g.started.Add(liveInterval)
	go func() {
		defer close(run.done)
		defer cancel()
		err := errs.Guard(func() error {
			if err := retry.Sleep(ctx, time.Until(earliest)); err != nil {
				return err
			}
			run.result = q.runOnce(ctx)
			return nil
		})
		if err != nil {
			run.result = &liveResult{err: err}
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.running != run {
			return
		}
		g.running = nil
		g.started = run.result.started
		if run.result.err == nil && g.members > 1 {
			g.keep(run.result)
		}
	}()
}

// await reports whether an execution has ended before ctx. The last member that gives up stops the execution.
func (g *liveGroup) await(ctx context.Context, run *sharedRun) bool {
	select {
	case <-run.done:
		return true
	case <-ctx.Done():
	}
	g.mu.Lock()
	run.waiters--
	isAbandoned := run.waiters == 0 && g.running == run
	if isAbandoned {
		g.running = nil
	}
	g.mu.Unlock()
	if isAbandoned {
		run.cancel()
		<-run.done
	}
	return false
}

// accepts reports whether the outcome of another member's execution may follow the query's last result.
func (q *request) accepts(result *liveResult, last *liveState) bool {
	if result.statement == nil { // an error from compiling depends on the caller's permissions
		return false
	}
	if !q.mayShare(result.statement) {
		return false
	}
	if result.err != nil {
		return errs.CodeOf(result.err) != errs.Invalid
	}
	for _, reached := range result.snapshot.Position {
		if p, ok := q.after.In(reached.Shard); ok && reached.Offset < p.Offset {
			return false
		}
	}
	return !result.snapshot.Precedes(last.snapshot)
}
