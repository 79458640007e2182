package sqlite

import (
	"fmt"
	"math"
)

// TimeOrNumber names the collation for a lenient cast to a timestamp, which may have returned a number. It compares two
// numbers by value, and other text as the collation timestamp does. It is not transitive, so nothing is sorted by it.
const TimeOrNumber = InternalPrefix + "time or number"

// NumberOrText names a collation like TimeOrNumber that compares other text by its bytes.
const NumberOrText = InternalPrefix + "number or text"

// SetLenient selects what an internal function does if it cannot compute the right result. By default it fails. On a
// lenient connection it returns what plain SQLite would, and Misread reports the reason.
func (c *Conn) SetLenient(lenient bool) { c.lenient = lenient }

// Misread returns the first reason why an internal function may have made the latest statement's result wrong, or "".
func (c *Conn) Misread() string { return c.misread }

func (c *Conn) reportMisread(reason string) {
	if c.misread == "" {
		c.misread = reason
	}
}

// failOr fails the function, or calls fallback to set its result if the connection is lenient. The message is then a
// warning, and must not quote a value, because clients log each distinct warning.
func (r Result) failOr(fallback func(), format string, args ...any) {
	if !r.c.lenient {
		r.fail(format, args...)
		return
	}
	if r.c.misread == "" {
		r.c.misread = fmt.Sprintf(format, args...)
	}
	fallback()
}

// numeric sets the result to cast(v as numeric), which is how SQLite casts to a type that it does not know.
func (r Result) numeric(v Value) {
	if kind := v.Kind(); kind == Integer || kind == Real {
		r.value(v)
		return
	}
	switch f := v.Float(); {
	case f == float64(v.Int()):
		r.Int(v.Int())
	case f == math.Trunc(f) && math.Abs(f) < 1<<51: // written with an exponent
		r.Int(int64(f))
	default:
		r.float(f)
	}
}

// approximate sets the result to the computed decimal of the double that is nearest to n.
func (r Result) approximate(n *number) {
	f, _ := n.Float64() // an overflow yields an infinity
	var nearest number
	nearest.setFloat(f)
	r.Text(Computed(nearest.digits(), true))
}
