package query

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/tables"
)

const (
	// sampleRows is the number of a view's first rows, and of its last rows, from which types are observed.
	sampleRows = 1000
	// sampleTimeout limits the time for the samples of all views.
	sampleTimeout = 5 * time.Second
)

// observeTypes sets the observed type of the columns that have no declared type. The samples are ordinary queries of the
// caller, so permissions and limits apply, and nothing is stored that an erasure would have to remove.
//
// The samples include earlier writes if the views catch up within refreshTimeout. A view that cannot be read in time
// gets no observed types, so that it does not prevent the listing of the others.
func (q *request) observeTypes(ctx context.Context, scope tables.Scope, tables []*gestav1.Table) {
	timeout := sampleTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	current, cancelCurrent := context.WithTimeout(ctx, min(refreshTimeout, timeout/2))
	defer cancelCurrent()
	for _, t := range tables {
		untyped := slices.DeleteFunc(slices.Clone(t.Columns), func(c *gestav1.Column) bool { return c.Type != "" })
		if len(untyped) == 0 || ctx.Err() != nil {
			continue
		}
		record := func(response *gestav1.QueryResponse) error {
			for _, row := range response.Rows {
				for i, classes := range row.Values {
					untyped[i].ObservedType = commonType(classes.GetText())
				}
			}
			return nil
		}
		sql := sampleQuery(t.Name, untyped)
		stalled := q.Views.Stalled(scope.Stored(cmp.Or(t.HistoryOf, t.Name)))
		first := &gestav1.QueryRequest{Sql: sql, Tables: q.tables, Stale: stalled}
		if err := q.sample(current, first, record); err != nil {
			_ = q.sample(ctx, &gestav1.QueryRequest{Sql: sql, Tables: q.tables, Stale: true}, record)
		}
	}
}

// sample runs a query for the same caller. Its timeout is expected, and is not logged.
func (q *request) sample(ctx context.Context, in *gestav1.QueryRequest, send func(*gestav1.QueryResponse) error) error {
	sample, err := q.newRequest(ctx, q.caller, in)
	if err != nil {
		return err
	}
	sample.allowForwarding(in)
	_, err = sample.run(ctx, send)
	return err
}

// sampleQuery returns a statement whose only row lists the storage classes of each column.
func sampleQuery(table string, columns []*gestav1.Column) string {
	var classes, lists []string
	for i, c := range columns {
		classes = append(classes, fmt.Sprintf("typeof(%s) as c%d", sqlite.Quote(c.Name), i))
		lists = append(lists, fmt.Sprintf("group_concat(distinct c%d)", i))
	}
	rows := func(direction string) string {
		return fmt.Sprintf("select * from (select %s from %s order by rowid %s limit %d)",
			strings.Join(classes, ", "), sqlite.Quote(table), direction, sampleRows)
	}
	return fmt.Sprintf("select %s from (%s union %s)", strings.Join(lists, ", "), rows("asc"), rows("desc"))
}

// commonType returns the type that covers a comma-separated list of storage classes, or "" if there is none.
func commonType(list string) string {
	classes := slices.DeleteFunc(strings.Split(list, ","), func(class string) bool { return class == "null" })
	slices.Sort(classes)
	switch joined := strings.Join(classes, ","); joined {
	case "text", "integer", "real":
		return joined
	case "integer,real":
		return "real"
	}
	return ""
}
