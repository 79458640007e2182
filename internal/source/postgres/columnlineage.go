package postgres

import (
	"slices"
)

// lineage records the columns of a table that has excluded columns. It is part of the checkpoint. Columns are
// identified by attribute number, which survives renames and is never reused.
type lineage struct {
	Table tableName `json:"table"`
	// Entries are the column names that exclude_columns listed when the lineage was last updated.
	Entries []string `json:"entries"`
	// Columns are ordered by attribute number and include dropped columns.
	Columns []attribute `json:"columns"`
	// Retired is a WAL position after which the table no longer has the selected name, or 0 while it has.
	Retired LSN `json:"retired"`
}

// attribute is the history of one column.
type attribute struct {
	Number int `json:"number"`
	// Name is the latest known name, and Former are the earlier ones.
	Name    string   `json:"name"`
	Former  []string `json:"former,omitempty"`
	Dropped bool     `json:"dropped,omitempty"`
	// Sent reports whether pgoutput sends the column, for transactions that commit at or after Since. It is unknown
	// for earlier transactions.
	Sent  bool `json:"sent"`
	Since LSN  `json:"since"`
	// ExcludedBy lists the entries of exclude_columns that have matched the column under any of its names.
	ExcludedBy []string `json:"excluded_by,omitempty"`
}

func (a *attribute) excluded() bool { return len(a.ExcludedBy) > 0 }

// knownAs reports whether the column has or ever had the given name.
func (a *attribute) knownAs(name string) bool {
	return a.Name == name || slices.Contains(a.Former, name)
}

// exclude records that the given entries of exclude_columns apply to the column.
func (a *attribute) exclude(entries ...string) {
	a.ExcludedBy = slices.Compact(slices.Sorted(slices.Values(slices.Concat(a.ExcludedBy, entries))))
}

// clone returns a copy that can be modified. The slices inside attributes are replaced, never modified in place.
func (l *lineage) clone() *lineage {
	c := *l
	c.Columns = slices.Clone(l.Columns)
	return &c
}

// names returns the names of the columns that exist.
func (l *lineage) names() (names []string) {
	for _, a := range l.Columns {
		if !a.Dropped {
			names = append(names, a.Name)
		}
	}
	return names
}

// excludedBy returns the entries that exclude a column of this name. An existing column decides; otherwise the name
// inherits from the excluded columns that once had it.
func (l *lineage) excludedBy(name string) (entries []string) {
	for _, a := range l.Columns {
		if a.Name == name && !a.Dropped {
			return a.ExcludedBy
		}
		if a.knownAs(name) {
			entries = append(entries, a.ExcludedBy...)
		}
	}
	return entries
}

// update merges the catalog's columns, read at or before WAL position now. It returns a reason if an excluded column
// was dropped and a new one added since the last update: the new one may have had the excluded name in between.
func (l *lineage) update(catalog []attribute, entries []string, now LSN) (suspicion string) {
	known := len(l.Columns)
	for len(l.Columns) < len(catalog) {
		l.Columns = append(l.Columns, attribute{Number: len(l.Columns) + 1, Dropped: true, Since: now})
	}
	var dropped []attribute
	added := ""
	for i := range l.Columns {
		a, current := &l.Columns[i], attribute{Dropped: true}
		if i < len(catalog) {
			current = catalog[i]
		}
		if current.Dropped && !a.Dropped && a.excluded() {
			dropped = append(dropped, *a)
		}
		if i >= known && !current.Dropped {
			a.exclude(l.excludedBy(current.Name)...)
		}
		if a.Sent != current.Sent || a.Since > now {
			a.Sent, a.Since = current.Sent, now
		}
		if a.Dropped = current.Dropped; a.Dropped {
			continue
		}
		if a.Name != current.Name && a.Name != "" && !slices.Contains(a.Former, a.Name) {
			a.Former = append(slices.Clone(a.Former), a.Name)
		}
		if a.Name = current.Name; slices.Contains(entries, a.Name) {
			a.exclude(a.Name)
		}
		if i >= known && !a.excluded() {
			added = a.Name
		}
	}
	for _, a := range dropped {
		if added != "" && !slices.Contains(l.names(), a.Name) {
			return "excluded column " + a.Name + " was dropped and column " + added + " was added"
		}
	}
	return ""
}

// release forgets entries that were removed from exclude_columns, and reports whether an existing column is captured
// as a result. A dropped column stays excluded until the stream, which is at position at, has passed its last value.
func (l *lineage) release(entries []string, at LSN) (released bool) {
	for i := range l.Columns {
		if a := &l.Columns[i]; a.excluded() && (!a.Dropped || a.Since <= at) {
			a.ExcludedBy = slices.DeleteFunc(slices.Clone(a.ExcludedBy), func(entry string) bool {
				return !slices.Contains(entries, entry)
			})
			released = released || !a.excluded() && !a.Dropped
		}
	}
	return released
}

// identify finds the attributes behind the columns of a Relation message, which has names but no attribute numbers.
// For each column it returns the candidates, as indexes into l.Columns. It returns nil if it cannot tell an excluded
// column from a captured one.
//
// Columns are sent in attribute order, so their position usually identifies them. Names are consulted only if columns
// were both added and dropped around the time of the commit.
func (l *lineage) identify(columns []Column, commit LSN) [][]int {
	for _, byName := range []bool{false, true} {
		candidates := l.align(columns, commit, byName)
		if candidates != nil && !slices.ContainsFunc(candidates, l.mixed) {
			return candidates
		}
	}
	return nil
}

// mixed reports whether some of the attributes are excluded and others are not.
func (l *lineage) mixed(indexes []int) bool {
	return slices.ContainsFunc(indexes, func(i int) bool {
		return l.Columns[i].excluded() != l.Columns[indexes[0]].excluded()
	})
}

// align returns, for each column, the attributes that it maps to in any order-preserving assignment that agrees with
// what is known to be sent. It returns nil if there is no such assignment.
func (l *lineage) align(columns []Column, commit LSN, byName bool) [][]int {
	skips := func(i int) bool { return !l.Columns[i].Sent || commit < l.Columns[i].Since }
	matches := func(i, c int) bool {
		a := &l.Columns[i]
		return c < len(columns) && (a.Sent || commit < a.Since) && (!byName || a.knownAs(columns[c].Name))
	}
	// completes[i][c] reports whether the attributes from i on can account for exactly the columns from c on.
	completes := make([][]bool, len(l.Columns)+1)
	for i := len(l.Columns); i >= 0; i-- {
		completes[i] = make([]bool, len(columns)+1)
		for c := range completes[i] {
			if i == len(l.Columns) {
				completes[i][c] = c == len(columns)
			} else {
				completes[i][c] = skips(i) && completes[i+1][c] || matches(i, c) && completes[i+1][c+1]
			}
		}
	}
	if !completes[0][0] {
		return nil
	}
	candidates, reached := make([][]int, len(columns)), []int{0}
	for i := range l.Columns {
		var next []int
		for _, c := range reached {
			if skips(i) && completes[i+1][c] {
				next = append(next, c)
			}
			if matches(i, c) && completes[i+1][c+1] {
				next, candidates[c] = append(next, c+1), append(candidates[c], i)
			}
		}
		reached = slices.Compact(next)
	}
	return candidates
}
