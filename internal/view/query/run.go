package query

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// execution is one attempt to run a query.
type execution struct {
	*request
	catalog *tables.Catalog
	scope   tables.Scope // set only if the statement is not cached
	send    func(*gestav1.QueryResponse) error
	sent    bool
	// oversized is set if compiling the statement takes more than maxCompileBytes.
	oversized bool

	// ctx is stored for SQLite's callbacks. Its cause is the reason why the query was stopped.
	ctx    context.Context
	cancel context.CancelCauseFunc

	statement *statement
	conn      *conn
	stmt      *sqlite.Stmt
	maskKey   string         // of stmt, which is not masked until it runs
	snapshot  *view.Snapshot // nil if the statement reads no view
	events    eventSource
	// past is the position that at has in the shards of the views, and pastWarnings describes the past that is read.
	past         position.List
	pastWarnings []notice.Notice

	turnStart time.Time
	busy      time.Duration
	hasTurn   bool
}

// execute runs the query. The context wait limits the time until it starts to read.
func (x *execution) execute(ctx, wait context.Context) (err error) {
	x.ctx, x.cancel = context.WithCancelCause(ctx)
	defer x.cancel(nil)
	defer x.release()
	if err := x.compile(wait); err != nil {
		return err
	}
	if err := x.checkBuilt(); err != nil {
		return err
	}
	args, err := arguments(x.statement.parameters, x.params, argument)
	if err != nil {
		return err
	}
	if x.at != nil {
		if err := x.locateViews(wait); err != nil {
			return err
		}
	}
	if err := x.begin(wait); err != nil {
		return err
	}
	if x.statement.isOutdated() || (x.statement.dependsOnUse && x.Views.CurrentCatalog() != x.catalog) {
		return errRestart
	}
	defer x.limitTime().Stop()
	if err := x.checkMissingTopics(); err != nil {
		return err
	}
	if err := x.checkViewCoverage(); err != nil {
		return x.convertError(err)
	}
	x.conn.attach(x)
	x.conn.SetLenient(!x.typed)
	x.conn.Authorize(x.authorizeMasked)
	if err := x.checkVersions(); err != nil {
		return x.convertError(err)
	}
	last, err := x.readRows(args)
	if err != nil {
		return x.convertError(err)
	}
	warnings := x.warnings()
	if err := x.checkStrict(warnings); err != nil {
		return err
	}
	last.Warnings, last.WarningCodes = notice.Split(warnings)
	// Sending has no time limit, so a client that stops reading must not keep anything that other queries wait for.
	x.release()
	x.endLong()
	last.Complete, last.Position = true, x.position().String()
	x.sent = true
	return x.send(last)
}

// limitTime starts the clock for compiling or running the statement.
func (x *execution) limitTime() *time.Timer {
	x.turnStart = time.Now()
	return time.AfterFunc(x.Limits.Time, func() {
		x.cancel(errLimit("query_time", "the query did not finish within %s, which includes the time to receive its result; read fewer rows, or add an index", x.Limits.Time))
	})
}

// release frees everything that other queries, views or erasures may wait for. It is idempotent.
func (x *execution) release() {
	x.endTurn()
	if x.stmt != nil {
		x.stmt.Reset()
		x.conn.keep(x.maskKey+x.statement.sql, x.stmt)
		x.stmt = nil
	}
	if x.conn != nil {
		x.pool.put(x.conn)
		x.conn = nil
	}
	if x.snapshot != nil {
		x.snapshot.Release()
	}
}

// begin waits for the statement's views, takes a connection and starts a read transaction.
func (x *execution) begin(ctx context.Context) (err error) {
	if len(x.statement.views) == 0 && !x.follow {
		x.conn, err = x.pool.get(ctx, noViews)
		return err
	}
	if x.follow && !x.running && x.lookup == nil {
		x.watchKey()
	}
	// A query that waits has no connection, so that a view that is building does not delay other queries.
	r := view.Request{
		Views: x.statement.names, After: x.after, At: x.past, Stale: x.stale, Running: x.running, Interrupt: x.cancel,
		Current: x.statement.restricted, Key: x.keyWatch(), BeforeWait: x.beforeWait,
	}
	r.Begin = func(c *tables.Catalog) error {
		if c != x.catalog {
			return errRestart
		}
		if x.conn == nil {
			if x.conn = x.pool.tryGet(c); x.conn == nil {
				return nil
			}
		}
		_, err := x.conn.begin.Step()
		return err
	}
	if x.snapshot, err = x.Views.Snapshot(ctx, r); err != nil || x.conn != nil {
		return err
	}
	x.snapshot.Release()
	if !r.Stale && len(x.snapshot.Position) > 0 {
		r.After = x.snapshot.Position
	}
	if x.conn, err = x.pool.get(ctx, x.catalog); err == nil {
		x.snapshot, err = x.Views.Snapshot(ctx, r)
	}
	return err
}

