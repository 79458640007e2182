package declared

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// matches compares a variant of the writer with those of the reader that could accept it. It returns at least one.
func (c *comparison) matches(w *Variant, reader *Type) (matches []match) {
	c.spend(len(reader.Variants))
	var candidates []*Variant
	for _, r := range reader.Variants {
		if r.Class.includes(w.Class) && r.wire == w.wire {
			candidates = append(candidates, r)
		}
	}
	switch {
	case candidates == nil:
		return []match{{differences: []Difference{{Reason: OtherType, values: w.indefinite()}}}}
	case w.wire == wireEnum:
		return []match{c.matchNumberedValues(w, candidates[0])}
	case w.Enum != nil:
		return []match{c.matchValues(w.Enum, w.Class, candidates)}
	case w.Class == Boolean:
		return []match{c.matchValues([]string{"false", "true"}, Boolean, candidates)}
	case w.Class == Object:
		return c.matchObjects(w, candidates)
	}
	for _, r := range candidates {
		c.spend(nodeSteps)
		if w.Class == Array {
			matches = append(matches, c.matchArray(w, r))
		} else {
			matches = append(matches, matchScalar(w, r))
		}
	}
	return matches
}

// indefinite returns a noun phrase for any value of the variant's class and format.
func (v *Variant) indefinite() string {
	switch name := v.String(); {
	case v.wire != "":
		return "a Protobuf " + v.wire
	case v.Class == Null:
		return name
	case strings.ContainsAny(name[:1], "aeio"):
		return "an " + name
	default:
		return "a " + name
	}
}

func unknownValue(path, value string) Difference {
	return Difference{Path: path, Reason: UnknownValue, values: fmt.Sprintf("the value %.200s", value)}
}

func (c *comparison) matchValues(values []string, class Class, readers []*Variant) (m match) {
	for _, value := range values {
		c.spend(len(readers))
		accepts := func(r *Variant) bool { return r.acceptsScalar([]byte(value), class) }
		if !c.exhausted() && !slices.ContainsFunc(readers, accepts) {
			m.add(unknownValue("", value))
		}
	}
	return m
}

// matchNumberedValues compares two Protobuf enums.
func (c *comparison) matchNumberedValues(w, r *Variant) (m match) {
	c.spend(len(w.numbers))
	for _, number := range slices.Sorted(maps.Keys(w.numbers)) {
		name := w.Enum[w.numbers[number]]
		switch at, known := r.numbers[number]; {
		case !known:
			m.add(unknownValue("", name))
		case r.Enum[at] != name:
			m.add(Difference{Reason: Renamed, values: "the value " + name, other: r.Enum[at]})
		}
	}
	return m
}

// matchScalar compares strings, numbers or nulls that the writer does not enumerate. A refinement of the writer may be
// what the reader describes as an enum, a format or a bound, so those count only if the writer has its own.
func matchScalar(w, r *Variant) (m match) {
	switch {
	case r.Enum != nil && !w.Refined:
		m.add(Difference{Reason: OtherType, values: "an arbitrary " + w.String()})
	case !acceptsFormat(w, r) && w.Format != "":
		m.add(Difference{Reason: OtherType, values: w.indefinite()})
	case !acceptsFormat(w, r) && !w.Refined:
		m.add(Difference{Reason: OtherType, values: "a string without the format " + r.Format})
	default:
		m.compareBounds(w.bounds, r.bounds, w.Refined, "a number below %s", "a number above %s")
		m.compareBounds(w.length, r.length, w.Refined, "fewer than %s characters", "more than %s characters")
	}
	return m
}

func acceptsFormat(w, r *Variant) bool {
	if w.Class == String {
		return r.Format == "" || r.Format == w.Format || (r.Format == Decimal && isNumericFormat(w.Format))
	}
	losesDigits := w.Format == Decimal && r.Format != Decimal && r.Class == Number
	return !losesDigits
}

// compareBounds adds a difference for each end of w that exceeds r. below and above are the formats of their phrases.
func (m *match) compareBounds(w, r interval, isRefined bool, below, above string) {
	if w.low() < r.low() && (w.Min != nil || !isRefined) {
		m.add(Difference{Reason: OutOfBounds, values: fmt.Sprintf(below, formatBound(r.low(), math.Inf(-1)))})
	}
	if w.high() > r.high() && (w.Max != nil || !isRefined) {
		m.add(Difference{Reason: OutOfBounds, values: fmt.Sprintf(above, formatBound(r.high(), math.Inf(1)))})
	}
}

// formatBound formats the end of an interval. An exclusive bound is stored as the nearest number inside the interval,
// so the next one in the outward direction is used if it has far fewer digits.
func formatBound(bound, outward float64) string {
	inclusive := strconv.FormatFloat(bound, 'f', -1, 64)
	exclusive := strconv.FormatFloat(math.Nextafter(bound, outward), 'f', -1, 64)
	if len(exclusive)+2 < len(inclusive) {
		return "or equal to " + exclusive
	}
	return inclusive
}

