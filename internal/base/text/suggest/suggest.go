// Package suggest finds the name that a user probably meant, for "did you mean" hints in error messages.
package suggest

import "strings"

// maxWordLength is the longest word for which DidYouMean looks for a match, which takes quadratic time.
const maxWordLength = 256

// DidYouMean returns "; did you mean NAME?" for the known name that is closest to word, or "" if none is close enough
// to explain a typo. It ignores case, and treats keyPrefix and key-prefix as spellings of key_prefix.
func DidYouMean(word string, known []string) string {
	if len(word) > maxWordLength {
		return ""
	}
	best, bestDistance := "", max(2, len(word)/3)+1
	lower, joined := strings.ToLower(word), strings.ReplaceAll(word, "-", "")
	for _, k := range known {
		d := max(len(k)-len(word), len(word)-len(k)) // a lower bound of the distance
		if strings.EqualFold(joined, strings.ReplaceAll(k, "_", "")) {
			d = 0
		} else if d < bestDistance {
			d = Distance(lower, strings.ToLower(k))
		}
		if d < bestDistance && d < max(len(word), len(k)) { // at that distance, the names have nothing in common
			best, bestDistance = k, d
		}
	}
	if best == "" {
		return ""
	}
	return "; did you mean " + best + "?"
}

// Distance returns the number of insertions, deletions, substitutions and adjacent transpositions of bytes that turn a
// into b (the optimal string alignment distance).
func Distance(a, b string) int {
	before, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			substitution := last[j-1]
			if a[i-1] != b[j-1] {
				substitution++
			}
			row[j] = min(last[j]+1, row[j-1]+1, substitution)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last, row = last, row, before
	}
	return last[len(b)]
}
