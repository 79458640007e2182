package compat

import (
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
)

// startResources applies inputs of the form "KIND FIELDS" with the command line. The outcome has the exit code, the
// output, the stored resource, and the rows that a view or a migration produces. In the fields, SELF stands for the
// resource's name, and SERVER for a listener that closes all connections.
func startResources(t *testing.T, program string) evaluator {
	n := startInstance(t, program)
	n.storeSampleOrders()
	n.store("orders", "1", "Shipped", `{"quantity": 5, "items": [{"sku": "c"}], "note": null}`)
	n.store("orders", "2", "Canceled", `{"customer": 7}`)
	server := unreachableServer(t)
	return func(text string) (o outcome) {
		kind, fields, _ := strings.Cut(text, " ")
		name := nameFor(text)
		yaml := "{kind: " + kind + ", name: SELF, " + fields + "}"
		yaml = strings.NewReplacer("SELF", name, "SERVER", server).Replace(yaml)
		r := n.command(yaml, "apply", "-")
		if r.exit != 0 {
			return outcome{Refusal: client.CodeOf(n.apply(yaml)), Exit: r.exit, message: r.stderr}
		}
		switch kind {
		case "view":
			o = n.viewRows(name)
		case "schema":
			o = n.query(client.Query{SQL: "select type, schema_version, data from events where topic = 'orders' order by offset"})
		}
		stored, err := n.Resource(t.Context(), kind, name)
		must(t, err)
		printed, err := parse([]byte(r.stdout))
		must(t, err)
		delete(printed, "change") // it counts the earlier inputs
		for _, effect := range list(printed["effects"]) {
			delete(object(effect), "notes") // they are messages
		}
		o.Output = asJSON(t, []any{printed, strings.ReplaceAll(string(stored.Spec), server, "SERVER")})
		o.answered = true
		if kind != "topic" {
			must(t, n.DeleteResource(t.Context(), kind, name, client.Force()))
		}
		return o
	}
}

// viewRows returns a view's rows in a fixed order, without the times and messages that differ between servers.
func (n *instance) viewRows(name string) outcome {
	o := n.query(client.Query{SQL: "select * from " + name})
	for _, row := range o.Rows {
		for i, column := range o.Columns {
			if strings.HasPrefix(column, "recorded ") || strings.HasPrefix(column, "_error ") {
				row[i] = cell(row[i].goType())
			}
		}
	}
	slices.SortFunc(o.Rows, slices.Compare)
	return o
}
