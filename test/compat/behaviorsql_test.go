package compat

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
)

// sampleOrders has the data of the streams of the topic orders. The keys are the positions, starting at 1.
var sampleOrders = []string{
	`{"customer": "Ann", "quantity": 2, "weight": 0.5, "total": "9.50", "discount": "0.1", "paid": true, "note": 2,
	  "placed": "1990-06-01T00:00:00Z", "shipped": "2026-03-01T09:00:00Z", "items": [{"sku": "a", "price": 19.9}]}`,
	`{"customer": "bob", "quantity": 3, "weight": 2, "total": "100", "discount": "8", "paid": false, "note": "rush order",
	  "placed": "2026-03-01T10:00:00+01:00", "shipped": "2026-03-02T23:30:00.25Z",
	  "items": [{"sku": "a", "price": 5}, {"sku": "b", "price": 0.2}]}`,
	`{"customer": "Łódź café", "quantity": -7, "weight": 1.25, "total": "-1.005", "discount": "0", "paid": true,
	  "placed": "2026-01-31T00:00:00Z", "note": "1", "items": []}`,
	`{"customer": "", "quantity": 0, "weight": -3.75, "total": "20.99", "discount": "2.5", "note": 9.5}`,
	`{}`,
}

func (n *instance) storeSampleOrders() {
	for i, data := range sampleOrders {
		n.store("orders", fmt.Sprint(i+1), "Placed", data)
	}
}

// startStatements evaluates SQL on the views of views.yaml. The prefix "typed: " sets that option, and "cli: " runs
// the statement with the command line too.
func startStatements(t *testing.T, program string) evaluator {
	n := startInstance(t, program)
	n.storeSampleOrders()
	must(t, n.apply(everyView))
	return func(text string) outcome {
		text, withCommand := strings.CutPrefix(text, "cli: ")
		q := client.Query{Named: maps.Clone(queryParameters)}
		q.Named["list"] = []int{2, 3}
		q.SQL, q.Typed = strings.CutPrefix(text, "typed: ")
		maps.DeleteFunc(q.Named, func(name string, _ any) bool { return !strings.Contains(text, " :"+name) })
		if strings.Contains(text, "$2") || strings.Contains(text, "?2") {
			q.Params = []any{100, 8}
		}
		o := n.query(q)
		if withCommand {
			r := n.command("", "sql", q.SQL)
			o.Exit, o.Output = r.exit, r.stdout
		}
		return o
	}
}

// cell is the Go type of a value, a space, and the value.
type cell string

func cellOf(value any) cell {
	if raw, ok := value.(json.RawMessage); ok {
		return cell("json " + string(raw))
	}
	return cell(fmt.Sprintf("%s %v", valueType(value), value))
}

func (c cell) goType() string {
	name, _, _ := strings.Cut(string(c), " ")
	return name
}

// query returns the outcome of a query. It counts as answered if its first column has a value.
func (n *instance) query(q client.Query) outcome {
	result, err := n.Query(n.t.Context(), q)
	if err != nil {
		return refused(err)
	}
	o := outcome{Warnings: result.WarningCodes}
	for _, column := range result.Columns {
		o.Columns = append(o.Columns, column.Name+" "+column.Type)
	}
	for _, row := range result.Rows {
		var cells []cell
		for _, value := range row {
			cells = append(cells, cellOf(value))
		}
		o.Rows = append(o.Rows, cells)
		o.answered = o.answered || row[0] != nil
	}
	return o
}
