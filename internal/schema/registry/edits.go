package registry

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/filter"
)

// edit is an operation on one member of an object: drop it, set it, or apply nested edits to it.
type edit struct {
	name   string
	drop   bool
	value  *filter.Value
	within edits
}

// edits holds the edits of an object's members, sorted by name.
type edits []*edit

// errDuplicateEdit is the error for a field that has more than one edit.
var errDuplicateEdit = errors.New("is listed twice, or is nested in another listed field")

// insert adds and returns an empty edit for a path. The path must neither contain nor be inside that of another edit.
func (all *edits) insert(names []string) (*edit, error) {
	i, exists := all.find(names[0])
	switch {
	case exists && (len(names) == 1 || (*all)[i].within == nil):
		return nil, errDuplicateEdit
	case !exists:
		*all = slices.Insert(*all, i, &edit{name: names[0]})
	}
	if len(names) == 1 {
		return (*all)[i], nil
	}
	return (*all)[i].within.insert(names[1:])
}

func (all edits) find(name string) (int, bool) {
	return slices.BinarySearchFunc(all, name, func(e *edit, name string) int { return strings.Compare(e.name, name) })
}

// named finds the edit for a member name as it appears in a document, possibly with escapes.
func (all edits) named(name []byte) (int, bool) {
	if bytes.IndexByte(name, '\\') >= 0 {
		return all.find(string(jsonwalk.UnquoteName(slices.Clone(name))))
	}
	for i := range all {
		if all[i].name == string(name) {
			return i, true
		}
	}
	return 0, false
}

// apply returns the object with its members edited. All other members are copied verbatim.
func (all edits) apply(object []byte, s *filter.Scope) ([]byte, error) {
	next, err := all.values(s)
	if err != nil {
		return nil, err
	}
	dst, written := append(make([]byte, 0, len(object)+32), '{'), make([]bool, len(all))
	members, _ := jsonwalk.Object(object)
	for name, value, more := members.Next(); more; name, value, more = members.Next() {
		i, edited := all.named(name)
		switch {
		case !edited:
		case all[i].drop, written[i] && next[i] != nil:
			continue
		case all[i].within != nil:
			if value, err = all[i].applyNested(value, s); err != nil {
				return nil, err
			}
		case next[i] != nil:
			value = next[i]
		}
		if edited {
			written[i] = true
		}
		dst = appendMember(dst, name, value)
	}
	for i, e := range all {
		if e.within != nil && !written[i] {
			if next[i], err = e.within.newObject(s); err != nil {
				return nil, err
			}
		}
		if next[i] != nil && !written[i] {
			dst = appendMember(dst, nameOf(e.name), next[i])
		}
	}
	return append(dst, '}'), nil
}

// values evaluates the new value of each member. A nil entry leaves the member unchanged.
func (all edits) values(s *filter.Scope) ([][]byte, error) {
	next := make([][]byte, len(all))
	for i, e := range all {
		if e.value == nil {
			continue
		}
		r, err := e.value.Eval(s)
		if err != nil {
			return nil, err
		}
		if r.Kind != filter.None {
			next[i] = r.AppendJSON(nil)
		}
	}
	return next, nil
}

// newObject returns an object with the fields that the edits set, or nil if they set none.
func (all edits) newObject(s *filter.Scope) ([]byte, error) {
	object, err := all.apply([]byte("{}"), s)
	if err != nil || len(object) == len("{}") {
		return nil, err
	}
	return object, nil
}

// applyNested applies the nested edits to a member's value.
func (e *edit) applyNested(value []byte, s *filter.Scope) ([]byte, error) {
	if value[0] == '{' {
		return e.within.apply(value, s)
	}
	object, err := e.within.newObject(s)
	switch {
	case err != nil:
		return nil, err
	case object == nil:
		return value, nil
	case value[0] != 'n':
		return nil, errs.New(errs.Invalid, "the migration cannot set fields on %.80s: it is not an object", e.name)
	}
	return object, nil
}

func appendMember(dst, name, value []byte) []byte {
	if len(dst) > len("{") {
		dst = append(dst, ',')
	}
	dst = append(append(append(dst, '"'), name...), '"', ':')
	return append(dst, value...)
}

// nameOf returns a name as a JSON string without the quotes.
func nameOf(name string) []byte {
	text := filter.Result{Kind: filter.Text, Text: name}.AppendJSON(nil)
	return text[1 : len(text)-1]
}

// splitPath splits a field path such as buyer, address.city or address["a.b"] into its names. The syntax is the same as
// in error messages.
func splitPath(location string) (names []string, err error) {
	for rest := location; ; {
		name, after := rest, ""
		if i := strings.IndexAny(rest, ".["); i >= 0 {
			name, after = rest[:i], rest[i:]
		}
		if strings.HasPrefix(after, "[") && name == "" {
			if name, after, err = quotedName(after); err != nil {
				return nil, err
			}
		}
		if names = append(names, name); name == "" {
			return nil, errors.New("contains an empty field name")
		}
		if after == "" {
			return names, nil
		}
		rest = strings.TrimPrefix(after, ".")
		if rest == "" || strings.HasPrefix(after, ".[") {
			return nil, errors.New(`is not a valid field path, such as address.city or address["a.b"]`)
		}
	}
}

func quotedName(text string) (name, after string, err error) {
	quoted, err := strconv.QuotedPrefix(text[1:])
	if err != nil || !strings.HasPrefix(text[1+len(quoted):], "]") {
		return "", "", errors.New("indexes into a list; set the whole list instead, for example items: data.items.map(i, i.sku)")
	}
	if name, err = strconv.Unquote(quoted); err != nil {
		return "", "", fmt.Errorf("has an invalid quoted name: %w", err)
	}
	return name, text[len(quoted)+2:], nil
}
