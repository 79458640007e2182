package main

import (
	"math"
	"slices"
)

const (
	// threshold is the lowest acceptable ratio of the candidate's rate to the base's.
	threshold = 0.9
	// significance is the highest probability of a chance result that a sign test accepts. Five of five rounds meet it.
	significance = 0.04

	initialRounds = 5
	// extraRounds is how many rounds an unsettled path gets at a time.
	extraRounds = 3
	// confirmRounds is how many rounds a suspect path gets at least, if the budget allows.
	confirmRounds = 8
	maxRounds     = 21
	// maxFailures is how many failed rounds end the measurement of a path.
	maxFailures = 2
)

// Exit statuses.
const (
	exitPassed    = 0
	exitRegressed = 1
	exitUndecided = 2
)

type verdict string

const (
	passed       verdict = "ok"
	regressed    verdict = "REGRESSED"
	inconclusive verdict = "INCONCLUSIVE"
	failed       verdict = "FAILED"
)

// side identifies one of the two builds.
type side int

const (
	base side = iota
	candidate
)

func (s side) String() string { return [...]string{"base", "candidate"}[s] }

// result holds the samples of one path.
type result struct {
	path     *path
	rates    [2][]float64 // by side and round; only complete rounds
	failures []error
}

// ratios returns the candidate's rate divided by the base's, for each round. The two samples of a round are taken back
// to back, so slow changes in the machine's load cancel out.
func (r *result) ratios() []float64 {
	ratios := make([]float64, len(r.rates[base]))
	for i := range ratios {
		ratios[i] = r.rates[candidate][i] / r.rates[base][i]
	}
	return ratios
}

// verdict classifies a path. It passes if its median ratio reaches the threshold. Below that, it has regressed if the
// candidate was slower in significantly many rounds; otherwise noise can explain the median. A path with a failed
// measurement or too few rounds never passes.
func (r *result) verdict() verdict {
	ratios := r.ratios()
	enough, low := len(ratios) >= initialRounds, median(ratios) < threshold
	switch {
	case enough && low && significant(countBelow(ratios, 1), len(ratios)):
		return regressed
	case len(r.failures) > 0:
		return failed
	case !enough || low:
		return inconclusive
	}
	return passed
}

// settled reports whether more rounds are pointless: significantly many are on one side of the threshold, or a limit
// has been reached.
func (r *result) settled() bool {
	ratios := r.ratios()
	n, below := len(ratios), countBelow(ratios, threshold)
	return len(r.failures) >= maxFailures || n >= maxRounds || significant(n-below, n) || n >= confirmRounds && significant(below, n)
}

// suspect reports whether the path would not pass on its current ratios.
func (r *result) suspect() bool {
	ratios := r.ratios()
	return len(ratios) < initialRounds || median(ratios) < threshold
}

func countBelow(values []float64, limit float64) (n int) {
	for _, v := range values {
		if v < limit {
			n++
		}
	}
	return n
}

// significant is a one-sided sign test: it reports whether k or more heads in n coin tosses are unlikely.
func significant(k, n int) bool {
	tail, ways := 0.0, 1.0
	for i := n; i >= k; i-- {
		tail += ways
		ways *= float64(i) / float64(n-i+1)
	}
	return math.Ldexp(tail, -n) <= significance
}

// median returns NaN for no values.
func median(values []float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
