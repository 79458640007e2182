// Package rounds summarizes the rounds of a benchmark.
package rounds

import (
	"fmt"
	"slices"
)

// Summarize formats the median and the range of some values.
func Summarize(values []float64, digits int) string {
	sorted := slices.Sorted(slices.Values(values))
	last := len(sorted) - 1
	median := (sorted[last/2] + sorted[(last+1)/2]) / 2
	return fmt.Sprintf("%.*f (%.*f … %.*f)", digits, median, digits, sorted[0], digits, sorted[last])
}
