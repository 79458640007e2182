package view_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/gesta-db/gesta"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/gestatest"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/views"
)

const (
	benchRows = 200_000
	loansView = `{kind: view, name: loans, topic: loan, indexes: [[member]],
		columns: {member: data.member, title: data.title, due: {value: data.due, type: timestamp}}}`
)

func benchLoan(i int) (key, member, title string, due time.Time) {
	return fmt.Sprintf("l-%07d", i), fmt.Sprint("m-", i*7919%50_000), fmt.Sprint("Title number ", i), time.Unix(1.8e9+int64(i), 0).UTC()
}

// appendLoans appends one event to each of n streams.
func appendLoans(b *testing.B, n *gesta.Node, first, count int) {
	var commit []client.Append
	for i := first; i < first+count; i++ {
		key, member, title, due := benchLoan(i)
		data := fmt.Appendf(nil, `{"member":%q,"title":%q,"due":%q}`, member, title, due.Format(time.RFC3339))
		commit = append(commit, client.Append{Topic: "loan", Key: key, Events: []client.Event{{Type: "Opened", Data: data}}})
		if len(commit) == 250 || i == first+count-1 {
			if _, err := n.Client().Commit(b.Context(), commit); err != nil {
				b.Fatal(err)
			}
			commit = nil
		}
	}
}

func applyLoans(b *testing.B, n *gesta.Node) {
	if _, _, err := n.Client().Apply(b.Context(), []client.Declarations{{Text: []byte(loansView)}}); err != nil {
		b.Fatal(err)
	}
}

func awaitLoans(b *testing.B, n *gesta.Node) {
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
	defer cancel()
	if _, err := n.Client().Query(ctx, client.Query{SQL: "select 1 from loans where key = ''"}); err != nil {
		b.Fatal(err)
	}
}

// BenchmarkBuild compares a build with inserting the same rows directly, in transactions of 10,000.
func BenchmarkBuild(b *testing.B) {
	b.Run("view", func(b *testing.B) {
		n := gestatest.Open(b, views.Enable)
		appendLoans(b, n, 0, benchRows)
		for b.Loop() {
			applyLoans(b, n)
			awaitLoans(b, n)
			b.StopTimer()
			if err := n.Client().DeleteResource(b.Context(), "view", "loans"); err != nil {
				b.Fatal(err)
			}
			b.StartTimer()
		}
		b.ReportMetric(float64(b.N*benchRows)/b.Elapsed().Seconds(), "rows/s")
	})
	b.Run("plain", func(b *testing.B) {
		for b.Loop() {
			if err := insertLoans(filepath.Join(b.TempDir(), "plain.db")); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(float64(b.N*benchRows)/b.Elapsed().Seconds(), "rows/s")
	})
}

func insertLoans(path string) error {
	conn, err := sqlite.Open(path)
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.Exec(`pragma journal_mode = wal; pragma synchronous = normal; pragma cache_size = -32768;
		create table loans (key text primary key, revision, recorded, member, title, due); create index member on loans (member); begin`); err != nil {
		return err
	}
	insert, err := conn.Prepare("insert into loans values (?, 1, ?, ?, ?, ?)")
	for i := 0; i < benchRows && err == nil; i++ {
		key, member, title, due := benchLoan(i)
		if err = insert.Exec(key, due, member, title, due); err == nil && i%10_000 == 0 {
			err = conn.Exec("commit; begin")
		}
	}
	return errors.Join(err, conn.Exec("commit"))
}

// BenchmarkAppend measures an append alone, with a view that follows, and together with a query that must see it.
func BenchmarkAppend(b *testing.B) {
	for _, mode := range []string{"alone", "followed", "queried"} {
		b.Run(mode, func(b *testing.B) {
			n := gestatest.Open(b, views.Enable)
			if appendLoans(b, n, 0, 10_000); mode != "alone" {
				applyLoans(b, n)
				awaitLoans(b, n)
			}
			for i := 10_000; b.Loop(); i++ {
				if appendLoans(b, n, i, 1); mode == "queried" {
					awaitLoans(b, n)
				}
			}
		})
	}
}
