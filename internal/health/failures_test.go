package health

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
)

var commands = Operation{Code: CommandsFailing, Subject: "cart", Failures: "failed commands"}

// TestSustainedFailures simulates 20 minutes of requests, and checks the first and the last second with a problem.
func TestSustainedFailures(t *testing.T) {
	never := func(int) bool { return false }
	always := func(int) bool { return true }
	before := func(end int) func(int) bool { return func(s int) bool { return s < end } }
	every := func(n int) func(int) bool { return func(s int) bool { return s%n == 0 } }
	for name, c := range map[string]struct {
		fails, succeeds func(second int) bool
		from, until     int
		severity        Severity
	}{
		"short outage":          {fails: before(55), succeeds: never},
		"two failovers":         {fails: func(s int) bool { return s < 5 || s/5 == 20 }, succeeds: never},
		"occasional failures":   {fails: every(45), succeeds: always},
		"outage and recovery":   {before(100), func(s int) bool { return s >= 100 }, 60, 129, Error},
		"callers give up":       {before(100), never, 60, 129, Error},
		"infrequent caller":     {every(300), never, 600, 1199, Error},
		"most requests succeed": {every(10), always, 60, 1199, Warning},
	} {
		now := clock.NewManual(time.Unix(1e9, 0))
		r := NewRegistry(now, time.Minute)
		var from, until int
		for second := range 1200 {
			if c.fails(second) {
				r.Failed(commands, 1, func() string { return "no handler" })
			}
			if c.succeeds(second) {
				r.Succeeded(commands)
			}
			for _, p := range r.Problems() {
				if from == 0 {
					from = second
				} else if until != second-1 {
					t.Errorf("%s: the problem was absent from %d s to %d s", name, until, second)
				}
				until = second
				if p.Severity != c.severity {
					t.Fatalf("%s: after %d s: %+v", name, second, p)
				}
			}
			now.Advance(time.Second)
		}
		if from != c.from || until != c.until {
			t.Errorf("%s: reported from %d s to %d s, want %d s to %d s", name, from, until, c.from, c.until)
		}
	}
}

// BenchmarkSucceeded measures what each successful request pays.
func BenchmarkSucceeded(b *testing.B) {
	r := NewRegistry(clock.System(), time.Minute)
	succeed := func(b *testing.B) {
		for b.Loop() {
			r.Succeeded(commands)
		}
	}
	b.Run("healthy", succeed)
	r.Failed(commands, 1, func() string { return "" })
	b.Run("after a failure", succeed)
}
