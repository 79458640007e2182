package sqlite

// Notations is a set of the ways in which values are stored. Without an affinity, SQLite does not convert between them:
// 120 differs from '120', and every number is less than all text.
type Notations uint32

// The notations.
const (
	AsNumber Notations = 1 << iota
	// AsNumeral is the text of a number, and AsOtherText is any other text.
	AsNumeral
	AsOtherText
)

// NotationOf returns AsNumeral or AsOtherText.
func NotationOf(text string) Notations {
	if _, isNumeral := parseDecimal(text); isNumeral {
		return AsNumeral
	}
	return AsOtherText
}

// checkNotation takes a value and the Notations that Conn.FoundNotations reports if the value has one. It returns the
// value.
func checkNotation(r Result, args arguments) {
	v := args.at(0)
	r.value(v)
	reported := Notations(args.at(1).Int())
	switch kind := v.Kind(); {
	case kind == Integer, kind == Real:
		r.c.notations |= reported & AsNumber
	case kind == Text && reported&AsNumeral != 0:
		r.c.notations |= reported & NotationOf(borrow(v.Bytes()))
	}
}

// FoundNotations returns the notations that the latest statement has checked for and found.
func (c *Conn) FoundNotations() Notations { return c.notations }
