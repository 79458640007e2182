package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/gesta-db/gesta/client"
)

// longHistory is the number of events in each stream of the large log. The small one has a tenth of them.
const longHistory = 100

// The three views have the same rows.
const (
	plainOrders = `{kind: view, name: orders, topic: order, history: %t,
		columns: {status: {value: data.status, type: text}, paid: {value: data.paid, type: integer}}}`
	ruleOrders = `{kind: view, name: orders, topic: order, columns: {status: {type: text}, paid: {type: integer, initial: 0}},
		rules: [{types: [Paid], create: true, set: {status: data.status, paid: row.paid + data.amount}}]}`
)

// orders is a log in which each stream has received one payment of 1 before each of the moments.
type orders struct {
	*bench
	streams int
	moments []string
}

func orderKey(i int) string { return fmt.Sprintf("o-%08x", uint32(i)*2654435761) }

// loadOrders returns orders whose bench has the given server as its large one.
func (b *bench) loadOrders(ctx context.Context, addr string, pid, streams, payments int) (*orders, error) {
	log, err := loadDataset(ctx, addr, 0, 0)
	if err != nil {
		return nil, err
	}
	o := &orders{bench: &bench{large: log, pid: pid, warmup: b.warmup, measure: b.measure}, streams: streams}
	for paid := 1; paid <= payments; paid++ {
		data := fmt.Appendf(nil, `{"status":"open","amount":1,"paid":%d}`, paid)
		err := log.fill(ctx, streams, 250, func(i int) client.Append {
			return client.Append{Topic: "order", Key: orderKey(i), Events: []client.Event{{Type: "Paid", Data: data}}}
		})
		if err != nil {
			return nil, err
		}
		o.moments = append(o.moments, "time:"+time.Now().Format(time.RFC3339Nano))
	}
	return o, nil
}

// runHistory measures rules and history on a log with the given number of events, and on one with a tenth of its history.
func (b *bench) runHistory(ctx context.Context, large, small string, smallPid, events, rounds int) error {
	streams := max(events/longHistory, 1)
	long, err := b.loadOrders(ctx, large, b.pid, streams, longHistory)
	if err != nil {
		return err
	}
	short, err := b.loadOrders(ctx, small, smallPid, streams, longHistory/10)
	if err != nil {
		return err
	}
	withHistory := fmt.Sprintf(plainOrders, true)
	for b.round = 1; b.round <= rounds; b.round++ {
		long.round = b.round
		short.round = b.round
		err := b.alternate(ctx,
			long.withView("plain", fmt.Sprintf(plainOrders, false)),
			long.withView("rules", ruleOrders),
			long.withView("history", withHistory, long.lookups("lookup")),
			short.withView("short history", withHistory, short.lookups("short lookup")))
		if err != nil {
			return fmt.Errorf("round %d: %w", b.round, err)
		}
	}
	return nil
}

// withView returns a step that measures the build of a view, runs other steps, and deletes the view.
func (o *orders) withView(label, definition string, steps ...step) step {
	build := func(ctx context.Context) error {
		memory, err := sample(50*time.Millisecond, o.memory, func() error {
			return o.timed(label, o.streams*len(o.moments), func() error {
				return sequence(ctx, o.apply(definition), o.await("orders", o.streams))
			})
		})
		o.settle()
		return errors.Join(err, o.record(label+" memory", slices.Max(memory)), o.lookup(false)(ctx, 0))
	}
	return func(ctx context.Context) error {
		defer o.settle()
		return sequence(ctx, slices.Concat([]step{build}, steps, []step{o.drop("orders")})...)
	}
}

func (o *orders) lookups(label string) step {
	return func(ctx context.Context) error {
		return o.alternate(ctx, o.latency(label, o.lookup(false)), o.latency(label+" past", o.lookup(true)))
	}
}

// lookup returns an operation that reads a random order, now or at a random moment.
func (o *orders) lookup(past bool) operation {
	return func(ctx context.Context, _ int) error {
		q := client.Query{SQL: "select paid, status from orders where key = ?", Params: []any{orderKey(rand.IntN(o.streams))}}
		paid := len(o.moments)
		if past {
			paid = 1 + rand.IntN(paid)
			q.At = o.moments[paid-1]
		}
		r, err := o.large.Query(ctx, q)
		if err == nil && (len(r.Rows) != 1 || r.Rows[0][0] != int64(paid)) {
			return fmt.Errorf("order %v at %q is %v, want %d paid", q.Params, q.At, r.Rows, paid)
		}
		return err
	}
}