func (c *comparison) matchArray(w, r *Variant) (m match) {
	m.compareBounds(w.length, r.length, w.Refined, "fewer than %s elements", "more than %s elements")
	positions := min(float64(max(len(w.Prefix), len(r.Prefix))+1), w.length.high(), r.length.high())
	for i := 0; float64(i) < positions && !c.exhausted(); i++ {
		m.children = append(m.children, c.edges(itemsStep, w.element(i), r.element(i))...)
	}
	return m
}

// matchObjects compares an object with the readers that accept its tags. If none does, the tag is the only difference.
func (c *comparison) matchObjects(w *Variant, readers []*Variant) (matches []match) {
	for _, f := range w.Fields {
		c.spend(1)
		tag := f.Type.only()
		if len(tag.Enum) != 1 || w.wire != "" || c.exhausted() {
			continue
		}
		c.spend(len(readers))
		readers = slices.DeleteFunc(readers, func(r *Variant) bool { return r.hasOtherTag(f.Name, tag.Enum[0]) })
		if len(readers) == 0 {
			return []match{{differences: []Difference{unknownValue(f.Name, tag.Enum[0])}}}
		}
	}
	for _, r := range readers {
		c.spend(nodeSteps + len(w.Fields) + len(r.Fields))
		if !c.exhausted() {
			matches = append(matches, c.matchObject(w, r))
		}
	}
	return matches
}

// hasOtherTag reports whether a field of an object is a constant other than value.
func (v *Variant) hasOtherTag(name, value string) bool {
	at, listed := v.field(name)
	if !listed {
		return false
	}
	values := v.Fields[at].Type.only().Enum
	return len(values) == 1 && values[0] != value
}

func (c *comparison) matchObject(w, r *Variant) (m match) {
	if w.isMap() && w.Values.IsOpaque() {
		return m
	}
	counterparts := pairFields(w, r)
	knownOneofs := map[int32]bool{}
	for i := range counterparts {
		knownOneofs[w.Fields[i].oneof] = w.Fields[i].oneof != 0
	}
	written := make([]*Field, len(r.Fields))
	for i, f := range w.Fields {
		switch at, listed := counterparts[i]; {
		case listed:
			written[at] = &w.Fields[i]
			m.children = append(m.children, c.edges(f.Name, f.Type, r.Fields[at].Type)...)
			if name := r.Fields[at].Name; name != f.Name {
				m.add(Difference{Path: f.Name, Reason: Renamed, other: name})
			}
		case r.isMap():
			m.children = append(m.children, c.edges(f.Name, f.Type, r.Values)...)
		default:
			m.add(Difference{Path: f.Name, Reason: UnknownField, Optional: !f.Required && !knownOneofs[f.oneof]})
		}
	}
	m.comparePresence(written, r.Fields)
	for i, f := range r.Fields {
		if f.Required && (written[i] == nil || !written[i].Required) {
			m.add(Difference{Path: f.Name, Reason: MissingField})
		}
		if written[i] == nil && w.isMap() {
			m.children = append(m.children, c.edges(f.Name, w.Values, f.Type)...)
		}
	}
	switch {
	case w.isMap() && r.isMap():
		m.children = append(m.children, c.edges(valuesStep, w.Values, r.Values)...)
	case w.isMap():
		m.add(Difference{Path: valuesStep, Reason: UnknownField})
	}
	return m
}

// comparePresence adds a difference for each Protobuf field that the reader may clear. written has the writer's
// counterpart of each field in read, or nil.
func (m *match) comparePresence(written []*Field, read []Field) {
	firstMembers := map[int32]*Field{} // by the reader's oneof
	for i, r := range read {
		switch w, first := written[i], firstMembers[r.oneof]; {
		case w == nil:
		case r.omitsDefault && !w.omitsDefault:
			m.add(Difference{Path: w.Name, Reason: Cleared, values: "an explicit default value"})
		case r.oneof == 0:
		case first == nil:
			firstMembers[r.oneof] = w
		case w.oneof == 0 || w.oneof != first.oneof:
			m.add(Difference{Path: w.Name, Reason: Cleared, other: first.Name})
		}
	}
}

// pairFields maps the indexes of w's fields to those of r's: by number in a message, and otherwise by name.
func pairFields(w, r *Variant) map[int]int {
	pairs := make(map[int]int, len(w.Fields))
	if w.wire == wireMessage {
		for number, i := range w.numbers {
			if at, listed := r.numbers[number]; listed {
				pairs[i] = at
			}
		}
		return pairs
	}
	for i, f := range w.Fields {
		if at, listed := r.field(f.Name); listed {
			pairs[i] = at
		}
	}
	return pairs
}
