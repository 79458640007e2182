package view_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
)

const ordersView = `
kind: view
name: orders
topic: order
columns:
  customer: {type: text}
  paid: {type: decimal, initial: 0}
  carrier: {type: text}
rules:
  - {types: [Placed], create: true, set: {customer: data.customer}}
  - {types: [Paid], set: {paid: row.paid + data.amount}}
  - {types: [Corrected], set: {paid: data.amount}}
  - {types: [Shipped], where: row.carrier == null, set: {carrier: data.carrier}}
  - {types: [Refunded], where: data.amount >= row.paid, delete: true}
  - {types: [Cancelled], delete: true}
`

func TestRules(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.apply(ordersView)
		after := func(typ, data string, want ...string) {
			t.Helper()
			c.put("order", "1", typ, data)
			c.members[0].want("orders", `select revision, customer, paid, carrier,
				(select group_concat(key) from json_each(_error)) from orders`, want...)
		}
		after("Paid", `{"amount":5}`)
		after("Placed", `{"customer":"ann"}`, "2|ann|0|<nil>|<nil>")
		after("Paid", `{"amount":0.1}`, "3|ann|0.1|<nil>|<nil>")
		after("Paid", `{"amount":"12345678901234567890.2"}`, "4|ann|12345678901234567890.3|<nil>|<nil>")
		after("Corrected", `{"amount":"7.50"}`, "5|ann|7.50|<nil>|<nil>")
		after("Shipped", `{"carrier":"post"}`, "6|ann|7.50|post|<nil>")
		after("Shipped", `{"carrier":"rail"}`, "6|ann|7.50|post|<nil>")
		after("Viewed", `{}`, "6|ann|7.50|post|<nil>")
		after("Placed", `{}`, "9|<nil>|7.50|post|<nil>")

		after("Paid", `{}`, "10|<nil>|<nil>|post|paid")
		after("Paid", `{"amount":1}`, "11|<nil>|<nil>|post|paid")
		c.members[0].want("orders", "select _error like '%revision 10%' from orders", "1")
		after("Refunded", `{"amount":1}`, "12|<nil>|<nil>|post|paid,rules[4].where")
		after("Corrected", `{"amount":2}`, "13|<nil>|2|post|rules[4].where")
		after("Refunded", `{"amount":"2.00"}`)
		after("Paid", `{"amount":1}`)
		after("Placed", `{"customer":"bob"}`, "16|bob|0|<nil>|<nil>")
	})
}

// One commit is folded in memory, whereas each of the other stream's events reads its row from the file.
func TestRulesDoNotDependOnBatches(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.apply(`{kind: view, name: v, topic: t, columns: {
			i: {type: integer, initial: 9007199254740993}, r: {type: real, initial: 0}, d: {type: decimal, initial: 1.00},
			b: {type: boolean, initial: false}, at: {type: timestamp, initial: "2026-01-01T00:00:00.5+01:00"},
			j: {type: json, initial: []}, s: {type: text, initial: ""}},
			rules: [{create: true, set: {i: row.i + 1, r: -row.r, d: row.d / 4, b: "!row.b", at: row.at + duration("1s"),
				j: "row.j + [row.b]", s: "row.s + string(row.r) + row.key.substring(0, 1) + string(row.revision == null)"}}]}`)
		const sql = "select distinct i, r, d, b, at, j, s, _error from v"
		const want = "9007199254740996|0|0.015625|1|2025-12-31T23:00:03.500000000Z|[false,true,false]|0ktrue0kfalse0kfalse|<nil>"
		c.put("t", "k1", "E", "{}", "{}", "{}")
		for range 3 {
			c.members[0].want("v", "select 1", "1")
			c.put("t", "k2", "E", "{}")
		}
		c.members[0].want("v", sql, want)
	})
}

func TestRulesRecomputeLongStream(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.apply(ordersView)
		c.put("order", "1", "Placed", `{}`)
		erased := c.put("order", "1", "Paid", `{"amount":0.5}`)
		for range 50 { // a recomputation takes several transactions
			c.put("order", "1", "Paid", slices.Repeat([]string{`{"amount":1}`}, 60)...)
		}
		c.members[0].want("orders", "select paid from orders", "3000.5")
		c.must(c.eraseNow("order", "1", erased))
		c.members[0].want("orders", "select paid from orders", "3000")
	})
}

// notes applies resources and returns the notes about them.
func (c *cluster) notes(yaml string) string {
	c.t.Helper()
	effects, _, err := c.db.Apply(c.t.Context(), []client.Declarations{{Text: []byte(yaml)}})
	c.must(err)
	var notes []string
	for _, e := range effects {
		notes = append(notes, e.Notes...)
	}
	return strings.Join(notes, "\n")
}

func TestApplyWarnsAboutRules(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.put("order", "1", "Canceled", `{}`)
		const loss = "creating event"
		if notes := c.notes(ordersView); !strings.Contains(notes, "Canceled") || strings.Contains(notes, loss) {
			t.Errorf("a misspelled type has the notes %q", notes)
		}
		for i, keep := range []string{"{events: 100}", "newest"} {
			if notes := c.notes("{kind: topic, name: order, keep: " + keep + "}"); !strings.Contains(notes, loss) {
				t.Errorf("%s after the view has the notes %q", keep, notes)
			}
			if notes := c.notes(strings.Replace(ordersView, "orders", fmt.Sprint("v", i), 1)); !strings.Contains(notes, loss) {
				t.Errorf("%s before the view has the notes %q", keep, notes)
			}
		}
	})
}

func TestRowErrorDoesNotRepeatItsField(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		c.apply("{kind: view, name: v, topic: t, columns: {ratio: 1 / int(data.n)}}")
		c.put("t", "1", "Set", `{"n": 0}`)
		c.members[0].want("v", "select instr(_error ->> 'ratio', 'ratio') from v", "0")
	})
}
