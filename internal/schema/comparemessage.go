package schema

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// BreakingChanges lists the differences that make next decode existing data differently, or change its JSON form. It
// applies the WIRE_JSON rules of buf breaking to the types that the message can contain, with two exceptions:
//
//   - An integer cannot change between signed and unsigned, because stored values would change.
//   - The name of a removed field or enum value need not be reserved, because stored data contains only its number.
func (m *Message) BreakingChanges(next *Message) []Change { return compareMessages(m, next, false) }

// ForwardBreakingChanges lists the values that next allows and that a reader who knows only m does not expect.
func (m *Message) ForwardBreakingChanges(next *Message) []Change {
	return compareMessages(next, m, true)
}

// compareMessages lists the incompatible differences between two versions of a message. If enumsOnly is set, it reports
// only the enum values of was that now lacks.
func compareMessages(was, now *Message, enumsOnly bool) []Change {
	c := messageComparison{
		was: was.set.declarations(), now: now.set, seen: map[messagePair]bool{}, enumsOnly: enumsOnly, meter: meter{maxCompareSteps},
	}
	c.compare(root, "the package ", was.descriptor.ParentFile().Package(), now.descriptor.ParentFile().Package())
	if c.messages(root, was.descriptor, now.descriptor); c.exhausted() {
		return []Change{tooComplexToCompare}
	}
	return c.changes
}

// messageComparison compares a Protobuf message with its replacement.
type messageComparison struct {
	was     declarations
	now     *Set
	changes []Change
	meter
	seen      map[messagePair]bool // the messages and enums already compared
	enumsOnly bool                 // report only enum values that one side lacks
}

// record records a breaking change, with descriptions of the old and the new definition.
func (c *messageComparison) record(path, was, now string) {
	if c.spend(pairSteps(path) + len(was) + len(now)) {
		c.changes = append(c.changes, Change{Field: path, Old: was, New: now})
	}
}

// add records a change that breaks backward compatibility.
func (c *messageComparison) add(path, was, now string) {
	if !c.enumsOnly {
		c.record(path, was, now)
	}
}

// compare records a change if a property has different values, and reports whether they are equal.
func (c *messageComparison) compare(path, property string, was, now any) bool {
	if was != now {
		c.add(path, property+fmt.Sprint(was), property+fmt.Sprint(now))
	}
	return was == now
}

// visit reports whether two types with the given total number of members still have to be compared.
func (c *messageComparison) visit(path string, was, now protoreflect.Descriptor, members int) bool {
	pair := messagePair{was.FullName(), now.FullName()}
	if c.seen[pair] || !c.spend(pairSteps(path)*(1+members)) {
		return false
	}
	c.seen[pair] = true
	return true
}

// messages compares two versions of the message at path, matching their fields by number.
func (c *messageComparison) messages(path string, was, now protoreflect.MessageDescriptor) {
	if !c.visit(path, was, now, was.Fields().Len()+now.Fields().Len()) {
		return
	}
	for i := range was.Fields().Len() {
		f := was.Fields().Get(i)
		at := memberPath(path, string(f.Name()))
		switch next, named := now.Fields().ByNumber(f.Number()), now.Fields().ByName(f.Name()); {
		case named != nil && named != next:
			c.compare(at, "field number ", f.Number(), named.Number())
		case next != nil:
			c.fields(at, f, next)
		case f.Cardinality() == protoreflect.Required:
			c.add(at, kindOf(f), "removed, but older consumers require it")
		case !now.ReservedRanges().Has(f.Number()):
			c.add(at, kindOf(f), removedUnreserved(int64(f.Number())))
		}
	}
	for i := range now.Fields().Len() {
		if f := now.Fields().Get(i); f.Cardinality() == protoreflect.Required && was.Fields().ByNumber(f.Number()) == nil {
			c.add(memberPath(path, string(f.Name())), "none", kindOf(f))
		}
	}
	for _, x := range c.was.extensions[was.FullName()] {
		if next, err := c.now.types.FindExtensionByNumber(now.FullName(), x.Number()); err == nil {
			c.fields(memberPath(path, x.JSONName()), x, next.TypeDescriptor())
		}
	}
	c.reservedNumbers(path, fieldRanges(was), fieldRanges(now))
	c.reservedNames(path, was.ReservedNames(), now.ReservedNames())
	c.jsonSupport(path, was, now)
	if was.FullName() == anyMessage {
		c.contentsOfAny(path)
	}
}

func removedUnreserved(number int64) string {
	return fmt.Sprintf("removed; add `reserved %d;` so that its number is not reused", number)
}

// contentsOfAny compares all messages that both versions define, because an Any can contain each of them.
func (c *messageComparison) contentsOfAny(path string) {
	for _, was := range c.was.messages {
		if now, ok := c.now.message(string(was.FullName())); ok {
			c.messages(fmt.Sprintf("%s(%s)", path, was.FullName()), was, now.Descriptor())
		}
	}
}

// fields compares two versions of a field that have the same number.
func (c *messageComparison) fields(path string, was, now protoreflect.FieldDescriptor) {
	if !c.compare(path, "", kindOf(was), kindOf(now)) {
		return
	}
	if c.compare(path, "named ", was.Name(), now.Name()) {
		c.compare(path, "the JSON name ", was.JSONName(), now.JSONName())
	}
	c.compare(path, "", oneofOf(was), oneofOf(now))
	c.compare(path, "the default ", defaultOf(was), defaultOf(now))
	if !was.IsMap() {
		c.types(path, was, now)
		return
	}
	c.compare(path, "keys of type ", was.MapKey().Kind(), now.MapKey().Kind())
	if c.compare(path, "values of type ", was.MapValue().Kind(), now.MapValue().Kind()) {
		c.types(path, was.MapValue(), now.MapValue())
	}
}

