package declared

import (
	"bytes"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/api/jsonwalk"
)

// Fit describes how well a type accepts a value. A lower value is better.
type Fit int

const (
	// Fits means that the value belongs to the type, as far as that is declared.
	Fits Fit = iota
	// Drops means that the value would fit without some fields that a closed object does not list.
	Drops
	// Rejects means that the value does not belong to the type.
	Rejects
)

// Check reports how well the type accepts a JSON document. Parts that are nested too deeply, or whose unions are too
// ambiguous to search, are assumed to fit.
func (t *Type) Check(data []byte) Fit {
	var c checker
	return c.document(t, data)
}

// CheckWithDoubt is like Check. It also reports whether a build may be unable to decode a document that fits, because the
// type does not express all that the build requires of one of its values.
func (t *Type) CheckWithDoubt(data []byte) (fit Fit, isDoubtful bool) {
	c := checker{seeksDoubt: true}
	fit = c.document(t, data)
	return fit, c.isDoubtful || t.IsOpaque()
}

// Undeclared returns the sorted paths of the first fields in a JSON document that the type does not list, even if it
// keeps them or reads them under another name, which expressions do not. The key of a map appears as *.
func (t *Type) Undeclared(data []byte) []string {
	c := checker{collects: true}
	c.document(t, data)
	slices.Sort(c.undeclared)
	return c.undeclared
}

// checker validates one document.
type checker struct {
	budget     // the bytes that it may still scan
	depth      int
	collects   bool // it collects undeclared, and therefore continues after a rejection
	undeclared []string
	seeksDoubt bool // it sets isDoubtful
	isDoubtful bool
}

func (c *checker) document(t *Type, data []byte) Fit {
	switch {
	case t.IsOpaque():
		return Fits
	case !jsondata.Valid(data):
		return Rejects
	}
	c.budget = budget(maxNesting*len(data) + 1<<16)
	return c.value(t, bytes.TrimSpace(data), "")
}

// value checks a value against the variant that fits it best.
func (c *checker) value(t *Type, value []byte, path string) Fit {
	class := classOf(value)
	best := Rejects + 1
	before := slices.Clip(c.undeclared)
	undeclared := before
	for _, v := range t.variants() {
		c.spend(1)
		c.undeclared = before
		var fit Fit
		switch {
		case v.Class == Opaque, c.exhausted(), c.depth > maxNesting:
		case class != Object && class != Array:
			if !v.acceptsScalar(value, class) {
				c.spend(len(value))
				continue
			}
		case v.Class != class:
			continue
		case class == Object:
			fit = c.object(v, value, path)
		default:
			fit = c.array(v, value, path)
		}
		if c.seeksDoubt && v.leavesDoubt(value, class) {
			c.isDoubtful = true
		}
		if fit == Fits {
			return Fits
		}
		if fit < best || (fit == best && len(c.undeclared) < len(undeclared)) {
			best, undeclared = fit, c.undeclared
		}
	}
	c.undeclared = undeclared
	return min(best, Rejects)
}

// child checks a member or an element of the value at a path.
func (c *checker) child(t *Type, value []byte, path, step string) Fit {
	if c.collects {
		path = join(path, step)
	}
	c.depth++
	fit := c.value(t, value, path)
	c.depth--
	return fit
}

func (c *checker) object(v *Variant, object []byte, path string) (fit Fit) {
	present := make([]bool, len(v.Fields))
	members, _ := jsonwalk.Object(object)
	for name, value, ok := members.Next(); ok; name, value, ok = members.Next() {
		c.spend(len(name) + len(value))
		name = jsonwalk.UnquoteName(name)
		switch at, listed := c.member(v, string(name)); {
		case c.exhausted():
			return fit
		case listed && v.wire != "" && classOf(value) == Null: // ProtoJSON's unset field
		case listed:
			if c.collects && v.wire == "" && v.Fields[at].Name != string(name) {
				c.collect(join(path, string(name)))
			}
			present[at] = true
			fit = max(fit, c.child(v.Fields[at].Type, value, path, v.Fields[at].Name))
		case v.isMap():
			fit = max(fit, c.child(v.Values, value, path, valuesStep))
		case c.collects:
			c.collect(join(path, string(name)))
			fit = max(fit, Drops)
		case v.Values == nil:
			fit = max(fit, Drops)
		}
		if fit == Rejects && !c.collects {
			return Rejects
		}
	}
	c.spend(len(v.Fields))
	for i := range v.Fields {
		if v.Fields[i].Required && !present[i] {
			return Rejects
		}
	}
	return fit
}

func (c *checker) collect(path string) {
	if len(c.undeclared) < maxPaths && !slices.Contains(c.undeclared, path) {
		c.undeclared = append(c.undeclared, path)
	}
}

// member returns the index of the field that a decoder reads from the member with a name.
func (c *checker) member(v *Variant, name string) (index int, found bool) {
	if index, found = v.field(name); found {
		return index, true
	}
	if target, isAlias := v.aliases[name]; isAlias {
		return v.field(target)
	}
	if !v.ignoreCase {
		return 0, false
	}
	c.spend(len(v.Fields))
	index = slices.IndexFunc(v.Fields, func(f Field) bool { return strings.EqualFold(f.Name, name) })
	return index, index >= 0
}

func (c *checker) array(v *Variant, array []byte, path string) (fit Fit) {
	length := 0
	elements, _ := jsonwalk.List(array)
	for value, ok := elements.Next(); ok; value, ok = elements.Next() {
		c.spend(len(value))
		fit = max(fit, c.child(v.element(length), value, path, itemsStep))
		if fit == Rejects && !c.collects {
			return Rejects
		}
		length++
	}
	if !v.length.contains(float64(length)) {
		return Rejects
	}
	return fit
}
