package mysql

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// readOutbox emits, in the configured order, the rows that the outbox had when the source started. Each row must become
// exactly one event, so the binlog is scanned concurrently to identify newer rows, which the stream emits later.
func (f *feed) readOutbox(ctx context.Context, schema *schemaTracker, to cdc.Translator) error {
	if !f.checkpoint.Tables[f.connector.tables[0].String()].NeedsSnapshot {
		return nil
	}
	ctx, cancel := context.WithCancelCause(ctx)
	newer := &newRows{keys: map[string]bool{}, merger: newMerger(f.position)}
	var scanning sync.WaitGroup
	scanning.Go(func() {
		defer errs.Contain(ctx)
		cancel(newListener(ctx, schema, newer.transactions(f.position)).follow(ctx, f.skippable(false)))
	})
	err := f.readInOrder(ctx, to, newer)
	if cause := context.Cause(ctx); cause != nil {
		err = cause
	}
	cancel(nil)
	scanning.Wait()
	return err
}

// readInOrder reads the outbox in chunks. It emits each chunk once the binlog scan that fills newer has caught up with
// the chunk's query.
func (f *feed) readInOrder(ctx context.Context, to cdc.Translator, newer *newRows) error {
	name := f.connector.tables[0].String()
	t, err := f.catalog.findOne(ctx, f.connector.tables[0])
	if err != nil {
		return err
	}
	q := orderedBy(t, f.connector.orderBy)
	f.state.Update(func(is *source.FeedStatus) { is.Phase, is.Total = "reading", q.rows })
	for after, limit := q.resumeAt(f.checkpoint.Tables[name].ResumeKey), initialChunkRows; ; {
		found, _, err := f.nextChunk(ctx, q, after, limit)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(found.rows, q.mayBeOutOfOrder) {
			// Only the end of such a chunk is a valid checkpoint, so the chunk must fit into one commit.
			if count := f.newRowWriter(to).FirstBatch(found.rel, found.rows); count < len(found.rows) {
				limit = count
				continue
			}
		}
		if !newer.merger.visible(f.position, found.low) { // the starting position is not visible yet
			if err = retry.Sleep(ctx, visibilityInterval); err != nil {
				return err
			}
			continue
		}
		if err = newer.tooMany(); err != nil {
			return err
		}
		for !newer.merger.hasEmitted(found.high) {
			select {
			case <-newer.merger.progressed:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		if err = f.emitOutbox(ctx, to, name, q, found, newer); err != nil || found.last == nil {
			return err
		}
		after, limit = q.cursorOf(found.last), min(2*limit, maxChunkRows)
	}
}

// sortedBytes is the length up to which a sort compares strings in full. The default max_sort_length is 1024
// bytes, and a character can take several of them.
const sortedBytes = 128

// mayBeOutOfOrder reports whether a sort may have ignored the end of one of a row's keys.
func (q *tableQuery) mayBeOutOfOrder(row []cdc.Cell) bool {
	isLong := func(key sortKey) bool { return len(row[key.column].Text) > sortedBytes }
	return q.approximateOrder && slices.ContainsFunc(q.keys, isLong)
}

// emitOutbox emits the events for a chunk's rows, skipping rows inserted after the source started.
func (f *feed) emitOutbox(ctx context.Context, to cdc.Translator, name string, q *tableQuery, found *chunk, newer *newRows) error {
	w := f.newRowWriter(to)
	w.Progress = func(row []cdc.Cell) patch { return progressPatch(name, q.resumeKey(row)) }
	for _, row := range found.rows {
		if newer.has(found.rel.RowID(row)) {
			continue
		}
		if err := w.AddRow(ctx, found.rel, row); err != nil {
			return err
		}
	}
	f.state.Update(func(is *source.FeedStatus) { is.Read += uint64(len(found.rows)) })
	if found.last != nil {
		return w.Flush(ctx, w.Progress(found.last))
	}
	return w.Flush(ctx, patch{"tables": patch{name: patch{"after": nil, "unread": false, "read": time.Now().Unix()}}})
}

// orderedBy builds a query that orders a table by the given column and then by its primary key.
func orderedBy(t *table, column string) *tableQuery {
	rest := slices.DeleteFunc(slices.Clone(t.key), func(name string) bool { return t.column(name) == t.column(column) })
	return queryInOrder(t, append([]string{column}, rest...))
}

// canOrder returns an error if a table cannot be read in the order of the given column.
func (t *table) canOrder(column string) error {
	at := t.column(column)
	switch {
	case at < 0:
		return stop("%s has no column %s, which order_by specifies; set order_by to an existing column", t, column)
	case t.columns[at].nullable:
		return stop("order_by column %s of %s is nullable; make it NOT NULL", column, t)
	case len(t.key) == 0:
		return stop("%s has no primary key, which is required to distinguish existing rows from new ones; add a primary key", t)
	}
	return nil
}

// newRows collects the keys of the rows inserted after a position.
type newRows struct {
	merger *merger

	mu   sync.Mutex
	keys map[string]bool
}

// maxNewRows limits the memory for those keys.
const maxNewRows = 2_000_000

// transactions returns an assembler that only scans the binlog for inserted rows and emits nothing.
func (n *newRows) transactions(from gtids) *txnAssembler {
	return &txnAssembler{
		Translator: n, bounds: cdc.Bounds{Events: math.MaxInt, Bytes: math.MaxInt}, at: from.clone(), preparedTxns: map[string]preparedTxn{},
		xa: xaStates{waiting: map[string]*bufferedXA{}, decided: map[string]gtid{}}, dirty: map[string]bool{}, written: time.Now(),
		emit:    func(source.Batch) error { return nil },
		onBegin: func() error { return nil },
		onEmitted: func(g gtid, at time.Time) error {
			n.merger.markEmitted(g, at)
			return nil
		},
		onStale:      func(string, string) (*outcome, error) { return &outcome{}, nil },
		onXACommit:   func([]note, gtid) {},
		onRollback:   func() {},
		skipsGaps:    func() bool { return true },
		onUnseenXA:   func(string) patch { return nil },
		onPrepared:   func(map[string]preparedTxn) {},
		draining:     func() bool { return false },
		drained:      func(gtids) {},
		flagExcluded: func(_ string, of *cdc.Relation) (*cdc.Relation, *lineage, error) { return of, nil, nil },
		complete:     func(*cdc.Change, omitted, *changePos) error { return nil },
		truncated:    func(*cdc.Relation, []source.Event, func(*cdc.Change) error) error { return nil },
		onStatement:  func(gtid, string, string) (*outcome, error) { return &outcome{}, nil },
	}
}

// Append implements cdc.Translator.
func (n *newRows) Append(to []source.Event, c *cdc.Change, _ cdc.Position) []source.Event {
	if c.Op == cdc.Insert {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.keys[c.Relation.RowID(c.New)] = true
	}
	return to
}

// has reports whether the row with this key was inserted after the position.
func (n *newRows) has(key string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.keys[key]
}

// tooMany returns an error if more than maxNewRows keys have been collected.
func (n *newRows) tooMany() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.keys) > maxNewRows {
		return stop("%d rows were inserted into the outbox during its initial snapshot, which is too many to track; empty the outbox, or set from: end to skip the existing rows", len(n.keys))
	}
	return nil
}
