package sqlite

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// Stmt is a prepared statement.
type Stmt struct {
	c       *Conn
	p       uintptr
	running bool
}

// Prepare compiles sql, which must be exactly one statement.
func (c *Conn) Prepare(sql string) (*Stmt, error) {
	s, rest, err := c.prepare(sql)
	switch {
	case err != nil:
		return nil, err
	case s == nil:
		return nil, &Error{Code: lib.SQLITE_ERROR, Message: "the statement is empty", Offset: -1}
	}
	if next, _, err := c.prepare(rest); next != nil || err != nil {
		next.Close()
		s.Close()
		offset := len(sql) - len(strings.TrimLeft(rest, " \t\r\n"))
		return nil, &Error{Code: lib.SQLITE_ERROR, Message: "only one statement is allowed", Offset: offset}
	}
	return s, nil
}

// prepare compiles the first statement of sql. It returns nil if there is none.
func (c *Conn) prepare(sql string) (s *Stmt, rest string, err error) {
	if sql == "" {
		return nil, "", nil
	}
	if i := strings.IndexByte(sql, 0); i >= 0 {
		return nil, "", &Error{Code: lib.SQLITE_ERROR, Message: "the statement contains a NUL character", Offset: i}
	}
	text, free := c.cString(sql)
	defer free()
	out := c.tls.Alloc(16)
	defer c.tls.Free(16)
	c.cause = nil
	c.planWithParameters(false)
	if err := c.check(lib.Xsqlite3_prepare_v3(c.tls, c.db, text, -1, lib.SQLITE_PREPARE_PERSISTENT, out, out+8)); err != nil {
		return nil, "", err
	}
	if *at[uintptr](out) == 0 {
		return nil, "", nil
	}
	s = &Stmt{c: c, p: *at[uintptr](out)}
	c.objects[s.p] = s
	return s, sql[*at[uintptr](out + 8)-text:], nil
}

// Close releases the statement. It does nothing if s is nil or closed.
func (s *Stmt) Close() {
	if s != nil && s.p != 0 {
		delete(s.c.objects, s.p)
		lib.Xsqlite3_finalize(s.c.tls, s.p)
		s.p = 0
	}
}

// Bind sets the parameters, in order. A value is nil, a bool, int, int64, uint64, float64, string, []byte or time.Time.
func (s *Stmt) Bind(args ...any) error {
	for i, arg := range args {
		if err := s.bind(int32(i+1), arg); err != nil {
			return err
		}
	}
	return nil
}

func (s *Stmt) bind(i int32, arg any) error {
	c := s.c
	switch v := arg.(type) {
	case nil:
		return c.check(lib.Xsqlite3_bind_null(c.tls, s.p, i))
	case bool:
		return c.check(lib.Xsqlite3_bind_int(c.tls, s.p, i, libc.Bool32(v)))
	case int:
		return c.check(lib.Xsqlite3_bind_int64(c.tls, s.p, i, int64(v)))
	case int64:
		return c.check(lib.Xsqlite3_bind_int64(c.tls, s.p, i, v))
	case uint64:
		return c.check(lib.Xsqlite3_bind_int64(c.tls, s.p, i, int64(v)))
	case float64:
		return c.check(lib.Xsqlite3_bind_double(c.tls, s.p, i, v))
	case string:
		return s.bindBytes(i, v, lib.Xsqlite3_bind_text)
	case []byte:
		return s.bindBytes(i, borrow(v), lib.Xsqlite3_bind_blob)
	case time.Time:
		return s.bindBytes(i, Timestamp(v), lib.Xsqlite3_bind_text)
	}
	return fmt.Errorf("cannot bind a value of type %T", arg)
}

func (s *Stmt) bindBytes(i int32, v string, bind func(*libc.TLS, uintptr, int32, uintptr, int32, uintptr) int32) error {
	p, destructor := s.c.lend(v)
	if p == 0 {
		return ErrMemory
	}
	return s.c.check(bind(s.c.tls, s.p, i, p, int32(len(v)), destructor))
}

// Step advances to the next row and reports whether there is one. Call Reset before running the statement again.
func (s *Stmt) Step() (bool, error) {
	if !s.running {
		s.running, s.c.now, s.c.mismatch, s.c.cause = true, "", "", nil
		s.c.nonNumeric = false
		s.c.misread = ""
		s.c.failedChecks = 0
		s.c.members = memberChecks{}
		s.c.notations = 0
		s.c.planWithParameters(false) // the first step may compile the statement again
	}
	rc := lib.Xsqlite3_step(s.c.tls, s.p)
	if rc == lib.SQLITE_ROW || rc == lib.SQLITE_DONE {
		return rc == lib.SQLITE_ROW, nil
	}
	return false, s.c.check(rc)
}

// Reset ends the execution and sets all parameters to NULL.
func (s *Stmt) Reset() {
	s.running = false
	lib.Xsqlite3_reset(s.c.tls, s.p)
	lib.Xsqlite3_clear_bindings(s.c.tls, s.p)
}

// Exec runs the statement with args and discards its rows.
func (s *Stmt) Exec(args ...any) error { return s.Query(nil, args...) }

// Query runs the statement with args, calls row, unless it is nil, for each row, and resets the statement.
func (s *Stmt) Query(row func(*Stmt) error, args ...any) error {
	defer s.Reset()
	err := s.Bind(args...)
	for more := true; more && err == nil; {
		if more, err = s.Step(); more && row != nil {
			err = row(s)
		}
	}
	return err
}

// ReadOnly reports whether the statement leaves the database file unchanged.
func (s *Stmt) ReadOnly() bool { return lib.Xsqlite3_stmt_readonly(s.c.tls, s.p) != 0 }

