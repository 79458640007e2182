package sqlite

import (
	"math"
	"strconv"
	"strings"

	"github.com/cockroachdb/apd/v3"
)

// toRangeKey converts a decimal to the sort key of a RANGE frame, to which SQLite adds the offsets in binary. Its other
// arguments are the power of ten that has made the offsets integers, and the largest of those integers.
//
// The decimal is scaled like the offsets, and the digits of any remaining fraction are read as hexadecimal, so 7.25
// becomes 7 + 0x0.25. That preserves both the order of keys and the effect of adding an integer, and a double represents
// it exactly if it has enough bits. Otherwise the statement warns.
func toRangeKey(r Result, args arguments) {
	x := r.operand(args, 0)
	x.Exponent += int32(args.at(1).Int())
	maxOffset := args.at(2).Int()

	var whole, fraction apd.Decimal
	_, _ = wide.Floor(&whole, &x.Decimal)
	_, _ = unrounded.Sub(&fraction, &x.Decimal, &whole)
	_, digits, _ := strings.Cut(fraction.Text('f'), ".")
	digits = strings.TrimRight(digits, "0")

	limit := int64(math.MaxInt64)
	if digits != "" {
		const significandBits, digitBits = 53, 4
		limit = 1 << significandBits >> (digitBits * len(digits))
	}
	limit -= maxOffset
	n, err := whole.Int64()
	if err != nil || n >= limit || n <= -limit {
		r.c.reportMisread("a RANGE frame may be inexact, because its decimals or offsets have too many digits; " +
			"use fewer, as in order by round(x, 2), or join on b.x between a.x - 0.5 and a.x")
	}
	if err == nil && digits == "" {
		r.Int(n)
		return
	}
	base, _ := whole.Float64() // an overflow yields an infinity
	rest, _ := strconv.ParseFloat("0x0."+digits+"p0", 64)
	r.float(base + rest)
}

// checkRangeKey returns the sort key of a RANGE frame unchanged, and reports one for which SQLite ignores the offsets.
func checkRangeKey(r Result, args arguments) {
	v := args.at(0)
	if kind := v.Kind(); kind == Text || kind == Blob {
		r.c.reportMisread("RANGE ignores its offset for text; order by cast(x as decimal) for a number, " +
			"julianday(x) for days, or unixepoch(x) for whole seconds")
	}
	r.value(v)
}
