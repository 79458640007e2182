package sqlite

import (
	"unsafe"

	"github.com/cockroachdb/apd/v3"
	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// The aggregates, which are also window functions.
const (
	decimalSumAggregate = iota
	sumAggregate
	totalAggregate
	avgAggregate
)

var aggregates = [...]string{
	decimalSumAggregate: "decimal_sum",
	sumAggregate:        InternalPrefix + "sum",
	totalAggregate:      InternalPrefix + "total",
	avgAggregate:        InternalPrefix + "avg",
}

// decimalSum is the state of an aggregate. It is in SQLite's memory, so it must not contain a pointer.
//
// The sum has two parts. The terms that do not fit in short are added to an *apd.Decimal, which Conn.objects has under
// the address of the state. Each part keeps the largest scale of its terms, so it does not matter which one takes a term.
type decimalSum struct {
	short  shortDecimal
	count  int64
	isReal bool
}

func onSumStep(tls *libc.TLS, ctx uintptr, _ int32, argv uintptr)    { addToSum(tls, ctx, argv, 1) }
func onSumInverse(tls *libc.TLS, ctx uintptr, _ int32, argv uintptr) { addToSum(tls, ctx, argv, -1) }

func addToSum(tls *libc.TLS, ctx, argv uintptr, sign int64) {
	v := Value{tls, *at[uintptr](argv)}
	if v.Kind() == Null {
		return
	}
	state := lib.Xsqlite3_aggregate_context(tls, ctx, int32(unsafe.Sizeof(decimalSum{})))
	if state == 0 {
		return // SQLite has recorded that it is out of memory
	}
	sum := at[decimalSum](state)
	sum.count += sign
	if term, isReal, ok := shortOf(v); ok {
		term.units *= sign
		if total, fits := sum.short.plus(term); fits {
			sum.short = total
			sum.isReal = sum.isReal || isReal
			return
		}
	}

	c := connOf(tls)
	term := &c.operands[0]
	if !term.set(v) {
		if lib.Xsqlite3_user_data(tls, ctx) == decimalSumAggregate {
			Result{c, ctx}.fail("decimal_sum: %.40q is not a number", v.Bytes())
			return
		}
		c.nonNumeric = true
		term.isReal = true
	}
	rest, ok := c.objects[state].(*apd.Decimal)
	if !ok {
		rest = &apd.Decimal{}
		c.objects[state] = rest
	}
	term.Negative = term.Negative != (sign < 0)
	_, _ = unrounded.Add(rest, rest, &term.Decimal)
	sum.isReal = sum.isReal || term.isReal
}

func onSumValue(tls *libc.TLS, ctx uintptr) {
	r := Result{connOf(tls), ctx}
	var sum decimalSum
	state := lib.Xsqlite3_aggregate_context(tls, ctx, 0)
	if state != 0 {
		sum = *at[decimalSum](state)
	}
	total := r.newNumber(sum.isReal)
	total.SetFinite(sum.short.units, int32(-sum.short.scale))
	if rest, ok := r.c.objects[state].(*apd.Decimal); ok {
		_, _ = unrounded.Add(&total.Decimal, &total.Decimal, rest)
	}
	switch aggregate := lib.Xsqlite3_user_data(tls, ctx); {
	case aggregate == totalAggregate:
		total.isReal = true
		r.computed(total)
	case sum.count == 0:
	case aggregate == decimalSumAggregate:
		r.Text(total.digits())
	case aggregate == sumAggregate:
		r.computed(total)
	default:
		mean := number{isReal: true}
		_, _ = divide(&mean.Decimal, &total.Decimal, apd.New(sum.count, 0))
		r.computed(&mean)
	}
}

func onSumFinal(tls *libc.TLS, ctx uintptr) {
	onSumValue(tls, ctx)
	delete(connOf(tls).objects, lib.Xsqlite3_aggregate_context(tls, ctx, 0))
}
