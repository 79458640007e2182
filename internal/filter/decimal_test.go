package filter

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func compiled(t *testing.T, text string) *Value {
	t.Helper()
	x, err := values.Value(text, "f")
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return x
}

// randomDecimal returns a nonzero number with up to the given number of digits, and at least one fractional digit.
func randomDecimal(r *rand.Rand, digits int) (string, *big.Rat) {
	text := fmt.Sprint(1 + r.IntN(9))
	for range r.IntN(digits) {
		text += fmt.Sprint(r.IntN(10))
	}
	text = fmt.Sprintf("%s%s.%de%d", []string{"", "-"}[r.IntN(2)], text, r.IntN(10), -r.IntN(digits))
	exact, _ := new(big.Rat).SetString(text)
	return text, exact
}

func TestArithmeticIsExact(t *testing.T) {
	z := func() *big.Rat { return new(big.Rat) }
	rounded := func(r *big.Rat, places int) *big.Rat {
		r.SetString(r.FloatString(places)) // halves are rounded away from zero
		return r
	}
	for text, want := range map[string]func(a, b, c *big.Rat) *big.Rat{
		`data.a + data.b - data.c`:          func(a, b, c *big.Rat) *big.Rat { return z().Sub(z().Add(a, b), c) },
		`-data.a * data.b + data.c * 3`:     func(a, b, c *big.Rat) *big.Rat { return z().Sub(z().Mul(c, big.NewRat(3, 1)), z().Mul(a, b)) },
		`double(data.a) / data.b * data.b`:  func(a, _, _ *big.Rat) *big.Rat { return a },
		`round(double(data.a) / data.b, 4)`: func(a, b, _ *big.Rat) *big.Rat { return rounded(z().Quo(a, b), 4) },
		`round(data.a, 2)`:                  func(a, _, _ *big.Rat) *big.Rat { return rounded(z().Set(a), 2) },
		`floor(data.a)`:                     func(a, _, _ *big.Rat) *big.Rat { return z().SetInt(new(big.Int).Div(a.Num(), a.Denom())) },
		`sum([data.a, data.b, data.c])`:     func(a, b, c *big.Rat) *big.Rat { return z().Add(z().Add(a, b), c) },
	} {
		x, r := compiled(t, text), rand.New(rand.NewPCG(1, 2))
		for i := range 600 {
			digits := []int{4, 9, 16, 30}[i%4]
			textA, a := randomDecimal(r, digits)
			textB, b := randomDecimal(r, digits)
			textC, c := randomDecimal(r, digits)
			data := fmt.Sprintf(`{"a": %s, "b": %s, "c": %s}`, textA, textB, textC)
			got, err := x.Eval(scope(t, withData(data), ""))
			if exact, ok := z().SetString(got.Text); err != nil || !ok || exact.Cmp(want(a, b, c)) != 0 {
				t.Fatalf("%s of %s: got %s (%v), want %s", text, data, got.Text, err, want(a, b, c).FloatString(60))
			}
		}
	}
}

const sample = `{"n": 3, "price": 19.90, "long": 0.10000000000000001, "wei": 1.000000000000000001, "id": 9007199254740993,
	"items": [{"n": 3, "price": 19.90}, {"n": 1, "price": 0.1}], "longs": [0.10000000000000001], "none": [], "name": " Zoë Ångström "}`

