package main

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"
)

// errStopped is returned for a sample that the deadline or an interrupt cut short. It is not a failure of the path.
var errStopped = errors.New("stopped")

// comparison schedules rounds within a time budget.
type comparison struct {
	measure  func(*path, side) (float64, error)
	reset    func() // stops the servers that measure has started
	rounds   int    // initial rounds; with fewer than initialRounds, no further ones follow
	deadline time.Time
	now      func() time.Time
	progress io.Writer
}

// run measures the initial rounds of each path, and spends the remaining time on unsettled paths, suspects first.
func (c *comparison) run(paths []path) []*result {
	var results []*result
	for i := range paths {
		results = append(results, &result{path: &paths[i]})
	}
	if !c.sweep(results, c.rounds) {
		return results
	}
	for c.rounds >= initialRounds {
		open := slices.DeleteFunc(slices.Clone(results), (*result).settled)
		if slices.ContainsFunc(open, (*result).suspect) {
			open = slices.DeleteFunc(open, func(r *result) bool { return !r.suspect() })
		}
		if len(open) == 0 || !c.sweep(open, extraRounds) {
			break
		}
	}
	return results
}

// sweep adds up to n rounds to each result. It returns false if it was stopped.
func (c *comparison) sweep(results []*result, n int) bool {
	for _, r := range results {
		if !c.series(r, n) {
			return false
		}
	}
	return true
}

// series adds up to n rounds to a result, on the same servers unless a round fails. It returns false if it was stopped.
func (c *comparison) series(r *result, n int) bool {
	defer c.reset()
	for want := len(r.rates[base]) + n; len(r.rates[base]) < want && !r.settled(); {
		switch err := c.round(r); {
		case errors.Is(err, errStopped):
			return false
		case err != nil:
			r.failures = append(r.failures, err)
			fmt.Fprintf(c.progress, "%s: %v\n", r.path.name, err)
			c.reset()
		default:
			ratios := r.ratios()
			fmt.Fprintf(c.progress, "%s: round %d, ratio %.2f\n", r.path.name, len(ratios), ratios[len(ratios)-1])
		}
	}
	return true
}

// round samples both builds, and records the samples only if both are valid.
func (c *comparison) round(r *result) error {
	order := []side{base, candidate}
	if len(r.rates[base])%2 == 1 {
		slices.Reverse(order)
	}
	var rates [2]float64
	for _, s := range order {
		if !c.now().Before(c.deadline) {
			return errStopped
		}
		rate, err := c.measure(r.path, s)
		if err == nil && (rate <= 0 || math.IsNaN(rate) || math.IsInf(rate, 0)) {
			err = fmt.Errorf("the measured rate is %v", rate)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s, err)
		}
		rates[s] = rate
	}
	for s, rate := range rates {
		r.rates[s] = append(r.rates[s], rate)
	}
	return nil
}
