package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

const (
	callersPerConn = 64  // callers that share a connection
	commandBytes   = 256 // size of the incompressible payload
)

// load describes a benchmark workload.
type load struct {
	addr              string
	callers, entities int
	warmup, measure   time.Duration
	count             int64 // number of commands; 0 runs for the configured duration

	sent    atomic.Int64
	from    time.Time // commands that start earlier are not measured
	command *anypb.Any
}

// result is the outcome of a benchmark run.
type result struct {
	Rate     float64 `json:"commands_per_second"`
	P50      float64 `json:"p50_ms"`
	P99      float64 `json:"p99_ms"`
	Answered int64   `json:"answered"` // includes the warm-up
}

// caller sends one command at a time to its own set of entities.
type caller struct {
	*load
	client    cospb.ChiefOfStateServiceClient
	number    int
	answered  int64
	latencies []time.Duration // latencies of the measured commands
}

func (l *load) run(ctx context.Context) (result, error) {
	payload := make([]byte, commandBytes)
	_, _ = rand.Read(payload) // never fails
	l.command = &anypb.Any{TypeUrl: "type.googleapis.com/bench.v1.Command", Value: payload}
	callers := make([]*caller, l.callers)
	for i := range callers {
		if i%callersPerConn > 0 {
			callers[i] = &caller{load: l, client: callers[i-1].client, number: i}
			continue
		}
		conn, err := dial(l.addr)
		if err != nil {
			return result{}, err
		}
		defer conn.Close()
		callers[i] = &caller{load: l, client: cospb.NewChiefOfStateServiceClient(conn), number: i}
	}
	if err := callers[0].send(ctx); err != nil { // waits until the server is ready
		return result{}, err
	}
	return l.runCallers(ctx, callers)
}

// runCallers runs all callers concurrently until the duration or the command count is reached.
func (l *load) runCallers(ctx context.Context, callers []*caller) (result, error) {
	start := time.Now()
	l.from = start
	done := func() bool { return l.sent.Add(1) >= l.count } // run has already sent one
	if l.count == 0 {
		l.from = start.Add(l.warmup)
		until := l.from.Add(l.measure)
		done = func() bool { return !time.Now().Before(until) }
	}
	failed := make([]error, len(callers))
	var working sync.WaitGroup
	for i, c := range callers {
		working.Go(func() {
			for failed[i] == nil && !done() {
				failed[i] = c.send(ctx)
			}
		})
	}
	working.Wait()
	return sum(callers, time.Since(l.from)), errors.Join(failed...)
}

// send sends one command and waits for the response.
func (c *caller) send(ctx context.Context) error {
	own := int(c.answered) % (c.entities / c.callers)
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	q := &cospb.ProcessCommandRequest{EntityId: fmt.Sprintf("entity-%d-%d", c.number, own), Command: c.command}
	start := time.Now()
	if _, err := c.client.ProcessCommand(ctx, q, grpc.WaitForReady(true)); err != nil {
		return err
	}
	c.answered++
	if !c.from.IsZero() && !start.Before(c.from) {
		c.latencies = append(c.latencies, time.Since(start))
	}
	return nil
}

func sum(callers []*caller, took time.Duration) (r result) {
	var all []time.Duration
	for _, c := range callers {
		r.Answered += c.answered
		all = append(all, c.latencies...)
	}
	if len(all) == 0 {
		return r
	}
	slices.Sort(all)
	ms := func(part int) float64 { return all[len(all)*part/100].Seconds() * 1000 }
	r.Rate, r.P50, r.P99 = float64(len(all))/took.Seconds(), ms(50), ms(99)
	return r
}
