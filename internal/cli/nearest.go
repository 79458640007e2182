package cli

import "slices"

// nearest returns up to three likely corrections for name, best first. A candidate matches if name has at least 3 bytes
// and is a prefix of it, or if its edit distance is at most a third of name's length (at least 1 and at most 3).
func nearest(name string, names []string) []string {
	type candidate struct {
		name     string
		distance int
	}
	var found []candidate
	allowed := min(max(len(name)/3, 1), 3)
	for _, n := range names {
		d := editDistance(name, n)
		if d <= allowed || len(name) >= 3 && len(n) > len(name) && n[:len(name)] == name {
			found = append(found, candidate{n, d})
		}
	}
	slices.SortStableFunc(found, func(a, b candidate) int { return a.distance - b.distance })
	var near []string
	for _, c := range found[:min(len(found), 3)] {
		near = append(near, c.name)
	}
	return near
}

// editDistance returns the number of insertions, deletions, substitutions and adjacent transpositions of bytes that
// turn a into b.
func editDistance(a, b string) int {
	before, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			row[j] = min(last[j]+1, row[j-1]+1, last[j-1]+differs(a[i-1], b[j-1]))
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, last, row = last, row, before
	}
	return last[len(b)]
}

func differs(a, b byte) int {
	if a == b {
		return 0
	}
	return 1
}
