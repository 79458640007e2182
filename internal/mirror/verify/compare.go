package verify

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// limits bounds the memory and the duration of a comparison.
type limits struct {
	// chunks is the number of checksums in a scan, and bytes is the memory for its unmatched keys.
	chunks, bytes int
	// A table's comparison ends early after this many scans, or once this many of its rows are known to differ.
	scans       int
	differences uint64
	// A row differs after stableRounds rounds without a change, and is unverified after rounds. One round is not
	// enough, because the source may change a row and change it back between two reads.
	stableRounds, rounds int
	// A report names at most sampleRows rows of each table, and about sampleBytes in total.
	sampleRows, sampleBytes int
}

var defaultLimits = limits{
	chunks: 1 << 20, bytes: 16 << 20, scans: 10, differences: 100_000, stableRounds: 10, rounds: 20,
	sampleRows: 100, sampleBytes: 1 << 20,
}

// maxAttempts is how often a table is compared if it cannot be read or its definition changes.
const maxAttempts = 3

// comparison compares a set of source tables with their copies. Only its report may be used concurrently.
type comparison struct {
	limits limits
	report *report
	// sources holds the reader of each source, by name.
	sources map[string]tabledef.SourceReader
	// uncaptured holds the tables that their source did not capture when the comparison began.
	uncaptured map[*tabledef.Table]bool
	// openTarget is called after the first catchUp, because a new mirror may not have created its database before.
	openTarget func(ctx context.Context) (tabledef.RowReader, error)
	// catchUp waits until the target has every change that the sources committed before the call. If that is not
	// possible, it returns the reason.
	catchUp func(ctx context.Context) (stalled string, err error)

	checksums   []uint64 // reused by all scans
	sampleBytes int
}

// job is a table that has no result yet.
type job struct {
	*entry
	def *tabledef.Table
}

// run compares the given tables and records the results in the report.
func (c *comparison) run(ctx context.Context, defs []*tabledef.Table) error {
	c.checksums = make([]uint64, c.limits.chunks)
	slices.SortFunc(defs, func(a, b *tabledef.Table) int {
		return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.QualifiedName(), b.QualifiedName()))
	})
	var jobs []*job
	c.report.update(func() {
		for _, def := range defs {
			e := &entry{status: &gestav1.TableVerification{Source: def.Source, Table: displayName(def), State: Pending}}
			if source, ok := c.sources[def.Source].(omittingReader); ok {
				e.omissions = source.Omissions(def)
			}
			jobs, c.report.entries = append(jobs, &job{e, def}), append(c.report.entries, e)
		}
	})
	for attempt := 1; len(jobs) > 0; attempt++ {
		if err := c.attempt(ctx, jobs); err != nil {
			return err
		}
		jobs = c.conclude(ctx, jobs, attempt == maxAttempts)
	}
	return ctx.Err()
}

// attempt catches up and compares each table under its current definition.
func (c *comparison) attempt(ctx context.Context, jobs []*job) error {
	stalled, err := c.catchUp(ctx)
	if err != nil {
		return err
	}
	target, err := c.openTarget(ctx)
	if err == nil {
		defer target.Close()
	} else {
		err = errs.New(errs.Unavailable, "cannot read the target: %w", err)
	}
	c.report.update(func() {
		for _, j := range jobs {
			j.attempt = newTable(j.def, c.sources[j.def.Source], target)
			j.attempt.stalled, j.attempt.err = stalled, cmp.Or(err, j.attempt.err)
			if c.uncaptured[j.def] {
				j.attempt.err = errUncaptured // conclude finds the reason
			}
		}
	})
	for jobs = slices.Clone(jobs); ; {
		if jobs = slices.DeleteFunc(jobs, c.finished); len(jobs) == 0 || ctx.Err() != nil {
			return ctx.Err()
		}
		if err := c.sweep(ctx, jobs); err != nil {
			return err
		}
	}
}

// finished reports whether an attempt needs no further scan.
func (c *comparison) finished(j *job) bool {
	t := j.attempt
	return t.err != nil || t.complete || t.scans >= c.limits.scans || t.differences() >= c.limits.differences
}

// sweep scans each table once, and rechecks the candidates whenever they fill the memory limit.
func (c *comparison) sweep(ctx context.Context, jobs []*job) error {
	var batches []*batch
	size := 0
	for i, j := range jobs {
		if b := c.scan(ctx, j.attempt); len(b.rows) > 0 {
			batches, size = append(batches, b), size+b.size
		} else if j.attempt.equal() {
			c.report.update(func() { j.status = j.attempt.result() }) // shows the progress
		}
		if size >= c.limits.bytes/2 || i == len(jobs)-1 {
			if err := c.recheck(ctx, batches); err != nil {
				return err
			}
			batches, size = nil, 0
		}
	}
	return nil
}

var (
	errSchemaChanged = errors.New("the table's definition changed during every attempt to compare it")
	errUncaptured    = errors.New("the source does not capture the table")
)

// conclude publishes the results of an attempt, and returns the jobs that need another one. Differences count only if
// the table's definition has not changed meanwhile. A table that no longer exists is removed from the report.
func (c *comparison) conclude(ctx context.Context, jobs []*job, last bool) (retry []*job) {
	catalogs := map[string]catalog{}
	for _, j := range jobs {
		t, final := j.attempt, last || j.attempt.err == nil
		if !t.equal() {
			if catalogs[j.def.Source].tables == nil {
				catalogs[j.def.Source] = readCatalog(ctx, c.sources[j.def.Source])
			}
			switch now := catalogs[j.def.Source]; {
			case now.err != nil:
				t, final = &table{def: j.def, err: errs.New(errs.Unavailable, "cannot read the source: %w", now.err)}, last
			case now.uncaptured[nameOf(j.def)] != nil:
				t, final = &table{def: j.def, err: now.uncaptured[nameOf(j.def)]}, true
			case now.tables[nameOf(j.def)] == nil:
				c.report.update(func() {
					c.report.entries = slices.DeleteFunc(c.report.entries, func(e *entry) bool { return e == j.entry })
				})
				continue
			case !reflect.DeepEqual(now.tables[nameOf(j.def)], j.def):
				t, final, j.def = &table{def: j.def, err: errSchemaChanged}, last, now.tables[nameOf(j.def)]
			}
		}
		if !final {
			retry = append(retry, j)
			continue
		}
		c.report.update(func() { j.attempt, j.status = nil, t.result() })
	}
	return retry
}
