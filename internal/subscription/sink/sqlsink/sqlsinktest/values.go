package sqlsinktest

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// ColumnType is a type for CheckValues.
type ColumnType struct {
	// SQL is the type. Read is an expression that returns the text of the column v, and defaults to v.
	SQL, Read string
	Values    Values
	// Accepts is a JSON value that must not be rejected.
	Accepts string
}

// Values returns a random JSON value, and a function that reports whether a column's text is that value.
type Values func(r *rand.Rand) (value string, same func(stored string) bool)

// valuesPerType is the number of random values that CheckValues draws for each column. Each takes a transaction, and a
// rejected one also a catalog query.
var valuesPerType = flag.Int("values", 12, "the number of random values to write to each column type")

// maxRejected limits the values that CheckValues draws while a column has accepted none.
const maxRejected = 100

// CheckValues writes random values to a column of each type. Each must be stored exactly, or be rejected as a fault of
// its event. The values are the same in every run.
func (d *Database) CheckValues(types []ColumnType) {
	for i, typ := range types {
		table := fmt.Sprint("t", i)
		d.Exec("create table " + table + " (id int primary key, v " + typ.SQL + ")")
		w := d.Worker(`{"table": "`+table+`", "upsert": {"id": {"value": "key", "type": "int"}}, "columns": "data"}`, table)
		write := func(value string) error { return w.Try(Event{"", "1", `{"v": ` + value + `}`}) }
		if err := write(typ.Accepts); err != nil {
			d.T.Errorf("%s: %s was rejected: %v", typ.SQL, typ.Accepts, err)
		}
		r, accepted := rand.New(rand.NewPCG(1, uint64(i))), 0
		for n := 0; n < *valuesPerType || accepted == 0 && n < maxRejected; n++ {
			value, same := typ.Values(r)
			var f *subscription.Failure
			if err := write(value); err == nil {
				accepted++
				if got := Rows(d.T, d.DB, "select "+cmp.Or(typ.Read, "v")+" from "+table); !same(got) {
					d.T.Errorf("%s: %s was stored as %q", typ.SQL, value, got)
				}
			} else if !errors.As(err, &f) || f.Fault != subscription.FaultEvent {
				d.T.Errorf("%s: %s: got %#v, want a fault of the event", typ.SQL, value, err)
			}
		}
		if accepted == 0 {
			d.T.Errorf("%s: all random values were rejected", typ.SQL)
		}
	}
}

func pick(r *rand.Rand, from ...string) string { return from[r.IntN(len(from))] }

func digits(r *rand.Rand, n int) (s string) {
	for range n {
		s += strconv.Itoa(r.IntN(10))
	}
	return s
}

func quoted(s string) string {
	text, _ := json.Marshal(s) // encoding a string cannot fail
	return string(text)
}

func equals(want string) func(string) bool { return func(stored string) bool { return stored == want } }

// Numbers returns numbers of all sizes, as JSON numbers and as strings, and strings that only resemble numbers.
func Numbers(r *rand.Rand) (string, func(string) bool) {
	if r.IntN(5) == 0 {
		s := pick(r, "01234", "00", "+49", " 7", "7 ", "12E3", "0x1F", "1_000", "1,5", "7 kg", "", "007.5")
		return quoted(s), equals(s)
	}
	s := pick(r, "", "", "-") + strconv.Itoa(1+r.IntN(9)) + digits(r, []int{0, 0, 1, 3, 7, 18, 25}[r.IntN(7)]) +
		pick(r, "", "", "", ".0", "."+digits(r, 2), "."+digits(r, 3), "."+digits(r, 24), "e+2", ".5e-3", "e-40")
	if r.IntN(6) == 0 {
		s = pick(r, "0", "2026", "16777217", "9007199254740993", "9223372036854775809", "-9223372036854775809", "1e400", "1e-400")
	}
	want, _ := new(big.Rat).SetString(s)
	same := func(stored string) bool {
		got, ok := new(big.Rat).SetString(strings.Trim(stored, `"`))
		return ok && got.Cmp(want) == 0
	}
	if r.IntN(4) == 0 && !strings.Contains(s, "e") {
		return quoted(s), same
	}
	return s, same
}

// Floats is like Numbers for a column that may hold floating-point numbers of the given size. The stored number must
// round to the digits that were written.
func Floats(bits int) Values {
	return func(r *rand.Rand) (string, func(string) bool) {
		value, same := Numbers(r)
		mantissa, _, _ := strings.Cut(value, "e")
		precision := len(strings.Trim(strings.NewReplacer(`"`, "", "-", "", ".", "").Replace(mantissa), "0")) - 1
		return value, func(stored string) bool {
			f, err := strconv.ParseFloat(stored, bits)
			return same(stored) || err == nil && same(strconv.FormatFloat(f, 'e', precision, bits))
		}
	}
}

