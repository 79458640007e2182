// Package typing infers the types of a statement's expressions, and edits those that SQLite would get wrong.
//
// Decimals and timestamps are stored as text with a collation, which SQLite loses in any expression. The edited statement
// calls exact functions for arithmetic, and names the collation wherever values are compared. All other text is copied, so
// typed columns stay bare and keep their indexes. In the edited statement:
//
//   - A decimal is always text. A computed one ends with a mark (see sqlite.Computed), from which the number that plain
//     SQLite would have returned is restored for results and functions that expect it.
//   - Every decimal or timestamp column of a subquery has its collation.
//   - Parameters keep their numbers.
//
// A value from a captured table also carries its SourceType. An operation on it either agrees with the source database, or
// is reported in Statement.Differences or Statement.Checks.
//
// The package does no I/O and decides nothing about access. Its caller compiles and authorizes both statements.
package typing

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sqlc-dev/meyer/ast"
	"github.com/sqlc-dev/meyer/parser"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// Options describes the context of a statement.
type Options struct {
	// Table returns the columns of a table or a table-valued function, whose name is in lower case.
	Table func(name string) ([]TableColumn, error)
	// Replace, if not nil, returns a query with the columns of a table to read instead of it, or "". Its error is refused.
	Replace func(name string) (subquery string, err error)
	// Parameters has the type of each parameter, in SQLite's numbering.
	Parameters []Type
	// Zeros reports for each parameter whether its value is 0.
	Zeros []bool
	// Notations has the notation of each parameter, or of its items if it is a JSON array.
	Notations []sqlite.Notations
	// ParameterText, if not nil, returns the value of a parameter, counting from 1. After a call, the edited statement is
	// valid only for that value.
	ParameterText func(number int) string
	// Typed is set if the caller receives computed decimals as decimals, and wants misread expressions refused.
	Typed bool
	// ReadsVersionTimes is set if the statement may read a column with Captured.VersionsOf.
	ReadsVersionTimes bool
}

// TableColumn describes a column of a table.
type TableColumn struct {
	Name string
	Type Type
	// Hidden means that * omits the column.
	Hidden bool
	// Indexed means that an index starts with the column.
	Indexed bool
	Key     Key
	// OnlyText means that a column of the type Unknown has no numbers.
	OnlyText bool
	// HasInt64 means that a column of the type Unknown has integers that also equal their text.
	HasInt64 bool
	// OnlyNumbers means that such a column has no text.
	OnlyNumbers bool
	// Notations describes the values that a column of the type Unknown has held. It affects only warnings.
	Notations sqlite.Notations
	// IsEventTime is set for events.time, which is NULL unless the producer has set it.
	IsEventTime bool
	// FewNulls and MostlyNulls are estimates, which affect only the plan.
	FewNulls, MostlyNulls bool
	Captured              Captured
}

// Captured describes a column of a captured view. It is zero for other tables.
type Captured struct {
	Type *SourceType
	// InMySQL is set for a table of MySQL or MariaDB.
	InMySQL bool
	// TimeZone is the default time zone of the database, or "" for UTC.
	TimeZone string
	// Builtin means that the view has the column, but its table does not.
	Builtin bool
	// Hides is the name in the view of the table's column that would otherwise have this one's name.
	Hides string
	// VersionsOf is the topic of a history table, for the times and offsets of its versions.
	VersionsOf string
}

// Key describes how a column of stream keys can be searched.
type Key byte

// The kinds of key columns.
const (
	NoKey Key = iota
	// TextKey is searched by its text only.
	TextKey
	// NumericKey also has an index on sqlite.NumericKey.
	NumericKey
)

