package compat

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// invoice has the fields whose columns would get another type from a started build.
type invoice struct {
	Due    time.Time `json:"due"`
	Number int64     `json:"number,string"`
	Rate   float64   `json:"rate"`
	Paid   bool      `json:"paid"`
}

var invoices = &client.Entity[invoice, invoice, invoice]{
	Kind: "invoice", SnapshotEvery: 1,
	Commands: client.Commands[invoice]{"Issue": {}},
	Events:   client.Events[invoice]{"Issued": {0: {}}},
	Decide: func(_, c invoice, _ *client.About) (client.Decision[invoice], error) {
		return client.Decision[invoice]{Events: []invoice{c}}, nil
	},
	Fold: func(_, e invoice) invoice { return e },
}

// invoicesView also reads an undeclared field, for which a started build would be refused.
const invoicesView = `{kind: view, name: invoices_%d, topic: invoice, with_state: true,
  columns: {due: state.due, number: state.number, rate: state.rate, paid: state.paid, late: has(state.reminder)}}`

// TestOldProgramWithDeclaredTypes runs a program that does not use Start, with the current client, on the release, after
// an upgrade, and after a rollback. Its results, exit codes and feature level stay the same.
func TestOldProgramWithDeclaredTypes(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(t *testing.T, r release) {
		t.Parallel()
		released, data := r.binary(t), t.TempDir()
		var results []string
		for run, program := range []string{released, current(t), released} {
			p := serve(t, program, data)
			db := dial(t, p.grpc)
			stop, err := db.StartServing(t.Context(), client.Service{Name: "billing", Kinds: []client.Kind{invoices}})
			must(t, err)
			issueInvoice(t, db, uint64(run+1))
			level := uint32(meta.FeatureAutomatic)
			if r.hasViews() {
				level = meta.FeatureViews
				results = append(results, queryNewView(t, p, run))
			}
			if program != released {
				expectTypesAreKnown(t, db)
				gesta(t, p.grpc, "", "status", "--check") // a finding is only advice
				expectFeatureLevel(t, p, level)
			}
			stop()
			p.stop(t)
		}
		if len(slices.Compact(slices.Clone(results))) > 1 {
			t.Errorf("the release, the upgrade and the rollback must return the same values and types: %q", results)
		}
	})
}

func issueInvoice(t *testing.T, db *client.Client, wantRevision uint64) {
	t.Helper()
	payload, err := client.PayloadOf(invoice{Due: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC), Number: 7, Rate: 2, Paid: true})
	must(t, err)
	outcome, err := db.Execute(t.Context(), client.Command{Kind: invoices.Kind, Key: "i-1", Name: "Issue", Payload: payload})
	if err != nil || outcome.Revision != wantRevision {
		t.Fatalf("got revision %d (%v), want %d", outcome.Revision, err, wantRevision)
	}
}

// queryNewView applies a view while the handler is attached, and describes its row.
func queryNewView(t *testing.T, p *process, number int) (description string) {
	t.Helper()
	gesta(t, p.grpc, fmt.Sprintf(invoicesView, number), "apply", "-")
	statement := fmt.Sprint("select due, number, rate, paid, late from invoices_", number)
	result, err := dial(t, p.grpc).Query(t.Context(), client.Query{SQL: statement})
	must(t, err)
	if len(result.Rows) != 1 {
		t.Fatalf("got the rows %v, want one", result.Rows)
	}
	for i, c := range result.Columns {
		description += fmt.Sprintf("%s (%s): %T %[3]v; ", c.Name, c.Type, result.Rows[0][i])
	}
	return description
}

// expectTypesAreKnown checks that the client has declared its types, by comparing another state with them.
func expectTypesAreKnown(t *testing.T, db *client.Client) {
	t.Helper()
	state := &gestav1.StateType{Name: invoices.Kind, Schema: `{"type": "object", "additionalProperties": false}`}
	request := &gestav1.CheckBuildRequest{Kind: invoices.Kind, Declaration: &gestav1.EntityKind{Name: invoices.Kind, State: state}}
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	until(t, ctx, "the server compares a candidate with the declared state", func() bool {
		checked, err := db.CheckBuild(ctx, request)
		must(t, err)
		return slices.ContainsFunc(checked.Findings, func(f *gestav1.BuildFinding) bool { return f.Type == "state_type" })
	})
}