// ReadsSchema reports whether the statement reads sqlite_schema.
func (s *Stmt) ReadsSchema() bool {
	const rootPage = 1
	return slices.ContainsFunc(s.program(), func(op lib.TOp) bool { return op.Fopcode == lib.OP_OpenRead && op.Fp2 == rootPage })
}

// program returns the statement's instructions.
func (s *Stmt) program() []lib.TOp {
	v := at[lib.TVdbe](s.p)
	return slice[lib.TOp](v.FaOp, v.FnOp)
}

// Bytes returns the memory that the statement uses.
func (s *Stmt) Bytes() int {
	return int(lib.Xsqlite3_stmt_status(s.c.tls, s.p, lib.SQLITE_STMTSTATUS_MEMUSED, 0))
}

// Parameters returns the name of each parameter with its prefix, such as ":id" or "?2". It is empty for "?".
func (s *Stmt) Parameters() []string {
	names := make([]string, lib.Xsqlite3_bind_parameter_count(s.c.tls, s.p))
	for i := range names {
		names[i] = libc.GoString(lib.Xsqlite3_bind_parameter_name(s.c.tls, s.p, int32(i+1)))
	}
	return names
}

// Column describes a column of a result. If its values come from a table unchanged, it has that column's type, and Table
// and Origin name that column.
type Column struct {
	Name, Type, Table, Origin string
	// Hidden makes * omit a column of a virtual table.
	Hidden bool
}

// Columns returns the columns of the result.
func (s *Stmt) Columns() []Column {
	columns := make([]Column, lib.Xsqlite3_column_count(s.c.tls, s.p))
	for i := range columns {
		columns[i].Name = libc.GoString(lib.Xsqlite3_column_name(s.c.tls, s.p, int32(i)))
		columns[i].Type = TypeOf(libc.GoString(lib.Xsqlite3_column_decltype(s.c.tls, s.p, int32(i))))
		columns[i].Table = libc.GoString(lib.Xsqlite3_column_table_name(s.c.tls, s.p, int32(i)))
		columns[i].Origin = libc.GoString(lib.Xsqlite3_column_origin_name(s.c.tls, s.p, int32(i)))
	}
	return columns
}

// Column returns a value of the current row, counting from 0. It is valid until the next Step or Reset.
func (s *Stmt) Column(i int) Value {
	return Value{s.c.tls, lib.Xsqlite3_column_value(s.c.tls, s.p, int32(i))}
}

// Kind is the storage class of a value.
type Kind int

// The storage classes.
const (
	Integer Kind = lib.SQLITE_INTEGER
	Real    Kind = lib.SQLITE_FLOAT
	Text    Kind = lib.SQLITE_TEXT
	Blob    Kind = lib.SQLITE_BLOB
	Null    Kind = lib.SQLITE_NULL
)

// Value is a value in SQLite's memory. Its methods convert it as CAST does.
type Value struct {
	tls *libc.TLS
	p   uintptr
}

// Kind returns the storage class. Call it before a method that converts the value.
func (v Value) Kind() Kind { return Kind(lib.Xsqlite3_value_type(v.tls, v.p)) }

// Int returns the value as an integer.
func (v Value) Int() int64 { return lib.Xsqlite3_value_int64(v.tls, v.p) }

// Float returns the value as a floating-point number.
func (v Value) Float() float64 { return lib.Xsqlite3_value_double(v.tls, v.p) }

// Bytes returns the value's bytes without copying them. They are valid as long as v is.
func (v Value) Bytes() []byte {
	p := lib.Xsqlite3_value_blob(v.tls, v.p)
	return slice[byte](p, lib.Xsqlite3_value_bytes(v.tls, v.p))
}

// Text returns a copy of the value as a string.
func (v Value) Text() string { return string(v.Bytes()) }

// Any returns a copy of the value as nil, an int64, a float64, a string or a []byte.
func (v Value) Any() any {
	switch v.Kind() {
	case Integer:
		return v.Int()
	case Real:
		return v.Float()
	case Text:
		return v.Text()
	case Blob:
		return append([]byte{}, v.Bytes()...)
	}
	return nil
}

// Result receives the value of a function or of a virtual table's column. It is NULL unless a method is called.
type Result struct {
	c *Conn
	p uintptr
}

// Int sets the result to an integer.
func (r Result) Int(v int64) { lib.Xsqlite3_result_int64(r.c.tls, r.p, v) }

// Text sets the result to a string.
func (r Result) Text(v string) { r.set(v, lib.Xsqlite3_result_text) }

// TextBytes sets the result to the string in v.
func (r Result) TextBytes(v []byte) { r.Text(borrow(v)) }

// Blob sets the result to a BLOB.
func (r Result) Blob(v []byte) { r.set(borrow(v), lib.Xsqlite3_result_blob) }

func (r Result) set(v string, set func(*libc.TLS, uintptr, uintptr, int32, uintptr)) {
	if p, destructor := r.c.lend(v); p != 0 {
		set(r.c.tls, r.p, p, int32(len(v)), destructor)
	} else {
		lib.Xsqlite3_result_error_nomem(r.c.tls, r.p)
	}
}

// interrupt fails the function, and reports true, if the statement must stop. SQLite itself checks only between rows.
func (r Result) interrupt() bool {
	stop := r.c.checkProgress()
	if stop {
		lib.Xsqlite3_result_error_code(r.c.tls, r.p, lib.SQLITE_INTERRUPT)
	}
	return stop
}

func (r Result) fail(format string, args ...any) {
	message, free := r.c.cString(fmt.Sprintf(format, args...))
	defer free()
	lib.Xsqlite3_result_error(r.c.tls, r.p, message, -1)
}
