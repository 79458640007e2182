//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"time"
)

const (
	rounds        = 5
	segmentBytes  = 4 << 20
	commitStreams = 64
	probeInterval = 100 * time.Millisecond
)

// smallSegments are the limits with which the smaller data sets also fill whole segments.
var smallSegments = []string{
	fmt.Sprint("--limits-segment-bytes=", segmentBytes), fmt.Sprint("--limits-commit-streams=", commitStreams),
	"--limits-commit-bytes=256KiB", "--limits-entry-bytes=256KiB", "--limits-event-bytes=128KiB",
	"--limits-state-bytes=64KiB", "--limits-reply-bytes=16KiB", "--limits-commit-events=256", "--limits-id-window=1s",
}

type sample struct {
	usage
	wait time.Duration // the longest of the unrelated calls, or the duration of an operation that runs alone
}

// compareSizes prints the cost of each operation at two sizes.
func compareSizes(ctx context.Context, c config) error {
	scheduleErasures(10 * time.Second)
	fmt.Println("| Operation | Stored | CPU, ms | Read, MB | Written, MB | Longest wait, ms |")
	fmt.Println("|---|---|--:|--:|--:|--:|")
	for _, set := range dataSets(c.rows) {
		set.operations = slices.DeleteFunc(set.operations, func(o operation) bool { return !c.only.MatchString(o.name) })
		if len(set.operations) == 0 {
			continue
		}
		if err := set.compare(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

func (set dataSet) compare(ctx context.Context, c config) error {
	dir, err := os.MkdirTemp(c.dir, "")
	if err != nil {
		return err
	}
	var subjects [2]*subject
	for i, size := range []int{set.size, 10 * set.size} {
		n, err := newNode(c.binary, dir, fmt.Sprint("n", size), smallSegments...)
		if err != nil {
			return err
		}
		defer n.stop()
		subjects[i] = &subject{node: n, size: size}
		if err := subjects[i].do(ctx, startWithCarts, set.store); err != nil {
			return fmt.Errorf("store %d %s: %w", size, set.unit, err)
		}
	}
	for _, o := range set.operations {
		var samples [2][rounds]sample
		for round := range rounds {
			for i, s := range subjects {
				s.round = round
				if samples[i][round], err = s.measure(ctx, o); err != nil {
					return fmt.Errorf("%s with %d %s: %w", o.name, s.size, set.unit, err)
				}
			}
		}
		fmt.Printf("| %s | %d → %d %s | %s | %s | %s | %s |\n", o.name, set.size, 10*set.size, set.unit,
			cell(samples, func(s sample) float64 { return s.CPU.Seconds() * 1e3 }),
			cell(samples, func(s sample) float64 { return float64(s.Read) / 1e6 }),
			cell(samples, func(s sample) float64 { return float64(s.Written) / 1e6 }),
			cell(samples, func(s sample) float64 { return s.wait.Seconds() * 1e3 }))
	}
	for _, s := range subjects {
		s.stop()
	}
	return os.RemoveAll(dir)
}

// cell formats the medians at both sizes, and their ratio.
func cell(samples [2][rounds]sample, value func(sample) float64) string {
	var medians [2]float64
	for i := range samples {
		var values []float64
		for _, s := range samples[i] {
			values = append(values, value(s))
		}
		slices.Sort(values)
		medians[i] = values[rounds/2]
	}
	return fmt.Sprintf("%.1f → %.1f (%.1f ×)", medians[0], medians[1], medians[1]/medians[0])
}

// do runs the actions that are not nil.
func (s *subject) do(ctx context.Context, actions ...action) error {
	for _, a := range actions {
		if a == nil {
			continue
		}
		if err := a(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func (s *subject) measure(ctx context.Context, o operation) (sample, error) {
	if err := s.do(ctx, settle, o.before); err != nil {
		return sample{}, err
	}
	before, err := s.usage()
	if err != nil {
		return sample{}, err
	}
	wait, err := s.run(ctx, o)
	if err != nil {
		return sample{}, err
	}
	after, err := s.usage()
	if err != nil {
		return sample{}, err
	}
	return sample{after.minus(before), wait}, s.do(ctx, o.after, settle)
}

func (s *subject) run(ctx context.Context, o operation) (wait time.Duration, err error) {
	if o.alone {
		start := time.Now()
		err := o.run(ctx, s)
		wait = time.Since(start)
		if err != nil || o.busy {
			return wait, err
		}
		return wait, s.settle(ctx)
	}
	t := newTraffic()
	t.add(ctx, probeInterval, func(ctx context.Context) error { return s.useCart(ctx, 0) })
	err = s.do(ctx, o.run, settle)
	w := t.stop()
	if err == nil && w.Failed > 0 {
		err = fmt.Errorf("%d of %d unrelated calls failed", w.Failed, w.Calls)
	}
	return w.Longest, err
}

func settle(ctx context.Context, s *subject) error { return s.settle(ctx) }

// startWithCarts starts the node with the view that the unrelated calls use.
func startWithCarts(ctx context.Context, s *subject) error {
	if err := s.start(ctx, s.node); err != nil {
		return err
	}
	if _, err := s.Append(ctx, saved("cart", 0, `{"n":0}`)); err != nil {
		return err
	}
	return s.applyView(ctx, "carts", "topic: cart, columns: {n: data.n}")
}

// useCart changes a cart and reads it back, which waits for the views' writer.
func (s *subject) useCart(ctx context.Context, cart int) error {
	n := rand.N(1 << 30)
	if _, err := s.Append(ctx, saved("cart", cart, `{"n":%d}`, n)); err != nil {
		return err
	}
	return expect(ctx, s.Client, n, "select n from carts where key = ?", key(cart))
}