func TestNumbersAndFunctions(t *testing.T) {
	s := scope(t, withData(sample), "")
	for text, want := range map[string]string{
		`data.n * data.price`: `59.7`, `3 * data.price`: `59.7`, `0.1 + 0.2`: `0.3`, `0 * -1.5`: `0`, `data.price / 2`: `9.95`, `7 / 2`: `3`, `1.0 / 3.0 * 3.0`: `1`,
		`data.id * 0.5`: `4503599627370496.5`, `data.wei * 2u`: `2.000000000000000002`, `int(data.price * 100.0)`: `1990`, `int(2 - data.wei)`: `0`,
		`double("1234567890123456789.01") + 1.0`: `1234567890123456790.01`, `double(data.id)`: `9007199254740993`, `double("1e-999999999")`: `0`,
		`string(-data.wei)`: `"-1.000000000000000001"`, `string(1.0 / 3.0)`: `"0.3333333333333333"`, `1e300 + 1e-300`: `1e+300`, `1.0 / 0.0 > 1e308`: `true`,
		`data.items.map(i, i.n * i.price)`: `[59.7,0.1]`, `{"total": data.items.map(i, i.n * i.price).sum()}`: `{"total":59.8}`, `sum(data.none)`: `0`,
		`round(1.005, 2)`: `1.01`, `round(-2.5)`: `-3`, `round(1250, -2)`: `1300`, `ceil(1.001, 2)`: `1.01`, `ceil(-1.5)`: `-1`, `abs(-data.price)`: `19.9`,
		`round(sum([1, 1, 2]) / size(data.items + [1]), 20)`: `1.33333333333333333333`, `round(data.nothing, 2)`: `null`,
		`int(517716942824607.0 * 1000)`: `517716942824607000`, `uint(9.9999999999999e18)`: `9999999999999900000`, `int(data.price * -1e16 - 100)`: `-199000000000000100`,
		`int("12") + int(2u) + int(-1.9) + int(timestamp("1970-01-01T00:01:00Z"))`: `73`,
		// Comparisons use the nearest double.
		`data.n * data.price == 59.7`: `true`, `0.1 == data.long && data.long == 0.1 && 0.1 >= data.long && 0 < data.long`: `true`,
		`data.long in [0.1] && 0.1 in data.longs && [0.1] == data.longs && {"a": 0.1} == {"a": data.long}`: `true`,
		`[0.1, 1] == data.longs || {"a": 1} == {"b": 1} || data.none == {} || 0.2 in data.longs`:           `false`, `type(data.long) == double`: `true`,

		`data.name.trim().upper()`: `"ZOË ÅNGSTRÖM"`, `lower(data.name)`: `" zoë ångström "`, `data.name.upperAscii()`: `" ZOë ÅNGSTRöM "`, `"ÅB".lowerAscii()`: `"Åb"`,
		`"aɤ".upper()`: `"Aɤ"`, `"A\uA7CB".lower() == "a\uA7CB"`: `true`, // a pair of letters since Unicode 16
		`data.name.substring(3, 6)`: `"ë Å"`, `key.substring(2)`: `"7"`, `key.substring(0, 99)`: `"o-7"`, `key.substring(99)`: `""`,
		`data.name.indexOf("Å")`: `5`, `key.indexOf("x")`: `-1`, `key.replace("-", "::")`: `"o::7"`, `key.split("-")`: `["o","7"]`, `key.split("-")[1]`: `"7"`,
		`tags.join(", ")`: `"eu, vip"`, `tags.join()`: `"euvip"`, `data.none.join(",")`: `""`,
		`string(base64Decode("aGVsbG8="))`: `"hello"`, `base64Decode(null)`: `null`, `parseJSON('["a","b"]')[1]`: `"b"`, `parseJSON("null")`: `null`,
	} {
		got, err := compiled(t, text).Eval(s)
		if got := string(got.AppendJSON(nil)); err != nil || got != want {
			t.Errorf("%s: got %s (%v), want %s", text, got, err, want)
		}
	}
}

func TestFunctionsRejectBadArguments(t *testing.T) {
	s := scope(t, withData(sample), "")
	for _, text := range []string{
		`round(data.name)`, `round(1.0 / 0.0)`, `round(1.5, 1000000000)`, `round(1.5, data.name)`, `abs(null)`, `sum(data.items)`, `sum(data.n.map(x, 1e300))`, `sum([1, null])`,
		`sum(data.items.map(i, i.n * i.absent))`, `round(data.items.filter(i, i.absent > 0).map(i, i.n).sum(), 2)`,
		`data.n.trim()`, `key.substring(-1)`, `key.substring(2, 1)`, `key.replace("-", data.n)`, `["a", 1].join()`, `data.name.join()`,
		`base64Decode("*")`, `base64Decode(data.n)`, `parseJSON("[")`,
		`data.price / 0`, `1e308 * 10`, `data.id * data.id`, `int(data.wei * 1e30)`, `int(data.price * 5e17)`, `uint(-data.price)`, `int(data.none)`, `double(data.none)`, `double(data.name)`, `data.none * 2`, `data.none < 2`,
	} {
		if got, err := compiled(t, text).Eval(s); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
}

func TestFunctionsAreBounded(t *testing.T) {
	e := withData(`{"n": [` + strings.Repeat("1,", 2000) + `1], "s": "` + strings.Repeat("x", 200_000) + `", "short": "` + strings.Repeat("x", 1000) + `"}`)
	for _, text := range []string{
		`data.s.replace("", data.s)`, `data.short.replace("x", data.s)`, `data.s.split("")`, `data.short.split("").join(data.s)`,
		`data.short.split("").map(x, data.s).join()`, `data.n.map(x, data.s.upper())`, `sum(data.n.map(x, 1e300))`,
	} {
		if _, err := compiled(t, text).Eval(scope(t, e, "")); errs.CodeOf(err) != errs.TooLarge {
			t.Errorf("%s: got %v, want too_large", text, err)
		}
	}
}