// Statement is the result of Rewrite.
type Statement struct {
	SQL string
	// Columns is empty for EXPLAIN.
	Columns []Column
	// LocalTime reports that the statement depends on the node's time zone.
	LocalTime bool
	// MixesZones reports that a local time is compared with an instant.
	MixesZones bool
	// SubtractsYears reports a difference of two dates, of which SQLite reads only the years.
	SubtractsYears bool
	// ComparesList reports that IN compares text with a List as a whole.
	ComparesList bool
	// ScansKeys reports that a TextKey is joined to an integer column.
	ScansKeys bool
	// ComparesDateWithNumber is set if a cast to a date is compared with a number. It is not part of Misread, because
	// that would make a typed statement fail.
	ComparesDateWithNumber bool
	// InexactRange reports a RANGE frame over a decimal whose offset is applied in floating point. It is not part of
	// Misread for the same reason.
	InexactRange bool
	// SelectsAnyVersionTime reports a condition on a column with Captured.VersionsOf that does not report its times.
	SelectsAnyVersionTime bool
	// ComparesEventTime reports that the column with IsEventTime is compared, sorted or passed to a date function.
	// TestsEventTime reports that it is tested for NULL.
	ComparesEventTime, TestsEventTime bool
	// Suspicious describes the comparisons of a number with text in columns without a type; see notation.go.
	Suspicious []string
	// Misread describes the expressions that Options.Typed would refuse. They keep their meaning in SQLite.
	Misread []string
	// Differences describes the operations on captured columns that may differ from the source database. Checks describes
	// those that do only if sqlite.Conn.FailedCheck reports their index.
	Differences, Checks []string
}

// Column describes a column of a result.
type Column struct {
	Type Type
	// Declared is the type that the column has without Options.Typed, unless SQLite reports one itself.
	Declared Type
	// Computed means that values may have the mark of a computed decimal.
	Computed bool
}

// Refusal is the error for an expression that cannot have the right result. Its message names an alternative.
type Refusal struct {
	Offset  int
	Message string
}

func (r *Refusal) Error() string { return r.Message }

// The work budget limits a statement to a fraction of a second. Its unit is one copied byte.
const (
	workBudget = 64 << 20
	nodeWork   = 1024
	columnWork = 256
	nameWork   = 8
)

// ErrTooComplex is returned if inference exceeds its work budget.
var ErrTooComplex = errors.New("it is too complex")

// rewriter is the state of one pass of Rewrite. After the first error, its methods return placeholders.
type rewriter struct {
	Options
	sql    string
	root   *ast.SelectStmt
	result Statement
	work   int
	err    error
	// anonymous has the parameters that are written as ?, in order.
	anonymous []*ast.BindParam
	// readsMySQL is set after the first table with Captured.InMySQL.
	readsMySQL bool
	// readsCaptured is set after the first captured table, and zone after the first with a Captured.TimeZone.
	readsCaptured bool
	zone          string
	// assumedUncaptured is set if followsSource has returned false.
	assumedUncaptured bool
	// hasNearest is set after the first exact operation that returns the nearest double. assumedNoNearest is set if an untyped
	// value has stayed in floating point before that.
	hasNearest, assumedNoNearest bool
	// capturedReferences counts the references to captured values. referencedZone is the zone of the latest.
	capturedReferences int
	referencedZone     string
	// traced has the values of the expressions so far. It is nil unless Options.ReadsVersionTimes is set.
	traced map[ast.Node]value
	// tables caches Options.Table, because source types are compared by identity.
	tables map[string][]TableColumn
	// extractions has the bit of each expression in origin.extractions.
	extractions map[ast.Span]uint64
	// needed has the checks that this pass has found, and applied has those of the previous one.
	needed, applied []memberCheck
	// embedded has the extractions whose values are passed to a function that builds JSON. bareItems has those among them
	// that therefore cannot be checked.
	embedded, bareItems uint64
	// lateItems has the origins that tableArguments has found in any pass.
	lateItems map[*ast.TableRef]origin
}

// Rewrite edits a query that SQLite has accepted. Any error but a *Refusal means that its types are unknown.
func Rewrite(sql string, o Options) (_ *Statement, err error) {
	defer errs.Recover(&err) // a statement must not be able to crash the node
	parsed, err := parser.ParseStatement(sql)
	if err != nil {
		return nil, fmt.Errorf("it could not be parsed: %w", err)
	}
	explain, explained := parsed.(*ast.ExplainStmt)
	if explained {
		parsed = explain.Stmt
	}
	query, ok := parsed.(*ast.SelectStmt)
	if !ok {
		return nil, errors.New("it is not a SELECT statement")
	}
	r := &rewriter{Options: o, sql: sql, root: query, anonymous: anonymousParameters(query)}
	r.tables = map[string][]TableColumn{}
	r.extractions = map[ast.Span]uint64{}
	r.lateItems = map[*ast.TableRef]origin{}
	if o.ReadsVersionTimes {
		r.traced = map[ast.Node]value{}
	}
	rows := r.editRoot()
	r.result.SQL = r.splice(ast.Span{Stop: len(sql)}, rows.edit).sql
	if r.err != nil {
		return nil, r.err
	}
	if r.readsCaptured {
		r.checkGrammar(query)
	}
	if !explained {
		for _, c := range rows.columns {
			r.result.Columns = append(r.result.Columns, Column{Type: c.typ, Declared: c.declared, Computed: c.computed})
		}
	}
	return &r.result, nil
}

