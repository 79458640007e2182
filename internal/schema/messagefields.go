package schema

import (
	"iter"

	"google.golang.org/protobuf/reflect/protoreflect"
)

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