// readRows sends the result, except for its last part, which it returns.
func (x *execution) readRows(args []any) (part *gestav1.QueryResponse, err error) {
	x.maskKey = x.statement.maskKey()
	x.stmt = x.conn.prepared[x.maskKey+x.statement.sql]
	if x.stmt == nil {
		if x.stmt, err = x.conn.Prepare(x.statement.sql); err != nil {
			return nil, err
		}
	}
	if err := x.stmt.Bind(args...); err != nil {
		return nil, err
	}
	part = &gestav1.QueryResponse{Columns: x.statement.columns, Typed: x.typed}
	if x.at != nil {
		part.At = x.at.String()
	}
	for size := 0; ; {
		if more, err := x.stmt.Step(); !more {
			return part, err
		}
		row, rowSize, err := x.readRow()
		if err != nil {
			return nil, err
		}
		part.Rows, size = append(part.Rows, row), size+rowSize
		switch {
		case x.follow && (len(part.Rows) > maxLiveRows || size > maxLiveBytes):
			return nil, errLiveSize()
		case !x.follow && size >= partBytes:
			if err := x.sendPart(part, size); err != nil {
				return nil, err
			}
			part, size = &gestav1.QueryResponse{}, 0
		}
	}
}

// sendPart sends rows while the statement is running. Sending blocks if the client stops reading, so the connection is
// released from another goroutine if the query is stopped meanwhile.
func (x *execution) sendPart(part *gestav1.QueryResponse, size int) error {
	if err := x.becomeLong(); err != nil {
		return err
	}
	if err := x.checkAccess(); err != nil {
		return err
	}
	if err := x.checkStrict(x.statement.warnings); err != nil {
		return err
	}
	free, err := x.reserveResult(size)
	if err != nil {
		return err
	}
	defer free()
	defer x.pause()()
	released := make(chan struct{})
	stop := context.AfterFunc(x.ctx, func() {
		defer close(released)
		if x.release(); size < 4*partBytes { // otherwise the query still counts, which bounds the memory of unread rows
			x.endLong()
		}
	})
	x.sent = true
	err = x.send(part)
	if !stop() {
		<-released
		return context.Cause(x.ctx)
	}
	return err
}

// checkAccess fails if the caller has lost a permission since the query began.
func (x *execution) checkAccess() error {
	for _, topic := range x.events.topicsRead() {
		if err := x.Gateway.Allow(x.caller, authz.Read, []byte(topic)); err != nil {
			return err
		}
	}
	return x.checkViews(x.statement)
}

// convertError returns the error that the caller receives for a failure of SQLite or of a callback.
func (x *execution) convertError(err error) error {
	var e *sqlite.Error
	switch {
	case x.ctx.Err() != nil:
		return context.Cause(x.ctx)
	case errors.Is(err, sqlite.ErrNotQuery):
		return errInvalid("a query must be a SELECT, WITH, VALUES or EXPLAIN statement that only reads; to change data, append events or send commands")
	case errors.Is(err, sqlite.ErrStatement) && errors.As(err, &e):
		return errInvalid("%.1000s", strings.ToValidUTF8(x.withPlainNames(e.Message), "\uFFFD"))
	case errors.Is(err, sqlite.ErrTooComplex):
		return errTooComplex()
	case errors.Is(err, sqlite.ErrBusy):
		return errs.New(errs.Unavailable, "the views are locked (%v); retry", err)
	}
	return x.limitError(err)
}

func errInvalid(format string, args ...any) *errs.Error {
	return errs.New(errs.Invalid, format, args...).With("field", "sql")
}

// position returns, for each shard that was read, the position that all tables have reached.
func (x *execution) position() position.List {
	all := x.past
	if x.snapshot != nil && x.at == nil {
		all = x.snapshot.Position
	}
	if len(x.events.ends) == 0 {
		return all
	}
	all = slices.Clone(all)
	for _, end := range x.events.ends {
		all = append(all, end.Position)
	}
	slices.SortFunc(all, comparePositions)
	return slices.CompactFunc(all, func(a, b position.Position) bool { return a.Shard == b.Shard })
}

func (x *execution) warnings() (warnings []notice.Notice) {
	if x.snapshot != nil {
		warnings = slices.Clip(x.snapshot.Warnings)
	}
	if x.at != nil { // the errors of the current rows do not concern it
		warnings = slices.DeleteFunc(slices.Clone(warnings), func(w notice.Notice) bool { return w.Code == notice.RowErrors })
	}
	warnings = append(warnings, x.pastWarnings...)
	if kind := x.conn.Mismatch(); kind != "" {
		example := map[string]string{"timestamp": "'2026-03-01T09:00:00Z'", "decimal": "'12.50'"}[kind]
		warnings = append(warnings, notice.New(notice.MismatchedComparison,
			"a %s was compared with a value that is not one, so the result may be wrong; write the value like %s", kind, example))
	}
	if reason := x.conn.Misread(); reason != "" {
		warnings = append(warnings, notice.Notice{Code: notice.MisreadExpression, Text: reason})
	}
	if x.conn.NonNumeric() {
		warnings = append(warnings, notice.New(notice.NonNumericOperand,
			"decimal arithmetic used a value that is not a number, which counts as its leading digits or as 0"))
	}
	warnings = append(warnings, x.statement.warnings...)
	warnings = append(warnings, x.failedChecks()...)
	warnings = append(warnings, x.suspiciousComparisons()...)
	return append(warnings, x.events.warnings()...)
}