// editRoot edits the statement until a pass learns nothing new about its tables or its JSON members; see extraction.go.
func (r *rewriter) editRoot() relation {
	next := *r
	for {
		knownItems := len(r.lateItems)
		rows := r.query(r.root, environment{}, nil)
		isStable := slices.Equal(r.needed, r.applied) && len(r.lateItems) == knownItems
		missedSource := r.assumedUncaptured && r.readsCaptured
		missedNearest := r.assumedNoNearest && r.hasNearest
		if r.err != nil || (isStable && !missedSource && !missedNearest) {
			return rows
		}
		next.applied = r.needed
		next.embedded = r.embedded
		next.readsCaptured = r.readsCaptured
		next.readsMySQL = r.readsMySQL
		next.hasNearest = r.hasNearest
		next.zone = r.zone
		next.work = r.work
		*r = next
	}
}

// followsSource reports whether the statement reads a captured table. If one turns up later, editRoot repeats the pass.
func (r *rewriter) followsSource() bool {
	r.assumedUncaptured = r.assumedUncaptured || !r.readsCaptured
	return r.readsCaptured
}

func (r *rewriter) fail(err error) {
	if r.err == nil {
		r.err = err
	}
}

func (r *rewriter) refuse(at ast.Span, format string, args ...any) {
	r.fail(&Refusal{at.Start, fmt.Sprintf(format, args...)})
}

// maxMisread limits the length of Statement.Misread.
const maxMisread = 8

// misread reports an expression that SQLite evaluates differently than its author probably expects. Only a typed
// statement is refused, because existing programs may rely on SQLite's result.
func (r *rewriter) misread(at ast.Span, format string, args ...any) {
	if r.Typed {
		r.refuse(at, format, args...)
		return
	}
	message := fmt.Sprintf(format, args...)
	if len(r.result.Misread) < maxMisread && !slices.Contains(r.result.Misread, message) {
		r.result.Misread = append(r.result.Misread, message)
	}
}

// spend charges the budget, and reports whether inference may continue.
func (r *rewriter) spend(work int) bool {
	r.work += work
	if r.work > workBudget {
		r.fail(ErrTooComplex)
	}
	return r.err == nil
}

// edit is the new text of a span of the statement.
type edit struct {
	span ast.Span
	sql  string
}

func spanOf(n ast.Node) ast.Span { return ast.Span{Start: n.Pos(), Stop: n.End()} }

func insertion(at int, sql string) edit { return edit{ast.Span{Start: at, Stop: at}, sql} }

func (r *rewriter) original(span ast.Span) edit { return edit{span, r.sql[span.Start:span.Stop]} }

func (r *rewriter) unchanged(e edit) bool { return e == r.original(e.span) }

// splice applies edits that lie within a span. Insertions at the same offset keep their order.
func (r *rewriter) splice(span ast.Span, edits ...edit) edit {
	edits = slices.DeleteFunc(slices.Clone(edits), r.unchanged)
	if len(edits) == 0 {
		return r.original(span)
	}
	slices.SortStableFunc(edits, func(a, b edit) int { return a.span.Start - b.span.Start })
	var b strings.Builder
	end := span.Start
	for _, e := range edits {
		if e.span.Start < end || e.span.Stop > span.Stop {
			r.fail(fmt.Errorf("two edits overlap at offset %d", e.span.Start))
		}
		if !r.spend(e.span.Start - end + len(e.sql)) {
			return r.original(span)
		}
		b.WriteString(r.sql[end:e.span.Start])
		b.WriteString(" " + e.sql + " ") // the spaces keep tokens apart
		end = e.span.Stop
	}
	b.WriteString(r.sql[end:span.Stop])
	r.spend(span.Stop - end)
	return edit{span, b.String()}
}

// fold returns the form in which SQLite compares a name. It ignores the case of ASCII letters only.
func fold(name string) string {
	b := []byte(name)
	for i, c := range b {
		if 'A' <= c && c <= 'Z' {
			b[i] += 'a' - 'A'
		}
	}
	return string(b)
}
