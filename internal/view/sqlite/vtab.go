package sqlite

import (
	"strings"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// Table is a read-only virtual table. SQLite checks every condition again, so a cursor may return too many rows.
type Table interface {
	// Plan chooses how to read the rows that a statement needs.
	Plan(constraints []Constraint, order []Order) Plan
	// Open returns a cursor. SQLite may open several at once.
	Open() Cursor
}

// Operator is the operator of a Constraint.
type Operator uint8

// The operators that a table can use. Constraints may have others.
const (
	Equal          Operator = lib.SQLITE_INDEX_CONSTRAINT_EQ
	Greater        Operator = lib.SQLITE_INDEX_CONSTRAINT_GT
	GreaterOrEqual Operator = lib.SQLITE_INDEX_CONSTRAINT_GE
	Less           Operator = lib.SQLITE_INDEX_CONSTRAINT_LT
	LessOrEqual    Operator = lib.SQLITE_INDEX_CONSTRAINT_LE
	// Limit is the statement's LIMIT. It has no column.
	Limit Operator = lib.SQLITE_INDEX_CONSTRAINT_LIMIT
	// HasTag is has_tag(column, value).
	HasTag Operator = lib.SQLITE_INDEX_CONSTRAINT_FUNCTION
)

// Constraint is a condition of the form "column operator value".
type Constraint struct {
	Column    int
	Operator  Operator
	Collation string // in lower case
	// Numeric is set for an equality that may convert the column's text to a number.
	Numeric bool
	index   int
}

// Order is a term of ORDER BY.
type Order struct {
	Column     int
	Descending bool
}

// Plan describes how a table is read.
type Plan struct {
	// Description is passed to Cursor.Start, and appears in EXPLAIN QUERY PLAN.
	Description string
	// Uses lists the constraints whose values are passed to Cursor.Start.
	Uses []Constraint
	// Ordered promises that the cursor returns the rows in the requested order.
	Ordered bool
	// Rows estimates the number of rows that the cursor examines.
	Rows float64
}

// Cursor iterates over the rows of a Table. An error fails the statement, which returns it unchanged.
type Cursor interface {
	// Start positions the cursor before the first row. It may be called again, for example for each row of a join.
	Start(description string, values []Value) error
	// Next advances to the next row and reports whether there is one.
	Next() (bool, error)
	// Column sets r to a value of the current row.
	Column(i int, r Result) error
	// RowID returns a number that identifies the current row.
	RowID() int64
	Close()
}

type virtualTable struct {
	Table
	columns []Column
}

// cursorHeader is SQLite's part of a cursor.
type cursorHeader struct {
	lib.Tsqlite3_vtab_cursor
	ended bool
}

var module = lib.Tsqlite3_module{
	FxConnect: callback(onConnect), FxDisconnect: callback(onDisconnect), FxBestIndex: callback(onBestIndex),
	FxOpen: callback(onCursorOpen), FxClose: callback(onCursorClose), FxFilter: callback(onFilter), FxNext: callback(onNext),
	FxEof: callback(onEOF), FxColumn: callback(onColumn), FxRowid: callback(onRowID), FxFindFunction: callback(onFindFunction),
}

// AddTable makes a virtual table available to this connection's statements.
func (c *Conn) AddTable(name string, columns []Column, t Table) error {
	p, free := c.cString(name)
	defer free()
	c.tables = append(c.tables, virtualTable{t, columns})
	return c.check(lib.Xsqlite3_create_module_v2(c.tls, c.db, p, uintptr(unsafe.Pointer(&module)), uintptr(len(c.tables)-1), 0))
}

// newObject allocates the zeroed structure by which SQLite refers to object, and stores its address at out.
func (c *Conn) newObject(object any, size, out uintptr) int32 {
	p := lib.Xsqlite3_malloc(c.tls, int32(size))
	if p == 0 {
		return lib.SQLITE_NOMEM
	}
	clear(slice[byte](p, int32(size)))
	c.objects[p], *at[uintptr](out) = object, p
	return lib.SQLITE_OK
}

func onConnect(tls *libc.TLS, db, index uintptr, _ int32, _, out, _ uintptr) int32 {
	c := connOf(tls)
	t := c.tables[index]
	var columns []string
	for _, column := range t.columns {
		declaration := Declaration(column.Type)
		if column.Hidden {
			declaration = "hidden " + declaration
		}
		columns = append(columns, Quote(column.Name)+" "+declaration)
	}
	sql, free := c.cString("create table t(" + strings.Join(columns, ", ") + ")")
	defer free()
	if rc := lib.Xsqlite3_declare_vtab(tls, db, sql); rc != lib.SQLITE_OK {
		return rc
	}
	return c.newObject(t.Table, unsafe.Sizeof(lib.Tsqlite3_vtab{}), out)
}

func onDisconnect(tls *libc.TLS, p uintptr) int32 {
	delete(connOf(tls).objects, p)
	lib.Xsqlite3_free(tls, p)
	return lib.SQLITE_OK
}

func onBestIndex(tls *libc.TLS, table, p uintptr) int32 {
	info := at[lib.Tsqlite3_index_info](p)
	var constraints []Constraint
	for i, c := range slice[lib.Tsqlite3_index_constraint](info.FaConstraint, info.FnConstraint) {
		if c.Fusable != 0 {
			collation := strings.ToLower(libc.GoString(lib.Xsqlite3_vtab_collation(tls, p, int32(i))))
			numeric := Operator(c.Fop) == Equal && hasNumericOperand(p, c)
			constraints = append(constraints, Constraint{int(c.FiColumn), Operator(c.Fop), collation, numeric, i})
		}
	}
	var order []Order
	for _, o := range slice[lib.Tsqlite3_index_orderby](info.FaOrderBy, info.FnOrderBy) {
		order = append(order, Order{int(o.FiColumn), o.Fdesc != 0})
	}
	plan := connOf(tls).objects[table].(Table).Plan(constraints, order)
	usage := slice[lib.Tsqlite3_index_constraint_usage](info.FaConstraintUsage, info.FnConstraint)
	for i, c := range plan.Uses {
		usage[c.index].FargvIndex = int32(i + 1)
	}
	size := int32(len(plan.Description) + 1)
	if info.FidxStr = lib.Xsqlite3_malloc(tls, size); info.FidxStr == 0 {
		return lib.SQLITE_NOMEM
	}
	copy(slice[byte](info.FidxStr, size), plan.Description+"\x00")
	info.FneedToFreeIdxStr, info.ForderByConsumed = 1, libc.Bool32(plan.Ordered)
	info.FestimatedCost, info.FestimatedRows = plan.Rows, int64(plan.Rows)
	return lib.SQLITE_OK
}

// onFindFunction reports that has_tag can be a constraint.
func onFindFunction(_ *libc.TLS, _ uintptr, argc int32, name, function, userData uintptr) int32 {
	if argc != 2 || libc.GoString(name) != functions[hasTagIndex].name {
		return 0
	}
	*at[uintptr](function), *at[uintptr](userData) = callback(onFunction), hasTagIndex
	return int32(HasTag)
}

func onCursorOpen(tls *libc.TLS, table, out uintptr) int32 {
	c := connOf(tls)
	return c.newObject(c.objects[table].(Table).Open(), unsafe.Sizeof(cursorHeader{}), out)
}

func cursorOf(tls *libc.TLS, p uintptr) (*Conn, Cursor) {
	c := connOf(tls)
	if c.cursorAt != p {
		c.cursorAt, c.cursor = p, c.objects[p].(Cursor)
	}
	return c, c.cursor
}

func onCursorClose(tls *libc.TLS, p uintptr) int32 {
	c, cursor := cursorOf(tls, p)
	cursor.Close()
	c.cursorAt, c.cursor = 0, nil
	return onDisconnect(tls, p)
}

// fail returns the result code for a callback's error.
func (c *Conn) fail(err error) int32 {
	if err == nil {
		return lib.SQLITE_OK
	}
	c.cause = err
	return lib.SQLITE_ERROR
}

func onFilter(tls *libc.TLS, p uintptr, _ int32, description uintptr, argc int32, argv uintptr) int32 {
	c, cursor := cursorOf(tls, p)
	values := make([]Value, argc)
	for i, v := range slice[uintptr](argv, argc) {
		values[i] = Value{tls, v}
	}
	if err := cursor.Start(libc.GoString(description), values); err != nil {
		return c.fail(err)
	}
	return onNext(tls, p)
}

func onNext(tls *libc.TLS, p uintptr) int32 {
	c, cursor := cursorOf(tls, p)
	more, err := cursor.Next()
	at[cursorHeader](p).ended = !more
	return c.fail(err)
}

func onEOF(_ *libc.TLS, p uintptr) int32 { return libc.Bool32(at[cursorHeader](p).ended) }

func onColumn(tls *libc.TLS, p, ctx uintptr, i int32) int32 {
	c, cursor := cursorOf(tls, p)
	return c.fail(cursor.Column(int(i), Result{c, ctx}))
}

func onRowID(tls *libc.TLS, p, out uintptr) int32 {
	_, cursor := cursorOf(tls, p)
	*at[int64](out) = cursor.RowID()
	return lib.SQLITE_OK
}
