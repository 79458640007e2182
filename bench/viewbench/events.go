package main

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/gesta-db/gesta/client"
)

// eventLookups measures queries that select ten events at a random place in each log.
func (b *bench) eventLookups(ctx context.Context) error {
	var byKey, byTag, byTime []step
	for i, d := range []*dataset{b.large, b.small} {
		suffix := []string{"", " small"}[i]
		times := make([]time.Time, 200)
		for i := range times {
			rows, err := d.rows(ctx, 1, "select recorded from events where topic = 'activity' and key = ? limit 1", readerKey(rand.IntN(d.readers)))
			if err != nil {
				return err
			}
			times[i], _ = rows[0][0].(time.Time)
		}
		byKey = append(byKey, b.latency("events key"+suffix, func(ctx context.Context, _ int) error {
			key := readerKey(rand.IntN(d.readers))
			return d.findEvents(ctx, "topic = 'activity' and key = ?1", "key = ?1", key)
		}))
		byTag = append(byTag, b.latency("events tag"+suffix, func(ctx context.Context, _ int) error {
			i := rand.IntN(d.readers / matches)
			return d.findEvents(ctx, "has_tag(tags, ?1)", "data ->> 'reader' / 10 = ?2", readerTag(i*matches), i)
		}))
		byTime = append(byTime, b.latency("events time"+suffix, func(ctx context.Context, _ int) error {
			from := times[rand.IntN(len(times))]
			return d.findEvents(ctx, "recorded between ?1 and ?2 limit 10", "recorded between ?1 and ?2", from, from.Add(time.Millisecond))
		}))
	}
	return b.alternate(ctx, append(append(byKey, byTag...), byTime...)...)
}

// findEvents selects ten events, and verifies that the expression check is true for each.
func (d *dataset) findEvents(ctx context.Context, where, check string, params ...any) error {
	rows, err := d.rows(ctx, matches, "select "+check+", key, recorded, data from events where "+where, params...)
	for _, row := range rows {
		if row[0] != int64(1) {
			return fmt.Errorf("%s with %v selected the event %s", where, params, row[1:])
		}
	}
	return err
}

func (b *bench) countGesta(ctx context.Context) error {
	return b.count("count", func() ([][]any, error) {
		r, err := b.large.Query(ctx, client.Query{SQL: "select type, strftime('%Y-%m', recorded), count(*) from events group by 1, 2"})
		if err != nil {
			return nil, err
		}
		return r.Rows, nil
	})
}

func (b *bench) countPostgres(ctx context.Context) error {
	if b.postgres == nil {
		return nil
	}
	return b.count("count postgres", func() ([][]any, error) {
		return b.postgres.rows(ctx, 0, "select type, date_trunc('month', recorded), count(*) from events group by 1, 2")
	})
}

// count times a query that returns types, months and counts.
func (b *bench) count(label string, query func() ([][]any, error)) error {
	got, want := map[any]int64{}, map[any]int64{"Opened": int64(b.large.loans)}
	for _, name := range activityTypes {
		want[name] += int64(b.large.readers)
	}
	return b.timed(label, b.large.events(), func() error {
		rows, err := query()
		for _, row := range rows {
			n, _ := row[2].(int64)
			got[row[0]] += n
		}
		if err == nil && !maps.Equal(got, want) {
			return fmt.Errorf("got %v, want %v", got, want)
		}
		return err
	})
}
