package sqlite

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
)

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// randomDecimal returns text that is usually a decimal, often with about shortDigits digits.
func randomDecimal(random *rand.Rand) string {
	digits := make([]byte, oneOf(random, 1, 2, 4, 1+random.IntN(20), shortDigits-1, shortDigits, shortDigits+1))
	alphabet := oneOf(random, "0123456789", "0123456789", "9", "0", "01")
	for i := range digits {
		digits[i] = alphabet[random.IntN(len(alphabet))]
	}
	text := string(digits)
	if point := len(text) - oneOf(random, 0, 0, 2, random.IntN(len(text))); point > 0 && point < len(text) {
		text = text[:point] + "." + text[point:]
	}
	text = oneOf(random, "", "-") + text + oneOf(random, "", "", integerMark, realMark)
	if random.IntN(10) == 0 {
		i := random.IntN(len(text) + 1)
		inserted := oneOf(random, "", ".", "-", "+", " ", "e", "e2", "E-0", "x", "/", ":", "\x00")
		return text[:i] + inserted + oneOf(random, text[i:], "")
	}
	return text
}

func TestShortComparisonsEqualGeneralOnes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	const pairs = 100_000
	short := 0
	for range pairs {
		a := randomDecimal(random)
		b := oneOf(random, randomDecimal(random), randomDecimal(random), a+"0", a+".0", a+"1", "-"+a)
		got, gotValid := compareDecimals(a, b)
		want, wantValid := compareByDigits(a, b)
		if got != want || gotValid != wantValid {
			t.Fatalf("%q with %q: got %d and %t, want %d and %t", a, b, got, gotValid, want, wantValid)
		}
		if _, ok := compareShort(a, b); ok {
			short++
		}
	}
	if short < pairs/4 {
		t.Errorf("%d of %d pairs took the short path, want at least a quarter", short, pairs)
	}
}

// The column general has each term after a space, which only the general path accepts.
func TestShortSumsEqualGeneralOnes(t *testing.T) {
	c := openMemory(t, "create table t(term, general)")
	random := rand.New(rand.NewPCG(3, 4))
	outcome := func(sql string) string {
		var cells []any
		err := c.Query(sql, func(s *Stmt) error {
			cells = append(cells, s.Column(0).Any())
			return nil
		})
		return fmt.Sprintf("%q, failed: %t, not numeric: %t", cells, err != nil, c.NonNumeric())
	}
	for range 400 {
		column(t, c, "delete from t")
		var terms []any
		for range random.IntN(8) {
			integer := oneOf(random, random.Int64N(200)-100, random.Int64(), 1e18-1, -1e18, math.MinInt64, math.MaxInt64)
			other := oneOf[any](random, nil, 0.25, "7")
			term := oneOf[any](random, randomDecimal(random), randomDecimal(random), integer, other)
			repeats := oneOf(random, 1, 1, 1, 12) // enough to overflow an int64
			for range repeats {
				terms = append(terms, term)
				column(t, c, "insert into t values (?1, iif(typeof(?1) = 'real', ?1, ' ' || ?1))", term)
			}
		}
		for _, aggregate := range aggregates {
			for _, form := range []string{
				"from t", "from t group by rowid % 3", "over (rows 2 preceding) from t",
				"over (rows between 1 following and 3 following) from t",
			} {
				got := outcome("select " + Quote(aggregate) + "(term) " + form)
				want := outcome("select " + Quote(aggregate) + "(general) " + form)
				if got != want {
					t.Fatalf("%s %s with %#v:\n got %s\nwant %s", aggregate, form, terms, got, want)
				}
			}
		}
	}
	if len(c.objects) != 0 {
		t.Errorf("%d sums remain in memory, want none", len(c.objects))
	}
}

func TestSumsKeepTheirScaleAndMark(t *testing.T) {
	c := openMemory(t, "")
	for terms, want := range map[string]string{
		"1, '2'":                          "3e+0",
		"'1.50', '-1.5'":                  "0.00e-0",
		"'1.0e+0', 2":                     "3.0e+0",
		"'2e-0', 2":                       "4e-0",
		"'999999999999999999', 1, '0.10'": "1000000000000000000.10e-0",
		"'1e3', '-0.5'":                   "999.5e-0",
	} {
		rows := "(" + strings.ReplaceAll(terms, ", ", "), (") + ")"
		if got := column(t, c, `select "@sum"(column1) from (values `+rows+")"); got != want {
			t.Errorf("the sum of %s is %s, want %s", terms, got, want)
		}
	}
}
