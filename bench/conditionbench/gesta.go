package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gesta-db/gesta/client"
)

const (
	topic = "school"
	// matches is the number of events of each course in the data set.
	matches = 10
	// loadBatch is the number of events in each commit of the data set.
	loadBatch = 500
)

type gesta struct{ *client.Client }

func dialGesta(addr string) (gesta, error) {
	c, err := client.New(client.Options{Addrs: []string{addr}, Timeout: 5 * time.Minute})
	return gesta{c}, err
}

func tagged(tag string) client.EventQuery {
	return client.EventQuery{Items: []client.QueryItem{{Tags: []string{tag}}}}
}

func (g gesta) append(ctx context.Context, tags []string, absent, after string) (string, error) {
	var opts []client.AppendOption
	if absent != "" {
		opts = append(opts, client.Condition(client.AppendCondition{Topic: topic, FailIfEventsMatch: tagged(absent), After: after}))
	}
	result, err := g.Append(ctx, client.Append{Topic: topic, Events: []client.Event{{Type: eventType, Tags: tags, Data: payload}}}, opts...)
	if err != nil && client.ConflictOf(err) != nil {
		err = errConflict
	}
	return result.Position, err
}

// load writes the data set and returns the events per second. The events of a course are spread over the whole log.
func (g gesta) load(ctx context.Context, events int) (float64, error) {
	courses := events / matches
	if courses == 0 {
		return 0, fmt.Errorf("the data set needs at least %d events", matches)
	}
	events = courses * matches
	began := time.Now()
	group, writing := errgroup.WithContext(ctx)
	group.SetLimit(8)
	for first := 0; first < events && writing.Err() == nil; first += loadBatch {
		group.Go(func() error {
			a := client.Append{Topic: topic}
			for i := first; i < min(first+loadBatch, events); i++ {
				a.Events = append(a.Events, client.Event{Type: eventType, Tags: []string{"course:" + strconv.Itoa(i%courses), "student:" + strconv.Itoa(i)}, Data: payload})
			}
			_, err := g.Append(writing, a)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return 0, err
	}
	rate := float64(events) / time.Since(began).Seconds()
	return rate, g.readCourse(ctx, 0) // the first read by tag makes the shard build its tag index
}

// readLatency returns the p99, in milliseconds, of one caller's reads of random courses.
func (g gesta) readLatency(ctx context.Context, events int, p period) (float64, error) {
	var took []time.Duration
	began := time.Now().Add(p.warmup)
	for at := time.Now(); len(took) == 0 || at.Sub(began) < p.measure; at = time.Now() {
		if err := g.readCourse(ctx, rand.IntN(max(events/matches, 1))); err != nil {
			return 0, err
		}
		if at.After(began) {
			took = append(took, time.Since(at))
		}
	}
	slices.Sort(took)
	return took[len(took)*99/100].Seconds() * 1000, nil
}

// readCourse reads a course as a decision does, and checks the number of its events.
func (g gesta) readCourse(ctx context.Context, course int) error {
	_, err := g.Decide(ctx, topic, tagged("course:"+strconv.Itoa(course)), func(past []client.Recorded) ([]client.Append, error) {
		if len(past) != matches {
			return nil, fmt.Errorf("course %d has %d events instead of %d", course, len(past), matches)
		}
		return nil, nil
	})
	return err
}
