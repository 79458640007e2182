package sqlite

import (
	"bytes"
	"encoding/json"
	"errors"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

type function struct {
	name  string
	arity int32
	call  func(Result, arguments)
	// takesNull is false if the result is NULL whenever an argument is.
	takesNull bool
}

const hasTagIndex = 0

// functions lists the scalar functions of every connection.
var functions = [...]function{
	hasTagIndex: {"has_tag", 2, hasTag, false},
	{"now", 0, now, false},
	{"search_terms", 1, searchTerms, true},
}

var collations = []struct {
	name    string
	compare func(a, b string) (order int, valid bool)
}{{"timestamp", compareTimestamps}, {"decimal", compareDecimals}}

func (c *Conn) registerFunctions() (err error) {
	const flags = lib.SQLITE_UTF8 | lib.SQLITE_DETERMINISTIC | lib.SQLITE_INNOCUOUS
	register := func(name string, create func(name uintptr) int32) {
		p, free := c.cString(name)
		defer free()
		err = errors.Join(err, c.check(create(p)))
	}
	for i, f := range functions {
		register(f.name, func(name uintptr) int32 {
			return lib.Xsqlite3_create_function_v2(c.tls, c.db, name, f.arity, flags, uintptr(i), callback(onFunction), 0, 0, 0)
		})
	}
	for i, collation := range collations {
		register(collation.name, func(name uintptr) int32 {
			return lib.Xsqlite3_create_collation_v2(c.tls, c.db, name, lib.SQLITE_UTF8, uintptr(i), callback(onCompare), 0)
		})
	}
	register("decimal_sum", func(name uintptr) int32 {
		return lib.Xsqlite3_create_window_function(c.tls, c.db, name, 1, flags, 0,
			callback(onSumStep), callback(onSumFinal), callback(onSumValue), callback(onSumInverse), 0)
	})
	return err
}

type arguments struct {
	tls    *libc.TLS
	values []uintptr
}

func (a arguments) at(i int) Value { return Value{a.tls, a.values[i]} }

func onFunction(tls *libc.TLS, ctx uintptr, argc int32, argv uintptr) {
	args := arguments{tls, slice[uintptr](argv, argc)}
	f := &functions[lib.Xsqlite3_user_data(tls, ctx)]
	for i := range args.values {
		if args.at(i).Kind() == Null && !f.takesNull {
			return
		}
	}
	f.call(Result{connOf(tls), ctx}, args)
}

func onCompare(tls *libc.TLS, collation uintptr, lenA int32, a uintptr, lenB int32, b uintptr) int32 {
	order, valid := collations[collation].compare(borrow(slice[byte](a, lenA)), borrow(slice[byte](b, lenB)))
	if !valid {
		connOf(tls).mismatch = collations[collation].name
	}
	return int32(order)
}

// Mismatch returns "timestamp" or "decimal" if the latest statement compared a value of that type with text that is not
// one, and "" otherwise.
func (c *Conn) Mismatch() string { return c.mismatch }

// now returns the current time, which is the same throughout a statement.
func now(r Result, _ arguments) {
	if r.c.now == "" {
		r.c.now = Timestamp(time.Now())
	}
	r.Text(r.c.now)
}

// hasTag reports whether a JSON array contains a string. It decodes one item at a time, because Go's heap is not part of
// Limits.Memory.
func hasTag(r Result, args arguments) {
	list, tag := args.at(0).Bytes(), args.at(1).Text()
	items := json.NewDecoder(bytes.NewReader(list))
	if first, _ := items.Token(); !json.Valid(list) || first != nil && first != json.Delim('[') {
		r.fail("has_tag: the first argument must be a JSON array, such as the column tags of events")
		return
	}
	var item json.RawMessage
	var text string
	for items.More() && items.Decode(&item) == nil {
		if r.interrupt() {
			return
		}
		if item[0] == '"' && json.Unmarshal(item, &text) == nil && text == tag {
			r.Int(1)
			return
		}
	}
	r.Int(0)
}

// maxSearchBytes limits the input of search_terms, because each word costs a lookup in the index.
const maxSearchBytes = 1024

// searchTerms converts any text to an FTS5 expression that requires all its words, the last one as a prefix. NULL, and
// text without words, match nothing.
func searchTerms(r Result, args arguments) {
	text := args.at(0).Bytes()
	words := strings.FieldsFunc(strings.ToValidUTF8(string(text[:min(len(text), maxSearchBytes)]), ""), func(c rune) bool {
		return !unicode.In(c, unicode.Letter, unicode.Number, unicode.Mark, unicode.Co)
	})
	if len(words) == 0 {
		r.Text(`""`)
		return
	}
	r.Text(`"` + strings.Join(words, `" "`) + `"*`)
}

// decimalSum is the state of decimal_sum: the number total × 10^-scale.
type decimalSum struct {
	total big.Int
	scale int
	count int
}

func (s *decimalSum) add(d decimal, sign int) {
	shift := func(n *big.Int, digits int) {
		if digits > 0 {
			n.Mul(n, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(digits)), nil))
		}
	}
	var term big.Int
	term.SetString(d.whole+d.fraction, 10)
	_, low := d.powers()
	shift(&s.total, -low-s.scale)
	s.scale = max(s.scale, -low)
	shift(&term, s.scale+low)
	if d.negative != (sign < 0) {
		term.Neg(&term)
	}
	s.total.Add(&s.total, &term)
	s.count += sign
}

func onSumStep(tls *libc.TLS, ctx uintptr, _ int32, argv uintptr)    { addToSum(tls, ctx, argv, 1) }
func onSumInverse(tls *libc.TLS, ctx uintptr, _ int32, argv uintptr) { addToSum(tls, ctx, argv, -1) }

func addToSum(tls *libc.TLS, ctx, argv uintptr, sign int) {
	c, v := connOf(tls), Value{tls, *at[uintptr](argv)}
	var text string
	switch v.Kind() {
	case Null:
		return
	case Real:
		text = strconv.FormatFloat(v.Float(), 'g', -1, 64)
	default:
		text = borrow(v.Bytes())
	}
	d, ok := parseDecimal(text)
	if !ok {
		Result{c, ctx}.fail("decimal_sum: %.40q is not a number", text)
		return
	}
	key := lib.Xsqlite3_aggregate_context(tls, ctx, 1)
	if key == 0 {
		return // SQLite has recorded that it is out of memory
	}
	sum, ok := c.objects[key].(*decimalSum)
	if !ok {
		sum = &decimalSum{}
		c.objects[key] = sum
	}
	sum.add(d, sign)
}

func onSumValue(tls *libc.TLS, ctx uintptr) {
	c := connOf(tls)
	if sum, ok := c.objects[lib.Xsqlite3_aggregate_context(tls, ctx, 0)].(*decimalSum); ok && sum.count > 0 {
		d := decimal{negative: sum.total.Sign() < 0, whole: new(big.Int).Abs(&sum.total).String(), exponent: -sum.scale}
		Result{c, ctx}.Text(d.String())
	}
}

func onSumFinal(tls *libc.TLS, ctx uintptr) {
	onSumValue(tls, ctx)
	delete(connOf(tls).objects, lib.Xsqlite3_aggregate_context(tls, ctx, 0))
}
