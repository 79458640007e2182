package maintain

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/feed"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/tables"
)

const (
	// pollInterval is how often a runner looks for new events. A query that needs them wakes it at once. Waking it for
	// every append would make transactions small, and take CPU from the appends; see runner.eager.
	pollInterval = 100 * time.Millisecond
	// maxBatchEvents limits a transaction. While queries are waiting for runners, the limit is busyBatchEvents, and
	// a table's own runner aims at busyBatchBytes of rows, so that a build does not occupy the writer for long.
	maxBatchEvents  = 32 << 10
	busyBatchEvents = 1 << 10
	busyBatchBytes  = 1 << 20
	// maxBatchBytes limits the events of a transaction, and separately its rows, unless they are those of one commit.
	maxBatchBytes = 16 << 20
	// readTimeout limits a read, which may be served by a node that hangs.
	readTimeout = 10 * time.Second
)

// runner advances tables through one shard. The shard's shared runner advances all tables that are up to date, in one
// transaction. A table that needs more than that, such as a build, a recomputation or a slow handler, has its own.
//
// A runner holds no lock while it reads the log or computes rows. It gets its work from the scheduler, and passes the
// results to the writer.
type runner struct {
	o         *Options
	scheduler *scheduler
	writer    *tables.Writer
	shard     uint32
	shared    bool
	wake      chan struct{}
	// eager makes the runner apply the next append at once. Each query sets it, because the next one would wait for that.
	eager atomic.Bool

	log      *router.Shard
	limit    int       // the number of events in the next batch
	caughtUp bool      // the runner has reached the end of the log at least once
	slow     bool      // the last states took too long for the shared runner
	mark     feed.Mark // the end of the log when the current step began
	window   statebatch.Window
	appends  appendWatch
	// replicas are those that could serve reads when the current step began.
	replicas feed.Replicas
	// isBatchDue is set if the runner has applied removals since it last tried to advance.
	isBatchDue bool
	// eventBytes is the mean size of an event's rows in the last batch. It is 0 for the shared runner.
	eventBytes int
	folds      foldProgress
}

// member is a table of a runner, with a copy of its cursor. Only that runner advances the original.
type member struct {
	*tables.Table
	tables.Cursor
	lane *laneState
}

// Wake implements tables.Runner.
func (r *runner) Wake() { signal(r.wake) }

// ExpectQuery implements tables.Runner.
func (r *runner) ExpectQuery() {
	wasEager := r.eager.Swap(true)
	if !wasEager {
		r.Wake()
	}
}

func (r *runner) run(ctx context.Context) {
	backoff := retry.Backoff{Min: 10 * time.Millisecond, Max: 500 * time.Millisecond}
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for ctx.Err() == nil {
		members := r.scheduler.members(r)
		if len(members) == 0 && !r.shared {
			return
		}
		done, grown := true, r.o.Feed.Grown(r.shard)
		err := errs.Guard(func() (err error) {
			if len(members) > 0 {
				done, err = r.step(ctx, members)
			}
			return err
		})
		switch {
		case errors.Is(err, tables.ErrBatchTooLarge):
			r.limit = max(r.limit/4, 1)
		case err != nil && r.shared:
			r.scheduler.evict(r, members...) // each table's own runner finds out whether the error concerns it
		case err != nil:
			errs.LogPanic(r.o.Logger, err)
			r.limit = max(r.limit/2, 1)
			r.folds.fail()
			r.o.Tables.ReportAttempt(members[0].lane.Lane, err)
			_ = backoff.Wait(ctx)
		case done:
			if backoff.Reset(); !r.eager.Load() {
				grown = nil
			}
			select {
			case <-grown:
				r.eager.Store(false)
			case <-r.wake:
			case <-poll.C:
			case <-ctx.Done():
			}
		}
	}
}

// step applies the new removals and one batch of events. done is set if that reached the end of the log.
func (r *runner) step(ctx context.Context, members []member) (done bool, err error) {
	if r.log, err = r.o.Router.Shard(r.shard); err != nil {
		return false, err
	}
	r.replicas = r.o.Feed.Replicas(r.shard)
	end, err := r.end(ctx, members)
	if err != nil {
		return false, err
	}
	r.mark = end
	var others []member
	for _, m := range members {
		// After a recovery, the log may end at 80 while the table is at 100. The table has rows of lost events, and
		// would skip the new events 81 to 100.
		if m.Offset > end.Offset || m.Offset > 0 && m.History != end.History || m.Removal > end.Removal {
			r.scheduler.reportForeign(m.Table)
			return false, nil
		}
		if _, retries := r.pendingRetries(m); retries || m.Dirty || r.hasDueRemovals(m, end) {
			others = append(others, m)
		}
	}
	if err := r.watchSources(ctx, members); err != nil {
		return false, err
	}
	switch {
	case !r.shared:
		return r.stepAlone(ctx, members[0], end)
	case len(others) > 0:
		r.scheduler.evict(r, others...)
		return false, nil
	}
	return r.advance(ctx, members, end)
}

