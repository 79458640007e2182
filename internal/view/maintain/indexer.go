package maintain

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/indexes"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// stepsPerSort limits the rows that are sorted together, by default to about a million. Their rowids take 8 MiB.
const stepsPerSort = 4096

// errBuildEnded means that the reconciler no longer needs a build.
var errBuildEnded = errors.New("the index is no longer needed")

// indexer completes the builds of indexes, one at a time.
type indexer struct {
	*batcher
	reconcile chan struct{} // see Reconciler.wake
}

// indexJob is the build of an index, with its table.
type indexJob struct {
	*indexes.Build
	t *tables.Table
}

// isActive reports whether the hidden table exists. The caller holds the file lock or the read lock.
func (b indexJob) isActive() bool { return slices.Contains(b.t.IndexBuilds(), b.Build) }

func (x indexer) run(ctx context.Context) {
	x.serve(ctx, "cannot build an index of a view; retrying", x.fillAll)
}

func (x indexer) fillAll(ctx context.Context) (failures error) {
	var jobs []indexJob
	x.o.Tables.Inspect(func() {
		for _, t := range x.o.Tables.All() {
			for _, b := range t.IndexBuilds() {
				jobs = append(jobs, indexJob{b, t})
			}
		}
	})
	for _, b := range jobs {
		if err := x.fill(ctx, b); err != nil && !errors.Is(err, errBuildEnded) {
			b.SetFailure(fmt.Errorf("cannot build an index: %w", err))
			failures = errors.Join(failures, err)
		}
	}
	return failures
}

// fill adds the remaining rows to an index. In the order of the index, each of its pages is written about once for each
// sort. In that of the table, one would be written for each row.
func (x indexer) fill(ctx context.Context, b indexJob) error {
	for b.HasRows() {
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
		b.Advance(end)
	}
	b.Finish()
	signal(x.reconcile)
	return nil
}

func (x indexer) addRows(ctx context.Context, b indexJob, rowids []int64) error {
	return x.repeat(ctx, func(db *dbfile.Conn) (batchStep, error) {
		if !b.isActive() {
			return nil, errBuildEnded
		}
		if err := x.o.CheckSpace(); err != nil {
			return nil, err
		}
		b.SetFailure(nil)
		add, err := b.Open(db, b.t.Names)
		return func() (bool, error) {
			n, err := add(rowids[:min(len(rowids), x.o.Batching.StepRows)])
			rowids = rowids[n:]
			return len(rowids) > 0, err
		}, err
	})
}

// sortNext returns the next rowids to add, in the order of the index. Like a query, it uses its own connection and
// temporary files, and is ended if it delays an erasure.
func (x indexer) sortNext(ctx context.Context, b indexJob) (rowids []int64, end int64, err error) {
	conn, err := sqlite.OpenSandbox(x.file.Path, sqlite.Limits{
		ValueBytes: math.MaxInt32, TextWork: math.MaxInt64, Memory: math.MaxInt64, MemoryReserve: math.MaxInt64,
		CreateTemp: func() (*os.File, error) { return os.CreateTemp(x.o.Dir.Path, "index-*.tmp") },
		Spill:      func(_, _ int64) error { return x.o.CheckSpace() },
	})
	if err != nil {
		return nil, 0, err
	}
	defer conn.Close()
	defer x.file.Readers.Track(ctx, conn)()

	var names indexes.Names
	x.o.Tables.Inspect(func() { // the name must be that of the snapshot
		names, err = b.t.Names, errBuildEnded
		if b.isActive() {
			err = conn.Exec("begin; pragma schema_version")
		}
	})
	if err != nil {
		return nil, 0, err
	}
	return b.SortNext(conn, names, stepsPerSort*x.o.Batching.StepRows)
}
