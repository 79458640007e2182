package main

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gesta-db/gesta/client"
)

const (
	loansPerMember = 5
	// matches is the number of events of a reader, and of a tag.
	matches = 10
)

var activityTypes = [matches]string{"Visited", "Searched", "Searched", "Viewed", "Viewed", "Viewed", "Reserved", "Rated", "Paid", "Left"}

func loanKey(i int) string   { return fmt.Sprintf("l-%08d", i) }
func loanTitle(i int) string { return "Title number " + strconv.Itoa(i) }
func loanDue(i int) time.Time {
	return time.Unix(1.8e9+int64(i), 0).UTC()
}

// loanMember scatters the members, so that their index is not filled in order.
func loanMember(i int) string { return fmt.Sprintf("m-%08x", uint32(i/loansPerMember)*2654435761) }

func loan(topic string, i int) client.Append {
	data := fmt.Appendf(nil, `{"member":%q,"title":%q,"due":%q}`, loanMember(i), loanTitle(i), loanDue(i).Format(time.RFC3339))
	return client.Append{Topic: topic, Key: loanKey(i), Events: []client.Event{{Type: "Opened", Data: data}}}
}

func readerKey(i int) string { return "r-" + strconv.Itoa(i) }
func readerTag(i int) string { return "t-" + strconv.Itoa(i/matches) }

func activity(i int) client.Append {
	a := client.Append{Topic: "activity", Key: readerKey(i)}
	for n, name := range activityTypes {
		a.Events = append(a.Events, client.Event{Type: name, Data: fmt.Appendf(nil, `{"reader":%d,"page":%d}`, i, n)})
	}
	a.Events[0].Tags = []string{readerTag(i)}
	return a
}

// dataset is a server whose log has one event for each loan, followed by the activity of readers.
type dataset struct {
	*client.Client
	loans, readers int          // as loaded
	opened         atomic.Int64 // loans, including those that the measurements have added
}

func loadDataset(ctx context.Context, addr string, rows, events int) (*dataset, error) {
	c, err := client.New(client.Options{Addrs: []string{addr}, Timeout: 5 * time.Minute})
	if err != nil {
		return nil, err
	}
	d := &dataset{Client: c, loans: rows, readers: (events - rows) / matches}
	d.opened.Store(int64(rows))
	if err := d.fill(ctx, d.loans, 250, func(i int) client.Append { return loan("loan", i) }); err != nil {
		return nil, err
	}
	return d, d.fill(ctx, d.readers, 100, activity)
}

func (d *dataset) fill(ctx context.Context, streams, perCommit int, stream func(int) client.Append) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(8)
	for first := 0; first < streams && ctx.Err() == nil; first += perCommit {
		g.Go(func() error {
			var commit []client.Append
			for i := first; i < min(first+perCommit, streams); i++ {
				commit = append(commit, stream(i))
			}
			_, err := d.Commit(ctx, commit)
			return err
		})
	}
	return g.Wait()
}

func (d *dataset) events() int { return d.loans + d.readers*matches }

// rows runs a query with the default consistency, and checks the number of its rows.
func (d *dataset) rows(ctx context.Context, want int, sql string, params ...any) ([][]any, error) {
	r, err := d.Query(ctx, client.Query{SQL: sql, Params: params})
	if err != nil {
		return nil, err
	}
	if len(r.Rows) != want {
		return nil, fmt.Errorf("%s with %v returned %d rows, want %d", sql, params, len(r.Rows), want)
	}
	return r.Rows, nil
}

// loanColumns selects the columns that checkLoans expects.
const loanColumns = "select key, title, due from loans"

// checkLoans verifies that the rows are n consecutive loans.
func checkLoans(rows [][]any, first, n int) error {
	if len(rows) != n {
		return fmt.Errorf("got %d rows for %s, want %d", len(rows), loanKey(first), n)
	}
	for i, row := range rows {
		if due, _ := row[2].(time.Time); row[0] != loanKey(first+i) || row[1] != loanTitle(first+i) || !due.Equal(loanDue(first+i)) {
			return fmt.Errorf("got the row %v for %s", row, loanKey(first+i))
		}
	}
	return nil
}
