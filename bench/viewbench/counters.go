package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"strconv"

	"github.com/gesta-db/gesta/client"
)

// amount is the command, the event and the state of a counter.
type amount struct {
	Total int64 `json:"total"`
}

// counter is an entity kind, with the expected state of each entity.
type counter struct {
	*client.Entity[amount, amount, amount]
	data   *dataset
	totals [100]int64
}

// serveCounters attaches a handler for a kind with a snapshot after each event, and one with the default interval.
func (b *bench) serveCounters(ctx context.Context) {
	service := client.Service{Name: "viewbench", Build: "1"}
	for interval, kind := range []string{"folded", "snapshots"} {
		c := &counter{data: b.large, Entity: &client.Entity[amount, amount, amount]{
			Kind: kind, SnapshotEvery: interval,
			Decide: func(_, command amount, _ *client.About) (client.Decision[amount], error) {
				return client.Decision[amount]{Events: []amount{command}}, nil
			},
			Fold:     func(state, event amount) amount { return amount{state.Total + event.Total} },
			Commands: client.Commands[amount]{"Add": {}},
			Events:   client.Events[amount]{"Added": {0: {}}},
		}}
		b.counters, service.Kinds = append(b.counters, c), append(service.Kinds, c.Entity)
	}
	go func() {
		if err := b.large.Serve(ctx, service); err != nil {
			log.Fatal(err)
		}
	}()
}

func (c *counter) add(ctx context.Context, i int) error {
	c.totals[i]++
	_, err := c.Send(ctx, c.data.Client, strconv.Itoa(i), amount{1}, "")
	return err
}

// prime sends a command to every entity, so that all of them exist and are in memory.
func (c *counter) prime(ctx context.Context) (err error) {
	for i := 0; i < len(c.totals) && err == nil; i++ {
		err = c.add(ctx, i)
	}
	return err
}

// increment returns an operation that sends a command and, if query is set, reads the new state from the view.
func (c *counter) increment(query bool) operation {
	return func(ctx context.Context, _ int) error {
		i := rand.IntN(len(c.totals))
		if err := c.add(ctx, i); err != nil || !query {
			return err
		}
		rows, err := c.data.rows(ctx, 1, "select total from "+c.Kind+" where key = ?", strconv.Itoa(i))
		if err == nil && rows[0][0] != c.totals[i] {
			return fmt.Errorf("the total of %d is %v, want %d", i, rows[0][0], c.totals[i])
		}
		return err
	}
}
