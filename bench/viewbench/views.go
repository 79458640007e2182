package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

const loansView = `{kind: view, name: loans, topic: loan, indexes: [[member]],
	columns: {member: data.member, title: data.title, due: {value: data.due, type: timestamp}}}`

// withoutViews measures the baselines, while the server has no view. Its appends go to another topic, so that they add no
// rows.
func (b *bench) withoutViews(ctx context.Context) error {
	var n atomic.Int64
	write := func(ctx context.Context, _ int) error {
		_, err := b.large.Append(ctx, loan(fmt.Sprint("unviewed-", b.round), int(n.Add(1))))
		return err
	}
	return sequence(ctx, b.insertDirectly, b.throughput("appends alone", 1, write), b.latency("append alone", write))
}

// withViews creates the view, measures it and deletes it.
func (b *bench) withViews(ctx context.Context) error {
	steps := []step{b.build, b.results, b.lookups, b.latency("append query", b.appendAndQuery), b.follow}
	defer b.settle()
	return sequence(ctx, append(steps, b.drop("loans"))...)
}

func (b *bench) apply(definition string) step {
	return func(ctx context.Context) error {
		_, _, err := b.large.Apply(ctx, []client.Declarations{{Text: []byte(definition)}})
		return err
	}
}

func (b *bench) drop(view string) step {
	return func(ctx context.Context) error { return b.large.DeleteResource(ctx, "view", view) }
}

// await returns a step that waits for a view to catch up, and verifies the number of its rows.
func (b *bench) await(view string, want int) step {
	return func(ctx context.Context) error {
		rows, err := b.large.rows(ctx, 1, "select count(*) from "+view)
		for retries := 5; retries > 0 && client.CodeOf(err) == client.CodeUnavailable; retries-- { // a query waits for 30 s
			rows, err = b.large.rows(ctx, 1, "select count(*) from "+view)
		}
		if err == nil && rows[0][0] != int64(want) {
			return fmt.Errorf("the view %s has %v rows, want %d", view, rows[0][0], want)
		}
		return err
	}
}

func (b *bench) build(ctx context.Context) error {
	rows := int(b.large.opened.Load())
	memory, err := sample(50*time.Millisecond, b.memory, func() error {
		return b.timed("build", rows, func() error { return sequence(ctx, b.apply(loansView), b.await("loans", rows)) })
	})
	b.settle()
	return errors.Join(err, b.record("build memory", slices.Max(memory)), b.record("build memory tenth", slices.Max(memory[:len(memory)/10+1])))
}

// insertDirectly inserts the view's rows in transactions of 10,000, with the view's SQLite binding, journal and cache size.
func (b *bench) insertDirectly(context.Context) error {
	dir, err := os.MkdirTemp(b.dir, "")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	conn, err := sqlite.Open(filepath.Join(dir, "plain.db"))
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.Exec(`pragma journal_mode = wal; pragma synchronous = normal; pragma cache_size = -32768;
		create table loans (key text primary key, revision, recorded, member, title, due); create index member on loans (member); begin`); err != nil {
		return err
	}
	rows := int(b.large.opened.Load())
	return b.timed("build plain", rows, func() error {
		insert, err := conn.Prepare("insert into loans values (?, 1, ?, ?, ?, ?)")
		for i := 0; i < rows && err == nil; i++ {
			if err = insert.Exec(loanKey(i), loanDue(i), loanMember(i), loanTitle(i), loanDue(i)); err == nil && i%10_000 == 0 {
				err = conn.Exec("commit; begin")
			}
		}
		return errors.Join(err, conn.Exec("commit"))
	})
}

