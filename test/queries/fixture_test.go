package queries

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/internal/view/query"
	"github.com/gesta-db/gesta/test/testcluster"
)

// fixture is a node and a client of it.
type fixture struct {
	*client.Client
	t    testing.TB
	node *testcluster.Node
}

// withLimits enables views, and changes the limits of queries that are read on each use.
func withLimits(change func(*query.Limits)) node.Option {
	return node.WithViews(func(h *node.ViewHost) (node.ViewService, error) {
		service, err := viewnode.Start(h)
		if err == nil {
			change(service.(*viewnode.Service).Queries.Limits)
		}
		return service, err
	})
}

// start starts a node with views. A test whose queries keep a CPU busy until a timer fires must run in real time.
func start(t testing.TB, opts ...node.Option) *fixture {
	t.Helper()
	opts = append([]node.Option{node.WithViews(viewnode.Start)}, opts...)
	return connect(t, testcluster.StartNode(t, opts...), "")
}

func connect(t testing.TB, n *testcluster.Node, token string) *fixture {
	t.Helper()
	c := testcluster.NewClient(t, client.Options{Addrs: []string{n.Addr()}, Token: token})
	return &fixture{c, t, n}
}

func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func (f *fixture) apply(text string) {
	f.t.Helper()
	if _, _, err := f.Apply(f.t.Context(), []client.Declarations{{Text: []byte(text)}}, client.Force()); err != nil {
		f.t.Fatal(err)
	}
}

func change(topic, key, data string) client.Append {
	return client.Append{Topic: topic, Key: key, Events: []client.Event{{Type: "Changed", Data: []byte(data)}}}
}

// put appends an event and returns its position.
func (f *fixture) put(topic, key, data string) string {
	f.t.Helper()
	return must(f.Append(f.t.Context(), change(topic, key, data)))(f.t).Position
}

func (f *fixture) query(sql string, params ...any) *client.QueryResult {
	f.t.Helper()
	return f.run(client.Query{SQL: sql, Params: params})
}

// run returns the result of a query, whose types must have been inferred.
func (f *fixture) run(q client.Query) *client.QueryResult {
	f.t.Helper()
	result, err := f.Query(f.t.Context(), q)
	if err != nil {
		f.t.Fatalf("%s: %v", q.SQL, err)
	}
	if slices.Contains(result.WarningCodes, "untyped_statement") {
		f.t.Errorf("%s: %q", q.SQL, result.Warnings)
	}
	return result
}

// format separates cells with commas and rows with semicolons.
func format(rows [][]any) string {
	lines := make([]string, len(rows))
	for i, row := range rows {
		cells := make([]string, len(row))
		for j, cell := range row {
			switch cell.(type) {
			case nil, int64, float64, bool:
				cells[j] = fmt.Sprint(cell)
			default:
				cells[j] = fmt.Sprintf("%s", cell)
			}
		}
		lines[i] = strings.Join(cells, ",")
	}
	return strings.Join(lines, ";")
}

func (f *fixture) want(want, sql string, params ...any) {
	f.t.Helper()
	if got := format(f.query(sql, params...).Rows); got != want {
		f.t.Errorf("%s\n got %s\nwant %s", sql, got, want)
	}
}

// fail returns the error of a query, which must have the given code.
func (f *fixture) fail(code client.Code, q client.Query) *client.Error {
	f.t.Helper()
	var err error
	for _, err = range f.QueryBatches(f.t.Context(), q) {
	}
	e := &client.Error{}
	if !errors.As(err, &e) || e.Code != code {
		f.t.Errorf("%.200s: got %v (%s), want %s", q.SQL, err, e.Code, code)
	}
	return e
}

const loansView = `
kind: view
name: loans
topic: loan
columns:
  member: data.member
  title: {value: data.title, type: text}
  due: {value: data.due, type: timestamp}
  fine: {value: data.fine, type: decimal}
  renewed: {value: data.renewed, type: boolean}
  notes: {value: data.notes, type: json}
  barcode: {value: data.barcode, type: integer}
indexes: [[member], [due]]
search: [title]
`

func startLibrary(t testing.TB, opts ...node.Option) *fixture {
	f := start(t, opts...)
	f.apply(loansView)
	f.put("loan", "l-1", `{"member": "ann", "title": "Les Misérables", "due": "2020-03-01T00:30:00+01:00", "fine": 9.50, "renewed": true, "notes": {"a":[1]}, "barcode": 9007199254740993}`)
	f.put("loan", "l-2", `{"member": "bob", "title": "Dune", "due": "2020-02-29T23:45:00Z", "fine": 10.10}`)
	f.put("loan", "l-3", `{"member": "bob", "title": "Emma", "due": "2999-01-01T00:00:00Z", "fine": 0.20}`)
	f.query("select 1 from loans") // waits until the view is built
	return f
}
