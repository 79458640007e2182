// Package overlap finds the changes that both Committed and Gesta have captured while an ingestable was handed over.
//
// Committed's entities carry no upstream position, so the end of its log is matched by content with the start of
// Gesta's capture. The two may order a transaction's keys differently, and split a large one at different rows.
package overlap

// Commit holds the digest of the last change of each key in one commit. It is not empty.
type Commit map[string]Digest

// Match describes a prefix of the captured commits.
type Match struct {
	// Commits is the number of whole commits. Keys lists the changes of the next commit that also belong to the prefix.
	Commits int
	Keys    Commit
	// Ambiguous is set if most of the prefix also occurs elsewhere, so that the match may be a coincidence.
	Ambiguous bool
}

// IsEmpty reports whether no change has matched.
func (m Match) IsEmpty() bool { return m.Commits == 0 && len(m.Keys) == 0 }

// Find returns the longest prefix of captured that imported ends with.
func Find(imported, captured []Commit) (best Match) {
	length, second := 0, 0 // the imported commits that match at the best start, and at any other
	for start := range imported {
		m, n := commonPrefix(imported[start:], captured)
		if length == 0 && start+n == len(imported) {
			best, length = m, n
		} else {
			second = max(second, n)
		}
		if length > 0 && 2*second > length {
			best.Ambiguous = true
			break
		}
	}
	return best
}

// commonPrefix returns how many imported commits captured starts with. The match is valid only if that is all of them.
func commonPrefix(imported, captured []Commit) (m Match, n int) {
	for n, rest := range imported {
		for len(rest) > 0 {
			if m.Commits == len(captured) {
				return m, n
			}
			next, left := captured[m.Commits], Commit{}
			if m.Keys == nil {
				m.Keys = Commit{}
			}
			for key, digest := range rest {
				_, used := m.Keys[key]
				if other, has := next[key]; has && !used && other == digest {
					m.Keys[key] = digest
				} else {
					left[key] = digest
				}
			}
			switch {
			case len(m.Keys) == len(next):
				m = Match{Commits: m.Commits + 1}
			case len(left) > 0:
				return m, n
			}
			rest = left
		}
	}
	return m, len(imported)
}

// IsPossible reports whether imported may have the first captured commit in a form that Find does not recognize.
func IsPossible(imported, captured []Commit) bool {
	if len(captured) == 0 {
		return false
	}
	for _, commit := range imported {
		for key := range commit {
			if _, has := captured[0][key]; has {
				return true
			}
		}
	}
	return false
}
