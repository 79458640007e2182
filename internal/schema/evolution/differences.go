package evolution

import (
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/schema/declared"
)

// maxSummarized limits the differences that one finding names.
const maxSummarized = 5

// IsCertain reports whether a difference was established, as opposed to a comparison that was abandoned.
func IsCertain(d declared.Difference) bool { return d.Reason != declared.TooComplex }

// ConcernsName reports whether a field was added, removed or renamed.
func ConcernsName(d declared.Difference) bool {
	return d.Reason == declared.UnknownField || d.Reason == declared.Renamed
}

// Select returns the wanted differences, or nil if there are none.
func Select(all []declared.Difference, wanted func(declared.Difference) bool) (selected []declared.Difference) {
	for _, d := range all {
		if wanted(d) {
			selected = append(selected, d)
		}
	}
	return selected
}

// Summarize describes the first differences, and counts the others.
func Summarize(all []declared.Difference, describe func(declared.Difference) string) string {
	var texts []string
	for _, d := range all[:min(len(all), maxSummarized)] {
		texts = append(texts, describe(d))
	}
	text := strings.Join(texts, " and ")
	if len(all) > maxSummarized {
		text += fmt.Sprintf(" (%d more differences)", len(all)-maxSummarized)
	}
	return text
}
