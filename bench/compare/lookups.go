package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gesta-db/gesta/client"
)

const (
	loansView = `{kind: view, name: %s, topic: loan, indexes: [[member]],
  columns: {member: data.member, title: data.title, due: {value: data.due, type: timestamp}}}`
	loansPerMember = 5
)

// lookups measures queries of a view by a column, each of which returns the given number of rows. `gesta bench` has no
// such workload, so both builds are driven by this program's client.
func lookups(column string, rows, callers int) func(*target) (float64, error) {
	return func(t *target) (float64, error) {
		c, err := client.New(client.Options{Addrs: t.addrs})
		if err != nil {
			return 0, err
		}
		defer c.Close()
		loans := t.size(10_000)
		if err := t.fillLoans(c, loans); err != nil {
			return 0, err
		}
		if err := t.buildView(c, "loans"); err != nil {
			return 0, err
		}
		sql := "select key, title, due from loans where " + column + " = ?"
		lookup := func() error {
			result, err := c.Query(t.ctx, client.Query{SQL: sql, Params: []any{strconv.Itoa(rand.IntN(loans / rows))}})
			if err == nil && len(result.Rows) != rows {
				return fmt.Errorf("a lookup by %s returned %d rows, want %d", column, len(result.Rows), rows)
			}
			return err
		}
		if _, err := repeatFor(300*time.Millisecond, callers, lookup); err != nil {
			return 0, err
		}
		return repeatFor(700*time.Millisecond, callers, lookup)
	}
}

// viewBuilds measures how fast a new view catches up with its topic.
func viewBuilds(t *target) (float64, error) {
	c, err := client.New(client.Options{Addrs: t.addrs})
	if err != nil {
		return 0, err
	}
	defer c.Close()
	loans := t.size(50_000)
	if err := t.fillLoans(c, loans); err != nil {
		return 0, err
	}
	began := time.Now()
	err = t.buildView(c, fmt.Sprint("loans_", t.samples))
	return float64(loans) / time.Since(began).Seconds(), err
}

// fillLoans appends the loans, unless an earlier sample has.
func (t *target) fillLoans(c *client.Client, loans int) error {
	if _, err := c.Topic(t.ctx, "loan"); client.CodeOf(err) != client.CodeNotFound {
		return err
	}
	const perCommit = 250
	for first := 0; first < loans; first += perCommit {
		var commit []client.Append
		for i := first; i < first+perCommit; i++ {
			data := fmt.Appendf(nil, `{"member":"%d","title":"Title %d","due":"2026-03-01T09:00:00Z"}`, i/loansPerMember, i)
			events := []client.Event{{Type: "Opened", Data: data}}
			commit = append(commit, client.Append{Topic: "loan", Key: strconv.Itoa(i), Events: events})
		}
		if _, err := c.Commit(t.ctx, commit); err != nil {
			return err
		}
	}
	return nil
}

// buildView applies a view of the loans and waits for it.
func (t *target) buildView(c *client.Client, name string) error {
	if err := t.apply(fmt.Sprintf(loansView, name)); err != nil {
		return err
	}
	_, err := c.Query(t.ctx, client.Query{SQL: "select key from " + name + " limit 1"})
	return err
}

// repeatFor returns the rate of concurrent calls.
func repeatFor(duration time.Duration, concurrency int, call func() error) (float64, error) {
	var callers errgroup.Group
	var calls atomic.Int64
	began := time.Now()
	for range concurrency {
		callers.Go(func() (err error) {
			for err == nil && time.Since(began) < duration {
				err = call()
				calls.Add(1)
			}
			return err
		})
	}
	err := callers.Wait()
	return float64(calls.Load()) / time.Since(began).Seconds(), err
}