// types compares the message or enum types of two fields of the same kind. An enum may move to another scope.
func (c *messageComparison) types(path string, was, now protoreflect.FieldDescriptor) {
	switch {
	case was.Message() != nil && c.compare(path, "message ", was.Message().FullName(), now.Message().FullName()):
		c.messages(path, was.Message(), now.Message())
	case was.Enum() != nil && c.compare(path, "enum ", was.Enum().Name(), now.Enum().Name()):
		c.enums(path, was.Enum(), now.Enum())
	}
}

// enums compares two versions of the enum at path.
func (c *messageComparison) enums(path string, was, now protoreflect.EnumDescriptor) {
	if !c.visit(path, was, now, was.Values().Len()) {
		return
	}
	for i := range was.Values().Len() {
		v := was.Values().Get(i)
		switch next, named := now.Values().ByNumber(v.Number()), now.Values().ByName(v.Name()); {
		case named != nil && named.Number() == v.Number() && named != next && was.Values().ByNumber(v.Number()) == v:
			c.add(path, valueOf(v), valueOf(next)+", an alias that precedes it and replaces its name in JSON")
		case named != nil:
			c.compare(path, "", valueOf(v), valueOf(named))
		case next != nil:
			c.add(path, valueOf(v), valueOf(next))
		case now.ReservedRanges().Has(v.Number()):
		case c.enumsOnly:
			c.record(path, "has "+string(v.Name()), fmt.Sprint("has no value with number ", v.Number()))
		default:
			c.add(path, valueOf(v), removedUnreserved(int64(v.Number())))
		}
	}
	c.reservedNumbers(path, enumRanges(was), enumRanges(now))
	c.reservedNames(path, was.ReservedNames(), now.ReservedNames())
	c.jsonSupport(path, was, now)
}

func valueOf(v protoreflect.EnumValueDescriptor) string {
	return fmt.Sprintf("%s = %d", v.Name(), v.Number())
}

// numberRange is an inclusive range of field or enum numbers.
type numberRange struct{ first, last int64 }

func fieldRanges(d protoreflect.MessageDescriptor) (all []numberRange) {
	for i := range d.ReservedRanges().Len() {
		r := d.ReservedRanges().Get(i)
		all = append(all, numberRange{int64(r[0]), int64(r[1]) - 1})
	}
	return all
}

func enumRanges(d protoreflect.EnumDescriptor) (all []numberRange) {
	for i := range d.ReservedRanges().Len() {
		r := d.ReservedRanges().Get(i)
		all = append(all, numberRange{int64(r[0]), int64(r[1])})
	}
	return all
}

// reservedNumbers reports the first number of each old range that is no longer reserved. Ranges may be split or merged.
func (c *messageComparison) reservedNumbers(path string, was, now []numberRange) {
	if !c.spend(len(was) * len(now)) {
		return
	}
	slices.SortFunc(now, func(a, b numberRange) int { return cmp.Compare(a.first, b.first) })
	for _, old := range was {
		free := old.first
		for _, r := range now {
			if r.first <= free && free <= r.last {
				free = r.last + 1
			}
		}
		if free <= old.last {
			c.add(path, fmt.Sprintf("the number %d is reserved", free), "not reserved, but stored events may contain it")
		}
	}
}

// reservedNames reports the names that are no longer reserved.
func (c *messageComparison) reservedNames(path string, was, now protoreflect.Names) {
	for i := range was.Len() {
		if name := was.Get(i); !now.Has(name) {
			c.add(path, fmt.Sprintf("the name %q is reserved", name), "not reserved")
		}
	}
}

// jsonSupport reports a type whose JSON form is no longer guaranteed, as after a change from proto3 to proto2.
func (c *messageComparison) jsonSupport(path string, was, now protoreflect.Descriptor) {
	if supportsJSON(was) && !supportsJSON(now) {
		c.add(path, "full JSON support", "best-effort JSON support (proto2, or json_format = LEGACY_BEST_EFFORT)")
	}
}

// supportsJSON reports whether the json_format feature of a message or an enum is ALLOW.
func supportsJSON(d protoreflect.Descriptor) bool {
	if d.Syntax() != protoreflect.Editions {
		return d.Syntax() == protoreflect.Proto3
	}
	for ; d != nil; d = d.Parent() {
		options, ok := d.Options().(interface {
			GetFeatures() *descriptorpb.FeatureSet
		})
		if ok && options.GetFeatures().GetJsonFormat() != descriptorpb.FeatureSet_JSON_FORMAT_UNKNOWN {
			return options.GetFeatures().GetJsonFormat() == descriptorpb.FeatureSet_ALLOW
		}
	}
	return true
}

// oneofOf describes the oneof that contains a field, ignoring the one that proto3 creates for an optional field.
func oneofOf(f protoreflect.FieldDescriptor) string {
	if o := f.ContainingOneof(); o != nil && !o.IsSynthetic() {
		return "in oneof " + string(o.Name())
	}
	return "not in a oneof"
}

// defaultOf returns the default value of a field as text. For an enum, it returns the number.
func defaultOf(f protoreflect.FieldDescriptor) string {
	switch v := f.Default().Interface().(type) {
	case string, []byte:
		return fmt.Sprintf("%q", v)
	default:
		return fmt.Sprint(v)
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
