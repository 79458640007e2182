package main

import (
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// simulate compares one path on a fake clock, where a sample takes a second. The base's rate is 1, and rate returns the
// candidate's for each of its samples.
func simulate(budget time.Duration, rate func(n int) (float64, error)) (r *result, order []side) {
	now, n := time.Unix(0, 0), 0
	c := comparison{rounds: initialRounds, deadline: now.Add(budget), now: func() time.Time { return now }, progress: io.Discard}
	c.reset = func() {}
	c.measure = func(_ *path, s side) (float64, error) {
		now, order = now.Add(time.Second), append(order, s)
		if s == base {
			return 1, nil
		}
		n++
		return rate(n - 1)
	}
	return c.run([]path{{name: "p"}})[0], order
}

// sequence returns the given rates and then repeats the last. A negative rate stands for an error.
func sequence(rates ...float64) func(int) (float64, error) {
	return func(n int) (float64, error) {
		if rate := rates[min(n, len(rates)-1)]; !(rate < 0) {
			return rate, nil
		}
		return 0, errors.New("failed")
	}
}

func TestVerdicts(t *testing.T) {
	for _, c := range []struct {
		name           string
		seconds        time.Duration
		rates          []float64
		want           verdict
		rounds, status int
	}{
		{"equal", 100, []float64{1}, passed, 5, 0},
		{"loss of exactly 10 %", 100, []float64{0.9}, passed, 5, 0},
		{"loss is confirmed", 100, []float64{0.89}, regressed, 8, 1},
		{"loss without time to confirm", 10, []float64{0.5}, regressed, 5, 1},
		{"one slow outlier", 100, []float64{0.1, 1}, passed, 8, 0},
		{"noise during all initial rounds", 100, []float64{0.5, 0.5, 0.5, 0.5, 0.5, 1}, passed, 19, 0},
		{"loss hidden by initial noise", 100, []float64{1, 1, 1, 0.7}, regressed, 14, 1},
		{"noise without time to repeat", 10, []float64{0.5, 1.2, 0.5, 1.2, 0.5}, inconclusive, 5, 2},
		{"too few rounds", 7, []float64{1}, inconclusive, 3, 2},
		{"always fails", 100, []float64{-1}, failed, 0, 2},
		{"fails once", 100, []float64{1, -1, 1}, failed, 5, 2},
		{"fails once and regressed", 100, []float64{-1, 0.5}, regressed, 8, 1},
		{"zero rate", 100, []float64{0}, failed, 0, 2},
		{"NaN rate", 100, []float64{math.NaN()}, failed, 0, 2},
		{"infinite rate", 100, []float64{math.Inf(1)}, failed, 0, 2},
	} {
		r, _ := simulate(c.seconds*time.Second, sequence(c.rates...))
		status := report(io.Discard, []*result{r}, false)
		if r.verdict() != c.want || len(r.ratios()) != c.rounds || status != c.status {
			t.Errorf("%s: %s after %d rounds with status %d, want %s after %d with %d",
				c.name, r.verdict(), len(r.ratios()), status, c.want, c.rounds, c.status)
		}
	}
}

func TestOrderAlternates(t *testing.T) {
	_, order := simulate(6*time.Second, sequence(1))
	if want := []side{base, candidate, candidate, base, base, candidate}; !slices.Equal(order, want) {
		t.Errorf("the order of samples is %v, want %v", order, want)
	}
}

func TestShortModeReportsFailures(t *testing.T) {
	for rate, want := range map[float64]int{0.5: exitPassed, -1: exitUndecided} {
		r, _ := simulate(2*time.Second, sequence(rate))
		if got := report(io.Discard, []*result{r}, true); got != want {
			t.Errorf("rate %v: status %d, want %d", rate, got, want)
		}
	}
}

// With 10 % noise per round, equal builds almost always pass and a 20 % loss is almost always flagged.
func TestVerdictsUnderNoise(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct {
		ratio float64
		want  verdict
	}{{1, passed}, {0.8, regressed}} {
		wrong := 0
		for range 1000 {
			r, _ := simulate(time.Minute, func(int) (float64, error) { return c.ratio * math.Exp(0.1*random.NormFloat64()), nil })
			if r.verdict() != c.want {
				wrong++
			}
		}
		if wrong > 5 {
			t.Errorf("true ratio %v: %d of 1000 verdicts are not %s", c.ratio, wrong, c.want)
		}
	}
}
