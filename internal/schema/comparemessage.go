package schema

import (
	"fmt"
	"iter"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// BreakingChanges lists the differences that make next decode existing data differently. Fields and messages may be
// renamed, because names are not encoded.
func (m *Message) BreakingChanges(next *Message) []Change {
	return compareMessages(m.descriptor, next.descriptor, false)
}

// ForwardBreakingChanges lists the values that next allows and that a reader who knows only m does not expect.
func (m *Message) ForwardBreakingChanges(next *Message) []Change {
	return compareMessages(next.descriptor, m.descriptor, true)
}

// compareMessages lists the incompatible differences between two versions of a message. If enumsOnly is set, it reports
// only the enum values of was that now lacks.
func compareMessages(was, now protoreflect.MessageDescriptor, enumsOnly bool) []Change {
	c := messageComparison{seen: map[messagePair]bool{}, enumsOnly: enumsOnly, meter: meter{maxCompareSteps}}
	if c.messages(root, was, now); c.exhausted() {
		return []Change{tooComplexToCompare}
	}
	return c.changes
}

// messagePair holds the names of the old and the new version of a message.
type messagePair = [2]protoreflect.FullName

// Fields returns the JSON names of the message's fields.
func (m *Message) Fields() (names []string) {
	for i := range m.descriptor.Fields().Len() {
		names = append(names, m.descriptor.Fields().Get(i).JSONName())
	}
	return names
}

// Renamed returns the old paths of the fields that have a different JSON name in next, except for fields inside lists.
// If there are too many paths to list, it returns the root, which stands for all fields.
func (m *Message) Renamed(next *Message) []string {
	r := renames{meter: meter{maxCompareSteps}, above: map[protoreflect.FullName]bool{}}
	if r.collect(root, m.descriptor, next.descriptor); r.exhausted() {
		return []string{root}
	}
	return r.paths
}

// renames collects the paths of renamed fields. The number of paths can be exponential in the number of messages.
type renames struct {
	meter
	above map[protoreflect.FullName]bool // the messages on the current path
	paths []string
}

// collect adds the renamed fields of the message at path, and of the messages nested in it.
func (r *renames) collect(path string, was, now protoreflect.MessageDescriptor) {
	if r.above[was.FullName()] || !r.reachable(was, now, map[messagePair]bool{}) {
		return
	}
	r.above[was.FullName()] = true
	defer delete(r.above, was.FullName())
	for f, next := range commonFields(was, now) {
		switch at := memberPath(path, f.JSONName()); {
		case !r.spend(pairSteps(at)):
			return
		case next.JSONName() != f.JSONName():
			r.paths = append(r.paths, at)
		case singularMessages(f, next):
			r.collect(at, f.Message(), next.Message())
		}
	}
}

// reachable reports whether a message, or one nested in it, has a renamed field.
func (r *renames) reachable(was, now protoreflect.MessageDescriptor, seen map[messagePair]bool) bool {
	pair := messagePair{was.FullName(), now.FullName()}
	if seen[pair] || !r.spend(pairSteps("")+was.Fields().Len()) {
		return false
	}
	seen[pair] = true
	for f, next := range commonFields(was, now) {
		if next.JSONName() != f.JSONName() || singularMessages(f, next) && r.reachable(f.Message(), next.Message(), seen) {
			return true
		}
	}
	return false
}

// commonFields yields the fields that have the same number in both messages.
func commonFields(was, now protoreflect.MessageDescriptor) iter.Seq2[protoreflect.FieldDescriptor, protoreflect.FieldDescriptor] {
	return func(yield func(f, next protoreflect.FieldDescriptor) bool) {
		for i := range was.Fields().Len() {
			f := was.Fields().Get(i)
			if next := now.Fields().ByNumber(f.Number()); next != nil && !yield(f, next) {
				return
			}
		}
	}
}

// singularMessages reports whether both versions of a field hold a single message, as opposed to a list or map.
func singularMessages(f, next protoreflect.FieldDescriptor) bool {
	return f.Message() != nil && next.Message() != nil && f.Cardinality() != protoreflect.Repeated
}

// messageComparison compares a Protobuf message with its replacement.
type messageComparison struct {
	changes []Change
	meter
	seen      map[messagePair]bool
	enumsOnly bool // report only enum values that one side lacks
}

// add records a breaking change, with descriptions of the old and the new definition.
func (c *messageComparison) add(path, was, now string) {
	if c.spend(pairSteps(path)) {
		c.changes = append(c.changes, Change{Field: path, Was: was, Now: now})
	}
}

// messages compares two versions of the message at path, matching their fields by number.
func (c *messageComparison) messages(path string, was, now protoreflect.MessageDescriptor) {
	pair := messagePair{was.FullName(), now.FullName()}
	if c.seen[pair] || !c.spend(pairSteps(path)*(1+was.Fields().Len()+now.Fields().Len())) {
		return
	}
	c.seen[pair] = true
	for i := range was.Fields().Len() {
		f := was.Fields().Get(i)
		next := now.Fields().ByNumber(f.Number())
		at := memberPath(path, string(f.Name()))
		switch {
		case next != nil:
			c.fields(at, f, next)
		case !c.enumsOnly && !now.ReservedRanges().Has(f.Number()):
			c.add(at, kindOf(f), fmt.Sprintf("removed; add `reserved %d;` so that its number is not reused",
				f.Number()))
		}
	}
	for i := range now.Fields().Len() {
		f := now.Fields().Get(i)
		at := memberPath(path, string(f.Name()))
		switch {
		case c.enumsOnly || was.Fields().ByNumber(f.Number()) != nil:
		case was.ReservedRanges().Has(f.Number()):
			c.add(at, fmt.Sprintf("the number %d was reserved", f.Number()), kindOf(f))
		case f.Cardinality() == protoreflect.Required:
			c.add(at, "none", kindOf(f))
		}
	}
}

// fields compares two versions of a field that have the same number.
func (c *messageComparison) fields(path string, was, now protoreflect.FieldDescriptor) {
	if kindOf(was) != kindOf(now) && !c.enumsOnly {
		c.add(path, kindOf(was), kindOf(now))
		return
	}
	switch {
	case was.Message() != nil && now.Message() != nil:
		c.messages(path, was.Message(), now.Message())
	case was.Enum() != nil && now.Enum() != nil:
		for i := range was.Enum().Values().Len() {
			v := was.Enum().Values().Get(i)
			if now.Enum().Values().ByNumber(v.Number()) == nil && !now.Enum().ReservedRanges().Has(v.Number()) {
				c.add(path, "has "+string(v.Name()), "has no value with number "+fmt.Sprint(v.Number()))
			}
		}
	}
}

// kindOf describes a field's type, for example "repeated int64" or "required string".
func kindOf(f protoreflect.FieldDescriptor) string {
	switch {
	case f.IsMap():
		return "map"
	case f.Cardinality() == protoreflect.Optional:
		return f.Kind().String()
	}
	return f.Cardinality().String() + " " + f.Kind().String()
}