// end returns the end of the log. If the replica seems to be behind a table, it asks the leader, because only then does
// that mean that the table belongs to another history.
//
// A follower that is catching up may be at offset 80, and its table at 100. Without the leader, that table would be
// rebuilt.
func (r *runner) end(ctx context.Context, members []member) (feed.Mark, error) {
	end, err := r.o.Feed.End(ctx, r.shard, true)
	isAhead := func(m member) bool {
		return m.Offset > end.Offset || m.Removal > end.Removal || m.Offset > 0 && m.History != end.History
	}
	// A build asks too, so that it is not complete while the replica is catching up.
	if err == nil && slices.ContainsFunc(members, func(m member) bool { return isAhead(m) || !m.Built }) {
		return r.o.Feed.End(ctx, r.shard, false)
	}
	return end, err
}

// stepAlone implements step for a table's own runner. The table joins the shared runner once it has caught up.
func (r *runner) stepAlone(ctx context.Context, m member, end feed.Mark) (done bool, err error) {
	l := m.lane.Lane
	l.Stall.Working("catching up with shard " + strconv.Itoa(int(r.shard)))
	r.o.Tables.ReportEnd(l, end)
	if r.hasDueRemovals(m, end) {
		return false, r.applyRemovals(ctx, m, end)
	}
	if m.Dirty {
		err = r.recompute(ctx, m)
	} else {
		r.isBatchDue = false
		more, failed := r.retryFailedRows(ctx, m) // a failure must not hold back new events
		done, err = r.advance(ctx, []member{m}, end)
		if done && err == nil {
			done = !more
			err = failed
		}
	}
	if err != nil {
		return false, err
	}
	r.folds = foldProgress{}
	r.o.Tables.ReportAttempt(l, nil)
	if !done {
		return false, nil
	}
	if !m.Built {
		// The read has ended at offset 100, and has skipped an entity because of its new event at 101. If the table
		// counted as built now, it would have no row of that entity. A second pass skips nothing.
		if r.skipsStates(m) {
			r.caughtUp = true
			return false, nil
		}
		if err := r.saveCursor(m.Table, func(c *tables.Cursor) { c.Built = true }); err != nil {
			return false, err
		}
		r.scheduler.wakeReconciler()
	}
	l.Stall.Idle()
	// A table whose states take a second each would delay the shared runner, and be evicted again with each event.
	if r.slow {
		return true, nil
	}
	r.scheduler.join(m, r.shard)
	return false, nil
}

// advance applies one batch of events. done is set if it reached the end of the log.
func (r *runner) advance(ctx context.Context, members []member, end feed.Mark) (done bool, err error) {
	members, ceiling := r.scheduler.admit(members, r.shard)
	if len(members) == 0 {
		return true, nil
	}
	oldest := slices.MinFunc(members, func(a, b member) int { return cmp.Compare(a.Offset, b.Offset) })
	if oldest.Offset >= end.Offset {
		return true, nil
	}
	r.limit = min(r.limit, r.scheduler.batchLimit(oldest, r.eventBytes))
	b, err := r.read(ctx, members, oldest.Cursor, end)
	if err != nil {
		return false, err
	}
	// A new node can get the end from the leader, and then read its own empty replica. The table would count as built,
	// and its queries would wait instead of being forwarded.
	if b.last && !oldest.Built && b.end.Offset < end.Offset {
		return false, errors.New("the replica has not caught up with its leader yet")
	}
	if err := r.endAtCommit(ctx, b, end.Removal); err != nil {
		return false, err
	}
	if b.removal, err = r.newestRemoval(ctx); err != nil {
		return false, err
	}
	if b.end.Offset > ceiling {
		b.records = slices.DeleteFunc(b.records, func(e rowmap.Record) bool { return e.Offset > ceiling })
		b.end.Offset, b.last = ceiling, false
	}
	var updates []*tables.Update
	for _, m := range members {
		u, err := r.mapBatch(ctx, m, b)
		if errors.Is(err, tables.ErrBatchTooLarge) || err != nil && !r.shared {
			return false, err
		} else if err != nil {
			r.scheduler.evict(r, m)
			continue
		}
		updates = append(updates, u)
	}
	if err := r.commit(updates...); err != nil {
		return false, err
	}
	if !b.last {
		r.limit = min(2*r.limit, maxBatchEvents)
	}
	return b.last, nil
}