// results measures the server's memory while it sends a tenth of the loaded rows, and then all of them.
func (b *bench) results(ctx context.Context) error {
	for i, n := range []int{b.large.loans / 10, b.large.loans} {
		memory, err := sample(20*time.Millisecond, b.memory, func() error { return b.readLoans(ctx, n) })
		if err = errors.Join(err, b.record([]string{"result memory tenth", "result memory"}[i], slices.Max(memory))); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) readLoans(ctx context.Context, n int) error {
	got := 0
	for batch, err := range b.large.QueryBatches(ctx, client.Query{SQL: loanColumns + " order by key limit ?", Params: []any{n}}) {
		if err == nil {
			err = checkLoans(batch.Rows, got, len(batch.Rows))
		}
		if err != nil {
			return err
		}
		got += len(batch.Rows)
	}
	if got != n {
		return fmt.Errorf("a large result has %d rows, want %d", got, n)
	}
	return nil
}

func (b *bench) lookups(ctx context.Context) error {
	var steps []step
	for _, l := range []struct {
		column string
		value  func(int) string
		rows   int
	}{{"key", loanKey, 1}, {"member", loanMember, loansPerMember}} {
		sql := loanColumns + " where " + l.column + " = $1"
		lookup := func(label string, query func(ctx context.Context, caller int, value string) ([][]any, error)) {
			steps = append(steps, b.throughput(label, 2, func(ctx context.Context, caller int) error {
				first := rand.IntN(b.large.loans/l.rows) * l.rows
				rows, err := query(ctx, caller, l.value(first))
				if err != nil {
					return err
				}
				slices.SortFunc(rows, func(a, b []any) int { return strings.Compare(a[0].(string), b[0].(string)) })
				return checkLoans(rows, first, l.rows)
			}))
		}
		lookup("lookup "+l.column, func(ctx context.Context, _ int, value string) ([][]any, error) {
			return b.large.rows(ctx, l.rows, sql, value)
		})
		if b.postgres != nil {
			lookup("lookup "+l.column+" postgres", func(ctx context.Context, caller int, value string) ([][]any, error) {
				return b.postgres.rows(ctx, caller, sql, value)
			})
		}
	}
	return b.alternate(ctx, steps...)
}

// openLoan appends an event that adds a row.
func (b *bench) openLoan(ctx context.Context) (int, error) {
	i := int(b.large.opened.Add(1)) - 1
	_, err := b.large.Append(ctx, loan("loan", i))
	return i, err
}

func (b *bench) appendAndQuery(ctx context.Context, _ int) error {
	i, err := b.openLoan(ctx)
	if err != nil {
		return err
	}
	rows, err := b.large.rows(ctx, 1, loanColumns+" where key = ?", loanKey(i))
	if err != nil {
		return err
	}
	return checkLoans(rows, i, 1)
}

// follow measures appends while the view follows them. The growth of the lag is the difference between its means in the
// two halves of the run, as a percentage of the events in one half. It is 100 for a view that makes no progress.
func (b *bench) follow(ctx context.Context) error {
	before := b.large.opened.Load()
	lags, err := sample(100*time.Millisecond, func() (float64, error) { return b.lag(ctx) }, func() error {
		return b.throughput("appends followed", 1, func(ctx context.Context, _ int) error {
			_, err := b.openLoan(ctx)
			return err
		})(ctx)
	})
	if err != nil {
		return err
	}
	half, growth := len(lags)/2, 0.0
	for i := range half {
		growth += (lags[half+i] - lags[i]) / float64(half)
	}
	after := b.large.opened.Load()
	return errors.Join(b.record("lag", slices.Max(lags)), b.record("lag growth", 200*growth/float64(after-before)), b.await("loans", int(after))(ctx))
}

// lag returns the number of loans, including those in flight, that are newer than the view's newest row.
func (b *bench) lag(ctx context.Context) (float64, error) {
	r, err := b.large.Query(ctx, client.Query{SQL: "select max(key) from loans", Stale: true})
	if err != nil {
		return 0, err
	}
	newest, err := strconv.ParseInt(strings.TrimPrefix(fmt.Sprint(r.Rows[0][0]), "l-"), 10, 64)
	return float64(b.large.opened.Load() - 1 - newest), err
}
