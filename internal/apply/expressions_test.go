package apply

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// TestApplyAndWorkersAcceptSameFilters checks that an apply accepts exactly the filters that a worker can run, and that other
// conditions, such as delete, evaluate identically.
func TestApplyAndWorkersAcceptSameFilters(t *testing.T) {
	encoded, v := paidEvent(t)
	var scope filter.Scope
	scope.Set(&v, nil)
	worker, values := filter.New(), filter.NewValues(false)
	for _, text := range []string{
		`type == "OrderPaid"`, `type != "OrderPaid"`, `type in ["OrderPaid", "X"]`, `topic == "orders" && key.startsWith("o-")`,
		`data.total > 100`, `data.total > 100.0`, `data.total == 120.5`, `data.total * 2.0 == 241.0`, `data.total == "120.5"`,
		`data.account == 9007199254740993`, `data.account == 9007199254740992`, `data.account > 9007199254740992`,
		`data.missing == 1`, `data.missing != 1`, `!(data.missing == 1)`, `data.missing == null`, `has(data.missing)`,
		`!has(data.missing)`, `data.missing == 1 || data.paid`, `data.missing == 1 && data.paid`, `data.note == null`,
		`data.paid`, `!data.paid`, `data.paid == true`, `data.paid ? data.total > 1 : false`, `data.total`, `data.note`, `data`,
		`data.items.exists(i, i.sku == "b")`, `data.items.all(i, i.n > 1)`, `data.items[0].n == 2`, `data.items[7].n == 2`,
		`data.items.map(i, i.n) == [2, 1]`, `data.items == [{"sku": "a", "n": 2}, {"sku": "b", "n": 1}]`,
		`size(data.items) == 2`, `"eu" in tags`, `tags == ["eu"]`, `metadata.actor == "ada"`, `metadata.nobody == "ada"`,
		`metadata == {"actor": "ada"}`, `time == null`, `time < recorded`, `recorded > timestamp("2026-01-01T00:00:00Z")`,
		`recorded.getFullYear() == 2026`, `revision == 7`, `offset >= 42 && revision < 8`, `schema_version == 0`,
		`string(revision) == "7"`, `1 / (revision - 7) == 1`, `key.matches("^o-[0-9]+$")`, `true`, `false`, `data == data`,
		`state == null`, `state.balance > 5`, `item.sku == "a"`, `typ == "X"`, `type = "X"`, `type == 'X`, `total > 5`, `1`, `key`,
		`"a"`, `[1]`, `type == "X" and key == "y"`, `now() > time`, `key.matches("(")`, ` `, `data.total >`, `type === "X"`,
		strings.Repeat("true && ", 1000) + "true",
	} {
		for _, withState := range []bool{false, true} {
			s := &resource.Subscription{Topic: "orders", Where: resource.Expression(text), WithState: withState}
			refused := New(Options{}).checkers.checkExpressions(t.Context(), []*resource.Declaration{{Kind: "subscription", Name: "s", Body: s}})
			x, err := worker.Compile(text)
			if (refused == nil) != (err == nil) {
				t.Errorf("%.60s: apply returned %v, but the worker returned %v", text, refused, err)
			}
			if err != nil || withState {
				continue
			}
			runs, _ := x.Match(encoded, &v)
			condition, err := values.Condition(text, "delete")
			if err != nil {
				t.Errorf("%s: %v", text, err)
				continue
			}
			if holds, _ := condition.IsTrue(&scope); holds != runs {
				t.Errorf("%s is %v, and %v as delete", text, runs, holds)
			}
		}
	}
}

func paidEvent(t *testing.T) (encoded []byte, v eventwire.View) {
	t.Helper()
	e := eventwire.Event{
		ID: "e-1", Type: "OrderPaid", ContentType: "application/json", Tags: []string{"eu"}, Metadata: map[string]string{"actor": "ada"},
		Data: []byte(`{"total": 120.5, "paid": true, "account": 9007199254740993, "items": [{"sku": "a", "n": 2}, {"sku": "b", "n": 1}], "note": null}`),
	}
	at := time.Date(2026, 1, 2, 3, 4, 6, 0, time.UTC)
	encoded = eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &e), 42, 7, []byte("orders"), []byte("o-7"), at.UnixNano())
	if err := eventwire.ViewRecorded(encoded, &v); err != nil {
		t.Fatal(err)
	}
	return encoded, v
}

func TestStateInWhere(t *testing.T) {
	s := &resource.Subscription{Topic: "a", Where: "state.balance > 5", WithState: true}
	err := New(Options{}).checkers.checkExpressions(t.Context(), []*resource.Declaration{{Kind: "subscription", Name: "s", Body: s}})
	if err == nil || !strings.Contains(err.Error(), "where is not a valid expression: state is not available") {
		t.Error(err)
	}
}

func TestItemRequiresSplit(t *testing.T) {
	for mapping, valid := range map[string]bool{
		`split: data, upsert: {id: key, n: index}, columns: {split: item.a}, delete: item.b == 0`: true,
		`split: item.parts, upsert: {id: key, n: index}`:                                          false,
		`upsert: {id: key}, columns: {a: item.a}`:                                                 false,
	} {
		text := "{kind: subscription, name: s, topic: a, to: {sqlite: {file: a.db, table: t, " + mapping + "}}}"
		all, err := resource.Read(resource.File{Text: []byte(text)})
		if err != nil {
			t.Fatal(err)
		}
		if err := New(Options{}).checkers.checkExpressions(t.Context(), all); (err == nil) != valid {
			t.Errorf("%s: got %v", mapping, err)
		}
	}
}