func randomText(r *rand.Rand) (s string) {
	for range r.IntN(4) {
		s += pick(r, "a", "A", "0", "1", "ü", "中", "😀", " ", `\`, `\101`, "'", `"`, ",", "\n", "\x00", "{")
	}
	return s + pick(r, "", "", "", "", " ", "      ", "abcdef", strings.Repeat("x", 70), strings.Repeat(" ", 300))
}

// Strings returns strings of several lengths, with special characters and trailing spaces.
func Strings(r *rand.Rand) (string, func(string) bool) {
	s := randomText(r)
	return quoted(s), equals(s)
}

// PaddedStrings is like Strings for char(n), in which trailing spaces are insignificant.
func PaddedStrings(r *rand.Rand) (string, func(string) bool) {
	s := randomText(r)
	return quoted(s), func(stored string) bool { return strings.TrimRight(stored, " ") == strings.TrimRight(s, " ") }
}

// Labels returns the labels ok, sad and 3, and other strings that a database may take for them.
func Labels(r *rand.Rand) (string, func(string) bool) {
	s := pick(r, "ok", "sad", "3", "OK", "ok ", "1", "2", "säd")
	return quoted(s), equals(s)
}

// Bytes returns strings, and binary values in hexadecimal notation. The column must be read in hexadecimal.
func Bytes(r *rand.Rand) (string, func(string) bool) {
	s := randomText(r)
	want := hex.EncodeToString([]byte(s))
	if r.IntN(2) == 0 {
		want = digits(r, 2*r.IntN(5))
		s = `\x` + want
	}
	return quoted(s), func(stored string) bool { return strings.EqualFold(stored, want) }
}

// randomTime returns a time in a random zone, and its text in a random layout.
func randomTime(r *rand.Rand, layouts ...string) (time.Time, string) {
	zone := time.FixedZone("", []int{0, 0, 2, -5, 12}[r.IntN(5)]*3600)
	t, layout := time.Unix(1e9+r.Int64N(1e9), r.Int64N(1e9)).In(zone), pick(r, layouts...)
	text := t.Format(layout)
	t, _ = time.Parse(layout, text) // without the parts that the layout omits
	return t, text
}

var timestampLayouts = []string{
	time.RFC3339Nano, time.RFC3339, "2006-01-02T15:04:05.000-0700", "2006-01-02T15:04Z07:00", "2006-01-02 15:04:05.999999-07:00",
	"2006-01-02 15:04:05-07", "2006-01-02 15:04:05 -0700", "2006-01-02T15:04:05.999", time.DateOnly, time.RFC1123Z,
	"20060102T150405Z0700", "02/01/2006 15:04",
}

// Timestamps returns times in many formats. The column must be read in UTC, in the form 2006-01-02 15:04:05.999.
func Timestamps(precision time.Duration) Values {
	return func(r *rand.Rand) (string, func(string) bool) {
		t, text := randomTime(r, timestampLayouts...)
		return quoted(text), func(stored string) bool {
			got, err := time.Parse(time.DateTime, stored)
			return err == nil && got.Equal(t.Truncate(precision))
		}
	}
}

// Dates returns times in many formats, whose date must be the same in their own zone and in UTC.
func Dates(r *rand.Rand) (string, func(string) bool) {
	t, text := randomTime(r, timestampLayouts...)
	return quoted(text), func(stored string) bool {
		return stored == t.Format(time.DateOnly) && stored == t.UTC().Format(time.DateOnly)
	}
}

// Clocks returns times of day with and without offsets. The column must be read in UTC.
func Clocks(precision time.Duration) Values {
	return func(r *rand.Rand) (string, func(string) bool) {
		t, text := randomTime(r, "15:04", time.TimeOnly, "15:04:05.999999999", "15:04:05.999Z07:00", "15:04:05-07", "1504")
		const layout = "15:04:05.999999"
		return quoted(text), func(stored string) bool {
			got, err := time.Parse(time.TimeOnly, stored)
			return err == nil && got.Format(layout) == t.UTC().Truncate(precision).Format(layout)
		}
	}
}

// InList wraps each value in a list. The column must be read as its first element.
func InList(values Values) Values {
	return func(r *rand.Rand) (string, func(string) bool) {
		value, same := values(r)
		return "[" + value + "]", same
	}
}
