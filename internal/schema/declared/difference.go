package declared

import "cmp"

// Reason classifies a Difference.
type Reason int

const (
	// UnknownField is a field that the reader does not list.
	UnknownField Reason = iota + 1
	// Renamed is a Protobuf field or enum value for whose number the reader has another name.
	Renamed
	// MissingField is a field that the reader requires, and that the writer may omit.
	MissingField
	// UnknownValue is a value of an enum, or the tag of a union, that the reader lacks.
	UnknownValue
	// OtherType is a value of a class or format that the reader does not accept.
	OtherType
	// OutOfBounds is a number or a length beyond the reader's bounds.
	OutOfBounds
	// Cleared is a Protobuf field that the writer sets, and that the reader sees as unset.
	Cleared
	// TooComplex means that the comparison is incomplete, so there may be other differences.
	TooComplex
)

// Difference describes values that one type, the writer, allows, and that another, the reader, rejects or ignores.
type Difference struct {
	Path   string
	Reason Reason
	// Optional is set for an UnknownField that the writer does not require, unless it extends a known oneof.
	Optional bool
	// Added is set in a result of Changes if the writer is the next type, rather than the old one.
	Added bool

	values string // a noun phrase for the values at Path; empty for the field as a whole
	other  string // for Renamed, the reader's name; for Cleared, another member of the reader's oneof
}

// Unreadable reports whether the reader rejects the values, as opposed to ignoring a part of them.
func (d Difference) Unreadable() bool { return d.Reason >= MissingField && d.Reason != TooComplex }

func (d Difference) fit() Fit {
	if d.Unreadable() {
		return Rejects
	}
	return Drops
}

// String returns a noun phrase for what the reader does not accept, such as `the value "archived" of status`.
func (d Difference) String() string {
	switch {
	case d.Reason == TooComplex:
		return "a type that is too complex to compare"
	case d.Reason == MissingField:
		return "data without the field " + d.Path
	case d.Reason == Cleared && d.other != "":
		return "the field " + d.Path + " together with " + d.other
	case d.values == "":
		return "the field " + d.Path
	case d.Reason == UnknownValue || d.Reason == Renamed:
		return d.values + " of " + cmp.Or(d.Path, "the data")
	}
	return d.values + " as " + cmp.Or(d.Path, "the data")
}

// Change returns a clause for a result of Changes, such as "adds the field note".
func (d Difference) Change() string {
	switch {
	case d.Reason == TooComplex:
		return "is too complex to compare"
	case d.Reason == Renamed:
		return "renames " + d.String() + " to " + d.other
	case d.Reason == UnknownField && d.Added:
		return "adds " + d.String()
	case d.Reason == UnknownField:
		return "removes " + d.String()
	case d.Reason == MissingField && d.Added:
		return "no longer requires the field " + d.Path
	case d.Reason == MissingField:
		return "requires the field " + d.Path
	case d.Added:
		return "allows " + d.String()
	}
	return "no longer allows " + d.String()
}
