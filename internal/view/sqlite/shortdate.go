package sqlite

import (
	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// dateFunctions lists the calls without modifiers that have a short path. The last argument is the time. A call with
// another number of arguments finds SQLite's own function.
var dateFunctions = [...]struct {
	name  string
	arity int
}{{"date", 1}, {"strftime", 2}}

// dateBuiltins has SQLite's own definition of each of dateFunctions.
var dateBuiltins [len(dateFunctions)]uintptr

// maxShortFormat limits the formats of the short path, because Go's heap is not part of Limits.Memory.
const maxShortFormat = 64

// replaceDateFunctions registers dateFunctions. Like SQLite's own, they are deterministic, so a call with constant
// arguments is evaluated once and can bound a search of an index.
func (c *Conn) replaceDateFunctions() error {
	for i, f := range dateFunctions {
		name := at[lib.TFuncDef](dateBuiltins[i]).FzName
		rc := lib.Xsqlite3_create_function_v2(c.tls, c.db, name, int32(f.arity), functionFlags,
			uintptr(i), callback(onDateFunction), 0, 0, 0)
		if err := c.check(rc); err != nil {
			return err
		}
	}
	return nil
}

func onDateFunction(tls *libc.TLS, ctx uintptr, argc int32, argv uintptr) {
	args := arguments{tls, slice[uintptr](argv, argc)}
	format := "%Y-%m-%d"
	if argc == 2 {
		format = textOrEmpty(args.at(0))
	}
	var buffer [2 * maxShortFormat]byte // %Y doubles in length
	if text, ok := formatStored(buffer[:0], format, textOrEmpty(args.at(int(argc)-1))); ok {
		Result{connOf(tls), ctx}.TextBytes(text)
		return
	}
	callBuiltin(tls, dateBuiltins[lib.Xsqlite3_user_data(tls, ctx)], ctx, argc, argv)
}

// textOrEmpty returns a text value without copying it, and "" for a value of another kind.
func textOrEmpty(v Value) string {
	if v.Kind() != Text {
		return ""
	}
	return borrow(v.Bytes())
}

// formatStored appends strftime(format, t) to b. It reports false unless the result consists of fields of t and plain
// characters of the format.
func formatStored(b []byte, format, t string) (_ []byte, ok bool) {
	if format == "" || len(format) > maxShortFormat || !hasPlainFields(t) {
		return nil, false
	}
	for i := 0; i < len(format); i++ {
		if format[i] == 0 { // SQLite's format ends here
			return nil, false
		}
		if format[i] != '%' {
			b = append(b, format[i])
			continue
		}
		i++
		if i == len(format) {
			return nil, false
		}
		field := storedField(t, format[i])
		if field == "" {
			return nil, false
		}
		b = append(b, field...)
	}
	return b, true
}

// storedField returns the part of a stored timestamp for a letter of strftime, or "" if there is none.
func storedField(t string, letter byte) string {
	switch letter {
	case 'Y':
		return t[0:4]
	case 'm':
		return t[5:7]
	case 'd':
		return t[8:10]
	case 'H':
		return t[11:13]
	case 'M':
		return t[14:16]
	case 'S':
		return t[17:19]
	}
	return ""
}

// monthDays has the days that each month has in every year.
var monthDays = [...]uint64{1: 31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}

// hasPlainFields reports whether t is a stored timestamp whose fields SQLite would not change. Any text can reach the
// functions: SQLite takes February 30 for a day in March, and returns NULL for the month 13. To avoid rules for leap
// years, February 29 also takes the general path.
func hasPlainFields(t string) bool {
	const layout = "0000-00-00T00:00:00.000000000Z"
	if len(t) != len(layout) {
		return false
	}
	for i := range len(layout) {
		isDigitForZero := layout[i] == '0' && t[i]-'0' <= 9
		if !isDigitForZero && t[i] != layout[i] {
			return false
		}
	}
	field := func(letter byte) uint64 { return appendDigits(0, storedField(t, letter)) }
	month, day := field('m'), field('d')
	return month <= 12 && day >= 1 && day <= monthDays[month] && field('H') < 24 && field('M') < 60 && field('S') < 60
}
