package statediff

import (
	"iter"
	"maps"
	"slices"
)

// Difference is a value that differs between two states. Before and After are each decoded JSON, Absent, or the bytes
// of an undecodable state.
type Difference struct {
	Path          Path
	Before, After any
}

// Absent is the value of a member or element that only the other state has.
type Absent struct{}

// Differences yields at least one difference unless the verdict is Equal. It visits members in the order of their
// names, and pairs the elements of arrays by index. An undecodable state differs as a whole.
func (r Result) Differences() iter.Seq[Difference] {
	return func(yield func(Difference) bool) {
		switch r.Verdict {
		case Undecodable:
			yield(Difference{Before: r.before, After: r.after})
		case Reordered, Different:
			w := walker{strictness: r.strictness, yield: yield}
			w.walk(r.before, r.after)
		}
	}
}

func (s Strictness) equal(a, b any) bool {
	w := walker{strictness: s, yield: func(Difference) bool { return false }}
	return w.walk(a, b)
}

// walker visits two values in parallel. Its methods return false as soon as yield does.
type walker struct {
	strictness Strictness
	yield      func(Difference) bool
	path       Path
}

func (w *walker) walk(before, after any) bool {
	switch x := before.(type) {
	case map[string]any:
		if y, ok := after.(map[string]any); ok {
			return w.walkObjects(x, y)
		}
	case []any:
		if y, ok := after.([]any); ok {
			return w.walkArrays(x, y)
		}
	}
	if before == after || w.strictness.normalize(before) == w.strictness.normalize(after) {
		return true
	}
	return w.yield(Difference{slices.Clone(w.path), before, after})
}

func (w *walker) walkObjects(x, y map[string]any) bool {
	names := slices.AppendSeq(slices.Collect(maps.Keys(x)), maps.Keys(y))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if !w.descend(name, memberOf(x, name), memberOf(y, name)) {
			return false
		}
	}
	return true
}

func (w *walker) walkArrays(x, y []any) bool {
	for i := range max(len(x), len(y)) {
		if !w.descend(AnyElement, elementOf(x, i), elementOf(y, i)) {
			return false
		}
	}
	return true
}

func (w *walker) descend(step string, before, after any) bool {
	w.path = append(w.path, step)
	more := w.walk(before, after)
	w.path = w.path[:len(w.path)-1]
	return more
}

func memberOf(object map[string]any, name string) any {
	if value, ok := object[name]; ok {
		return value
	}
	return Absent{}
}

func elementOf(array []any, i int) any {
	if i < len(array) {
		return array[i]
	}
	return Absent{}
}
