package main

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
)

// report prints the results and returns the exit status. In short mode a path that could be measured has no verdict.
func report(w io.Writer, results []*result, short bool) int {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "path\tunit\tbase\tcandidate\tratio\trounds\tverdict")
	counts := map[verdict]int{}
	for _, r := range results {
		v, ratios := r.verdict(), r.ratios()
		if short && v == inconclusive && len(ratios) > 0 {
			v = "not compared"
		}
		counts[v]++
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%d\t%s\n", r.path.name, r.path.unit,
			summary(r.rates[base], 0), summary(r.rates[candidate], 0), summary(ratios, 2), len(ratios), v)
	}
	table.Flush()
	fmt.Fprintf(w, "\nValues are median (minimum..maximum). The ratio is candidate/base per round and must be at least %.2f.\n", threshold)
	for _, r := range results {
		if len(r.failures) > 0 {
			fmt.Fprintf(w, "%s failed on the %v\n", r.path.name, r.failures[0])
		}
	}
	if counts[inconclusive] > 0 {
		fmt.Fprintln(w, "Inconclusive paths had too few rounds or too much noise; repeat them with -only, or raise -budget.")
	}
	switch {
	case counts[regressed] > 0:
		return exitRegressed
	case counts[failed]+counts[inconclusive] > 0:
		return exitUndecided
	}
	return exitPassed
}

func summary(values []float64, decimals int) string {
	if len(values) == 0 {
		return "-"
	}
	return fmt.Sprintf("%.*f (%.*f..%.*f)", decimals, median(values), decimals, slices.Min(values), decimals, slices.Max(values))
}
