package filter

import (
	"fmt"
	"strings"
	"testing"
)

// An expression has the same value on its own as inside an object, a list or a conditional.
func TestSubexpressions(t *testing.T) {
	s := scope(t, withData(sample), "")
	long := "size([" + strings.Repeat("1,", 1500) + "1])" // exceeds MaxBytes if it is printed with spaces
	for text, want := range map[string]string{
		`data.items.map(i, {"count": i.n})`:                     `[{"count":3},{"count":1}]`,
		`data.items.map(i, i.n > 1, i.price)`:                   `[19.9]`,
		`data.items.filter(i, i.n > 1).map(i, [i.n].map(n, n))`: `[[3]]`,
		`data.items.exists(i, has(i.price) && i.n == 1)`:        `true`,
		`data.items.exists_one(i, i.n > 0)`:                     `false`,
		`!data.items.all(i, i.n > 1)`:                           `true`,
		`has(data.nothing)`:                                     `false`,
		`data.items.map(key, key.n)`:                            `[3,1]`,
		`(data.n > 1 ? [1] : [2]).map(n, n + 1)`:                `[2]`,
		`data.items.map(i, has(i.note) ? i.note : null)`:        `[null,null]`,
		`{key: data.items.map(i, i.n)}`:                         `{"o-7":[3,1]}`,
		`-(-data.n)`:                                            `3`,
		`!(!(data.n > 1))`:                                      `true`,
		`(-data.price).floor()`:                                 `-20`,
		`10 - (3 - data.n)`:                                     `10`,
		`1e21 * data.n`:                                         `3e+21`,
		long:                                                    `1501`,
	} {
		for outer, result := range map[string]string{
			`%s`: `%s`, `{"a": {"b": %s}}`: `{"a":{"b":%s}}`, `[%s]`: `[%s]`, `revision > 0 ? dyn(%s) : null`: `%s`,
		} {
			text, want := fmt.Sprintf(outer, text), fmt.Sprintf(result, want)
			got, err := compiled(t, text).Eval(s)
			if got := string(got.AppendJSON(nil)); err != nil || got != want {
				t.Errorf("%.80s: got %s (%v), want %s", text, got, err, want)
			}
		}
	}
}
