package system

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/system/model"
	"github.com/gesta-db/gesta/test/system/typedshop"
	"github.com/gesta-db/gesta/test/testkit"
)

// failingCallTimeout ends a call for which there may be no fitting build.
const failingCallTimeout = time.Second

// tolerance determines whether some calls may fail.
type tolerance struct{ mayFail bool }

func (t tolerance) withTimeout(parent context.Context) (context.Context, context.CancelFunc) {
	if t.mayFail {
		return context.WithTimeout(parent, failingCallTimeout)
	}
	return context.WithTimeout(parent, testkit.Timeout)
}

func (t tolerance) excuses(err error) bool { return t.mayFail && err != nil }

// checkAnswers compares the states and rows of each running build, and the sinks, with the model.
func (r *rollout) checkAnswers() {
	for _, p := range r.running {
		r.must(p.Err())
		r.checkStatesOf(p.Build, model.Customers)
		r.checkStatesOf(p.Build, model.Orders)
		for _, view := range p.Build.ResourcesOf(typedshop.View) {
			for _, node := range r.nodes {
				r.checkView(p, view, node)
			}
		}
	}
	for _, sink := range r.current().ResourcesOf(typedshop.Sink) {
		r.await("sink", func() error { return r.checkSink(sink) })
	}
}

// wantFacts returns the facts of one event of each entity or, if event is empty, those of its state in a build.
func (r *rollout) wantFacts(b *typedshop.Build, kind, event string) map[string]typedshop.Facts {
	all := map[string]typedshop.Facts{}
	for key, stream := range r.model.Streams[kind] {
		state := typedshop.Facts{}
		for _, e := range stream.Events {
			switch event {
			case "":
				b.Kinds[kind].Fold(state, e.Type, r.facts[e.Step])
				all[key] = state
			case e.Type:
				all[key] = r.facts[e.Step]
			}
		}
	}
	return all
}

func (r *rollout) wantRows(b *typedshop.Build, resource *typedshop.Resource) (rows []string) {
	for key, facts := range r.wantFacts(b, resource.Topic, resource.Event) {
		values := []string{key}
		for _, c := range resource.Columns {
			values = append(values, c.Value(facts))
		}
		rows = append(rows, strings.Join(values, "|"))
	}
	return rows
}

func (r *rollout) checkStatesOf(b *typedshop.Build, kind string) {
	for key, want := range r.wantFacts(b, kind, "") {
		got, err := r.loadState(b, kind, key)
		if r.reads.excuses(err) {
			continue
		}
		r.must(err)
		if row(got) != row(want) {
			r.fail("states", fmt.Errorf("%s/%s in build %s:\n got %v\nwant %v", kind, key, b.Name, got, want))
		}
	}
}

func (r *rollout) loadState(b *typedshop.Build, kind, key string) (typedshop.Facts, error) {
	ctx, cancel := r.reads.withTimeout(r.t.Context())
	defer cancel()
	k := b.Kinds[kind]
	state, err := r.shop.State(ctx, kind, key, client.InStateVersion(k.StateVersion))
	if err != nil {
		return nil, err
	}
	if state.Version != k.StateVersion {
		return nil, fmt.Errorf("%s/%s has state version %d, want %d", kind, key, state.Version, k.StateVersion)
	}
	return k.State.Decode(state.Data)
}

// checkView queries a view under its plain name.
func (r *rollout) checkView(p *typedshop.Process, view *typedshop.Resource, node *grpc.ClientConn) {
	result, err := r.queryView(p, view, node)
	if r.reads.excuses(err) {
		return
	}
	r.must(err)
	subject := fmt.Sprintf("view %s of build %s", view.Name, p.Build.Name)
	var got []string
	for _, resultRow := range result.Rows {
		var values []string
		for _, value := range resultRow.Values {
			values = append(values, formatValue(value))
		}
		got = append(got, strings.Join(values, "|"))
	}
	r.report("views", compare(subject, got, r.wantRows(p.Build, view)))
	for i, c := range view.Columns {
		got, want := result.Columns[1+i].Type, p.Build.ColumnType(view, c)
		if got != string(want) {
			r.fail("column types", fmt.Errorf("%s: column %s has the type %q, want %s", subject, c.Name, got, want))
		}
	}
}

// queryView returns all rows of a view. A warning is an error.
func (r *rollout) queryView(p *typedshop.Process, view *typedshop.Resource, node *grpc.ClientConn) (*gestav1.QueryResponse, error) {
	ctx, cancel := r.reads.withTimeout(r.withToken())
	defer cancel()
	statement := fmt.Sprintf("select key, %s from %s", strings.Join(quoteColumns(view), ", "), view.Name)
	request := &gestav1.QueryRequest{Sql: statement, Tables: p.Tables, Typed: true, Strict: true}
	stream, err := gestav1.NewQueriesClient(node).Query(ctx, request, grpc.WaitForReady(true))
	if err != nil {
		return nil, err
	}
	result := &gestav1.QueryResponse{}
	for !result.Complete {
		part, err := stream.Recv()
		if err != nil {
			return nil, fmt.Errorf("build %s: %s: %w", p.Build.Name, statement, err)
		}
		proto.Merge(result, part)
	}
	if len(result.Warnings) > 0 {
		return nil, fmt.Errorf("build %s: %s: %v %q", p.Build.Name, statement, result.WarningCodes, result.Warnings)
	}
	return result, nil
}

func quoteColumns(resource *typedshop.Resource) (names []string) {
	for _, c := range resource.Columns {
		names = append(names, `"`+c.Name+`"`)
	}
	return names
}

// formatValue returns a value in the form of typedshop.Column.Value.
func formatValue(value *gestav1.Value) string {
	switch v := value.Kind.(type) {
	case *gestav1.Value_Timestamp:
		return v.Timestamp.AsTime().Format(time.RFC3339)
	case *gestav1.Value_Integer:
		return fmt.Sprint(v.Integer)
	case *gestav1.Value_Boolean:
		return fmt.Sprint(v.Boolean)
	}
	return value.GetText() + value.GetDecimal()
}

func (r *rollout) checkSink(sink *typedshop.Resource) error {
	db, err := r.openSink(sink.Name)
	if err != nil {
		return err
	}
	defer db.Close()
	const statement = "select coalesce(group_concat(concat_ws('|', stream, %s), ' '), '') from copies"
	var values []string
	for _, column := range quoteColumns(sink) {
		values = append(values, "coalesce("+column+", '')")
	}
	var rows string
	err = db.QueryRow(fmt.Sprintf(statement, strings.Join(values, ", "))).Scan(&rows)
	return errors.Join(err, compare(sink.Name, strings.Fields(rows), r.wantRows(r.current(), sink)))
}

// checkErasures checks that each erasure completes, and that no file of any node has the person's notes afterward. That
// includes the tables of the builds that have stopped.
func (r *rollout) checkErasures() {
	for _, request := range r.model.Requests {
		receipt := r.awaitErased(*request)
		for _, found := range r.findTraces() {
			if found.point == nil && r.model.Covers(*request, found.note) {
				r.fail("erasure", fmt.Errorf("%s has %s, but the receipt is %+v", found.location, noteText(found.note), receipt))
			}
		}
	}
	r.checkAnswers()
}
