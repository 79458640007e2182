package view

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"strings"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// stepsPerSort limits the rows that are sorted together, by default to about a million. Their rowids take 8 MiB.
const stepsPerSort = 4096

// errBuildEnded means that the reconciler no longer needs a build.
var errBuildEnded = errors.New("the index is no longer needed")

// indexer completes the builds of indexes, one at a time.
type indexer struct {
	*batcher
	readers   *readers
	reconcile chan struct{} // see reconciler.wake
}

func (x indexer) run(ctx context.Context) {
	x.serve(ctx, "cannot build an index of a view; retrying", x.fillAll)
}

func (x indexer) fillAll(ctx context.Context) (failures error) {
	var builds []*indexBuild
	x.tables.inspect(func() {
		for _, t := range x.tables.all {
			builds = append(builds, t.builds...)
		}
	})
	for _, b := range builds {
		if err := x.fill(ctx, b); err != nil && !errors.Is(err, errBuildEnded) {
			b.failure.Store(new(fmt.Errorf("cannot build an index: %w", err)))
			failures = errors.Join(failures, err)
		}
	}
	return failures
}

// fill adds the remaining rows to an index. In the order of the index, each of its pages is written about once for each
// sort. In that of the table, one would be written for each row.
func (x indexer) fill(ctx context.Context, b *indexBuild) error {
	for b.done < b.last {
		rowids, end, err := x.sortNext(ctx, b)
		if errors.Is(err, sqlite.ErrInterrupted) && ctx.Err() == nil { // the sort has delayed a wipe
			continue
		}
		if err == nil && len(rowids) > 0 {
			err = x.addRows(ctx, b, rowids)
		}
		if err != nil {
			return err
		}
		b.done = end
	}
	b.failure.Store(nil)
	b.complete.Store(true)
	signal(x.reconcile)
	return nil
}

func (x indexer) addRows(ctx context.Context, b *indexBuild, rowids []int64) error {
	return x.repeat(ctx, func() (batchStep, error) {
		if !b.isActive() {
			return nil, errBuildEnded
		}
		if err := x.o.CheckSpace(); err != nil {
			return nil, err
		}
		b.failure.Store(nil)
		w, err := b.index.openHidden(x.file, b.hidden)
		return func() (bool, error) {
			n, err := w.add(rowids[:min(len(rowids), x.o.Batching.StepRows)])
			rowids = rowids[n:]
			return len(rowids) > 0, err
		}, err
	})
}

// sortNext returns the rowids after b.done and up to end, in the order of the index. Like a query, it uses its own
// connection and temporary files, and is ended if it delays an erasure.
func (x indexer) sortNext(ctx context.Context, b *indexBuild) (rowids []int64, end int64, err error) {
	conn, err := sqlite.OpenSandbox(x.file.path, sqlite.Limits{
		ValueBytes: math.MaxInt32, TextWork: math.MaxInt64, Memory: math.MaxInt64, MemoryReserve: math.MaxInt64,
		CreateTemp: func() (*os.File, error) { return os.CreateTemp(x.o.Dir, "index-*.tmp") },
		Spill:      func(_, _ int64) error { return x.o.CheckSpace() },
	})
	if err != nil {
		return nil, 0, err
	}
	defer conn.Close()
	defer x.readers.track(ctx, conn)()

	var source string
	x.tables.inspect(func() { // the name must be that of the snapshot
		source, err = b.index.source(&b.t.def), errBuildEnded
		if b.isActive() {
			err = conn.Exec("begin; pragma schema_version")
		}
	})
	if err != nil {
		return nil, 0, err
	}
	rows := "select rowid from " + source + " not indexed where rowid > ? and rowid <= ? order by "
	end = b.last
	err = conn.Query(rows+"rowid limit 1 offset ?", func(row *sqlite.Stmt) error {
		end = row.Column(0).Int()
		return nil
	}, b.done, b.last, stepsPerSort*x.o.Batching.StepRows-1)
	if err != nil {
		return nil, 0, err
	}
	err = conn.Query(rows+strings.Join(b.index.sortKey(), ", "), func(row *sqlite.Stmt) error {
		rowids = append(rowids, row.Column(0).Int())
		return nil
	}, b.done, end)
	return rowids, end, err
}