func (r *runner) commit(updates ...*tables.Update) error { return r.writer.Commit(r.shard, updates...) }

// saveCursor changes a table's cursor, and saves it although no row changes.
func (r *runner) saveCursor(t *tables.Table, advance func(*tables.Cursor)) error {
	return r.commit(&tables.Update{Table: t, Write: tables.SaveProgress, Advance: advance})
}

// mapBatch returns the update that advances a table through a batch.
func (r *runner) mapBatch(ctx context.Context, m member, b *batch) (*tables.Update, error) {
	if m.Plan.Captured {
		if err := r.followDefinitions(ctx, m, b.end.Offset); err != nil {
			return nil, err
		}
		if err := r.o.Coverage.Shard(r.shard).FollowCapture(ctx, m.Plan.Topic, b.end); err != nil {
			return nil, err
		}
	}
	var records []*rowmap.Record
	for i := range b.records {
		if e := &b.records[i]; e.Offset > m.Offset && string(e.Topic) == m.Plan.Topic {
			records = append(records, e)
		}
	}
	required := r.requiredRemoval(ctx, m, b.removal)
	u := &tables.Update{Table: m.Table, Advance: func(c *tables.Cursor) {
		c.Required = max(c.Required, required)
		if c.History = b.end.History; b.end.Offset > c.Offset {
			c.Offset = b.end.Offset
		}
	}}
	if len(records) == 0 {
		return u, nil
	}
	if err := r.o.CheckSpace(); err != nil {
		return nil, err
	}
	budget := math.MaxInt
	// A single commit has no limit, because it cannot be divided. One with 20 MiB of rows would be retried forever.
	if b.commits > 1 {
		budget = maxBatchBytes
	}
	u.Mapped = rowmap.NewMapper(m.Plan)
	changes, err := r.mapRecords(ctx, m, u.Mapped, records, budget)
	if err != nil || len(changes) == 0 {
		return u, err
	}
	var mustYield func() bool
	if !r.shared {
		r.eventBytes = u.Mapped.Bytes / len(records)
		if b.commits > 1 && len(records) > 2*busyLimit(r.eventBytes) { // with a margin, because sizes vary
			mustYield = r.scheduler.isWriterNeeded
		}
	}
	dirty, err := r.shrinkLongStreams(m.Table, changes)
	u.Only = changes
	u.Write = func(db *dbfile.Conn) error {
		if err := m.WriteChanges(db, r.shard, changes, mustYield); err != nil {
			return err
		}
		if err := markClean(db, m.Table, r.shard, dirty); err != nil {
			return err
		}
		return addSources(db, m.Table, r.shard, changes)
	}
	return u, err
}

// mapRecords returns the changes of events. It fails with ErrBatchTooLarge once their rows exceed budget.
func (r *runner) mapRecords(
	ctx context.Context, m member, to *rowmap.Mapper, records []*rowmap.Record, budget int,
) ([]rowmap.Change, error) {
	if m.Plan.WithState {
		return r.mapStates(ctx, m, to, records, budget)
	}
	if m.Plan.Folds() {
		if err := r.loadRows(m.Table, to, records, budget); err != nil {
			return nil, err
		}
	}
	changes := make([]rowmap.Change, 0, len(records))
	for _, e := range records {
		if c, ok := to.MapEvent(e); ok {
			changes = append(changes, c)
		}
		if to.Bytes > budget {
			return nil, tables.ErrBatchTooLarge
		}
	}
	return changes, nil
}

// loadRows reads the rows that the changes of events depend on. It fails with ErrBatchTooLarge once they exceed budget.
func (r *runner) loadRows(t *tables.Table, to *rowmap.Mapper, records []*rowmap.Record, budget int) error {
	keys := to.NeededRows(records)
	if len(keys) == 0 {
		return nil
	}
	return r.writer.Read(t, func(db *dbfile.Conn) error {
		sql := "select * from " + t.Names.Rows + " where key = ?"
		for _, key := range keys {
			if err := db.Query(sql, to.AddRow, key); err != nil {
				return err
			}
			if to.Bytes > budget {
				return tables.ErrBatchTooLarge
			}
		}
		return nil
	})
}
