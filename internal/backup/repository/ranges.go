package repository

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Range is an interval of time that includes both ends.
type Range struct{ From, To time.Time }

// Ranges returns the times for which Plan succeeds, oldest first.
func (c *Catalog) Ranges() (ranges []Range) {
	changes := c.possibleChanges()
	restorable := false
	for _, at := range slices.Sorted(maps.Keys(changes)) {
		if restorable && !changes[at] {
			continue
		}
		t := time.Unix(0, at).UTC()
		_, err := c.plan(Target{Time: t})
		switch {
		case err == nil && !restorable:
			ranges = append(ranges, Range{From: t, To: c.Time})
		case err != nil && restorable:
			ranges[len(ranges)-1].To = t.Add(-time.Nanosecond)
		}
		restorable = err == nil
	}
	return ranges
}

// Gaps returns the intervals between ranges.
func Gaps(ranges []Range) (gaps []Range) {
	for i := 1; i < len(ranges); i++ {
		gaps = append(gaps, Range{From: ranges[i-1].To.Add(time.Nanosecond), To: ranges[i].From.Add(-time.Nanosecond)})
	}
	return gaps
}

// changes holds the times, in Unix nanoseconds, at which a range can begin. The value is true if a gap can begin there
// too. A healthy timeline has few such times, so Ranges computes few plans.
type changes map[int64]bool

func (c changes) add(at int64, gap bool) { c[at] = c[at] || gap }

func (c *Catalog) possibleChanges() changes {
	found := changes{nanos(c.Since): false}
	for i, m := range c.Metas {
		previous := &c.Metas[max(i-1, 0)]
		differs := !slices.Equal(m.Chains, previous.Chains)
		found.add(nanos(m.Time), differs || m.Damaged || m.Time.Before(previous.Time))
		if differs {
			found.add(nanos(previous.Until)+1, true)
		}
	}
	for _, chain := range c.Chains {
		chain.addPossibleChanges(found)
	}
	return found
}

func (c *Chain) addPossibleChanges(found changes) {
	found.add(nanos(c.End.Through)+1, true)
	for _, b := range c.Breaks {
		found.add(nanos(b.Through)+1, true)
	}
	var intact []Span // the objects with original entries
	original := func(s Span, damaged bool) {
		if damaged {
			found.add(s.FirstTime, true)
		} else {
			intact = append(intact, s)
		}
	}
	for _, s := range c.Segments {
		found.add(s.LastTime, false)
		if s.Generation == 0 {
			original(s.Span, s.Damaged)
		}
	}
	for _, chunk := range c.Chunks {
		original(chunk.Span, chunk.Damaged)
	}
	// A gap can begin at the last recorded time before entries that no intact object contains.
	slices.SortFunc(intact, func(a, b Span) int { return cmp.Compare(a.First, b.First) })
	var reached Span
	holes := len(intact) == 0 || len(c.Breaks) > 0
	for i, s := range intact {
		reached.Last, reached.LastTime = max(reached.Last, s.Last), max(reached.LastTime, s.LastTime)
		if reached.Last < c.End.Index && (i == len(intact)-1 || intact[i+1].First > reached.Last+1) {
			found.add(reached.LastTime, true)
			holes = true
		}
	}
	for _, m := range c.Marks {
		found.add(nanos(m.Time), holes)
		found.add(m.Recorded, true)
	}
}
