package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/client"
)

// The views of the accounts of sdk/python/bench/application.py. Each account has one deposit, so they have the same rows.
const (
	eventsView = "{kind: view, name: %s, topic: accounts, columns: {balance: data.amount}}\n---\n"
	statesView = "{kind: view, name: %s, topic: accounts, with_state: true, columns: {balance: state.balance}}\n---\n"
)

// runStates measures views of states. The server must have a handler for the accounts.
func (b *bench) runStates(ctx context.Context, addr string, accounts, rounds int) (err error) {
	b.large, err = loadDataset(ctx, addr, 0, 0)
	if err != nil {
		return err
	}
	err = b.large.fill(ctx, accounts, 250, func(i int) client.Append {
		data := fmt.Appendf(nil, `{"amount":%d,"note":"opening balance"}`, i)
		deposit := client.Event{Type: "Deposited", ContentType: "application/json", Data: data}
		return client.Append{Topic: "accounts", Key: strconv.Itoa(i), Events: []client.Event{deposit}}
	})
	if err != nil {
		return err
	}
	steps := []step{
		b.buildAccounts("build events", eventsView, accounts, "a"),
		b.buildAccounts("build states", statesView, accounts, "a"),
		b.buildAccounts("build three", statesView, accounts, "a", "b", "c"),
	}
	b.serveCounters(ctx)
	for _, c := range b.counters {
		steps = append(steps, b.commandAndQuery(c))
	}
	for b.round = 1; b.round <= rounds; b.round++ {
		if err := b.alternate(ctx, steps...); err != nil {
			return fmt.Errorf("round %d: %w", b.round, err)
		}
	}
	return nil
}

// buildAccounts returns a step that measures the concurrent build of views, verifies their rows and deletes them.
func (b *bench) buildAccounts(label, format string, accounts int, views ...string) step {
	var definitions strings.Builder
	var waits, checks, drops []step
	for _, view := range views {
		fmt.Fprintf(&definitions, format, view)
		waits = append(waits, b.await(view, accounts))
		checks = append(checks, b.await(view+" where balance = cast(key as integer)", accounts))
		drops = append(drops, b.drop(view))
	}
	build := append([]step{b.apply(definitions.String())}, waits...)
	return func(ctx context.Context) error {
		b.settle()
		if err := b.timed(label, accounts, func() error { return sequence(ctx, build...) }); err != nil {
			return err
		}
		return sequence(ctx, append(checks, drops...)...)
	}
}

// commandAndQuery returns a step that measures a command without a view, and then with a query that sees it.
func (b *bench) commandAndQuery(c *counter) step {
	view := fmt.Sprintf("{kind: view, name: %s, topic: %[1]s, with_state: true, columns: {total: state.total}}", c.Kind)
	return func(ctx context.Context) error {
		b.settle()
		return sequence(ctx,
			c.prime, b.latency(c.Kind+" alone", c.increment(false)),
			b.apply(view), b.await(c.Kind, len(c.totals)), b.latency(c.Kind+" query", c.increment(true)),
			b.drop(c.Kind))
	}
}
