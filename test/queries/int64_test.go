package queries

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testcluster"
)

const int64View = `{kind: view, name: accounts, topic: bank, with_state: true, indexes: [[indexed]],
  search: [plain], columns: {blank: 'key == "a" ? dyn("") : state.balance',
  plain: state.balance, indexed: state.balance, digits: '"" + state.balance', number: int(state.balance),
  mixed: 'key == "a" ? dyn("9") : state.balance', late: 'key == "d" ? state.balance : dyn(1)'}}`

// Release 0.4 stored these integers as text, and release 0.5 as numbers.
func TestInt64ColumnComparesWithText(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.payInProtobuf("a", "Paid", 0)
		f.payInProtobuf("b", "Paid", 9)
		f.payInProtobuf("c", "Paid", 1007199254740993001)
		f.apply(descriptors("bank", bankMessages))
		f.apply(int64View)
		want := func(keys, condition string, params ...any) {
			t.Helper()
			for _, column := range []string{"plain", "indexed"} {
				where := strings.ReplaceAll(condition, "X", column)
				f.want(keys, "select key from accounts where "+where+" order by key", params...)
			}
		}
		for keys, conditions := range map[string][]string{
			"a": {
				"X = '0'", "+X = '0'", "X = 0", "'0' is X", "'0' in (X, 'x')", "X < '9'", "coalesce(X, '1') = '0'",
				"case X when '0' then true end", "nullif(X, '0') is null", "(X, key) = ('0', 'a')", "X in (select '0')",
				"key in (select key from accounts group by key having max(X) = '0')",
			},
			"a;b":   {"X in ('0', 9)", "X between '-1' and '10'", "mixed = '9'"},
			"b;c":   {"X != '0'", "X not in ('0')", "'0' < X"},
			"c":     {"X = '1007199254740993001'", "X > '1007199254740993000'"},
			"a;b;c": {"X = digits", "X in (select digits from accounts)", "'9' in (select X from accounts)"},
			"":      {"X = '09'", "X = ''", "number = '0'"},
		} {
			for _, condition := range conditions {
				want(keys, condition)
			}
		}
		want("a;b", "X in ('0', 9.0)")
		want("b;c", "blank > '5'")
		want("a;b", "mixed < '10'")
		want("b;c", "coalesce(nullif(X, 0), '-') > '5'")
		want("b", "key in (select key from accounts_search s where s.plain = '9')")
		want("b", "nullif(X, ?) = ?", "0", "9")
		want("b", "X = ? and key = ?", "9", "b")
		want("a;b", "X in (select value from json_each(?))", `["0", 9]`)

		for _, condition := range []string{"indexed = '9'", "indexed between '1' and '9'"} {
			plan := fmt.Sprint(f.query("explain query plan select key from accounts where " + condition).Rows)
			if !strings.Contains(plan, "SEARCH") {
				t.Errorf("%s: got the plan %s, want a search of the index", condition, plan)
			}
		}

		want("", "late = '5'") // this caches the statement before the column has such an integer
		f.payInProtobuf("d", "Paid", 5)
		want("d", "late = '5'")
	})
}
