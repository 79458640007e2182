package mirror

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsonscan"
	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// binding maps the columns of one definition to the fields of a layout. The definition is older than the layout's if
// events are replayed.
type binding struct {
	def *tabledef.Table
	// fields holds the field of each column, or -1 if its values are not written.
	fields []int
	target []Field
	byName map[string]int
	// blank is the row that an event without values stands for.
	blank tabledef.Row
	// documents is set if a column can have values that only the event's metadata resolves.
	documents bool
}

func newBinding(y *layout, def *tabledef.Table) *binding {
	b := &binding{def: def, fields: make([]int, len(def.Columns)), byName: make(map[string]int, len(def.Columns))}
	b.target, b.blank = y.fields, slices.Repeat(tabledef.Row{unchanged}, len(y.fields))
	byID := make(map[int]int, len(y.sources))
	for f, source := range y.sources {
		if byID[source.ID] = f; source.ID > def.LastID && source.Initial != "" {
			b.blank[f] = tabledef.Value(source.Initial)
		}
	}
	for i, c := range def.Columns {
		b.fields[i], b.byName[c.Name] = -1, i
		b.documents = b.documents || c.Type.Kind == tabledef.JSON || c.Type.Kind == tabledef.Array
		if f, ok := byID[c.ID]; ok && sameFormat(&c.Type, y.fields[f].Source) {
			b.fields[i], b.blank[f] = f, nil
		}
	}
	return b
}

// payload holds the members of a row event's data. after has been parsed into a row.
type payload struct {
	key, before []byte
	hasAfter    bool
}

var errMalformed = errors.New("its data is not a row change")

// unknownColumn is the error for a value of a column that the definition lacks.
type unknownColumn string

func (c unknownColumn) Error() string {
	return fmt.Sprintf("it has column %s, which the table's definition lacks", string(c))
}

// parse reads a row event in one pass, and stores its new values in after.
func (b *binding) parse(event []byte, after tabledef.Row) (p payload, err error) {
	_, contentType, data := eventwire.ViewPayload(event)
	if len(contentType) > 0 && string(contentType) != "application/json" {
		return p, errMalformed
	}
	s := scanner{data: data}
	for first := true; err == nil; first = false {
		name, ok := s.member(first)
		if !ok {
			break
		}
		switch string(name) {
		case "after":
			p.hasAfter = true
			if _, err = b.readRow(&s, after); err == nil {
				err = b.resolve(event, tabledef.MetadataColumnText, after)
			}
		case "unchanged":
			err = b.markUnchanged(s.value(), after)
		case "key":
			p.key = s.value()
		case "before":
			p.before = s.value()
		default:
			s.value()
		}
	}
	if s.failed {
		err = errMalformed
	}
	return p, err
}

// readRow reads an object of column values into row, and returns the number of its members.
func (b *binding) readRow(s *scanner, row tabledef.Row) (members int, err error) {
	copy(row, b.blank)
	for next := 0; ; members++ {
		name, ok := s.member(members == 0)
		if !ok {
			break
		}
		if next >= len(b.fields) || b.def.Columns[next].Name != string(name) { // members are normally in table order
			if next, ok = b.byName[string(name)]; !ok {
				return members, unknownColumn(name)
			}
		}
		if v, f := s.value(), b.fields[next]; f >= 0 && string(v) != "null" {
			row[f] = v
		}
		next++
	}
	if s.failed {
		err = errMalformed
	}
	return members, err
}

func (b *binding) markUnchanged(list []byte, row tabledef.Row) error {
	var names []string
	if json.Unmarshal(list, &names) != nil {
		return errMalformed
	}
	for _, name := range names {
		i, ok := b.byName[name]
		if !ok {
			return unknownColumn(name)
		}
		if f := b.fields[i]; f >= 0 {
			row[f] = unchanged
		}
	}
	return nil
}

// resolve replaces the ambiguous values of a row with those in the event's metadata entry of the given name.
func (b *binding) resolve(event []byte, entry string, row tabledef.Row) error {
	if !b.documents || !bytes.Contains(event, []byte(entry)) {
		return nil
	}
	var e eventwire.Event
	if err := eventwire.AliasEvent(event, &e); err != nil || e.Metadata[entry] == "" {
		return err
	}
	var texts map[string]string
	if json.Unmarshal([]byte(e.Metadata[entry]), &texts) != nil {
		return fmt.Errorf("its metadata entry %s is invalid", entry)
	}
	for name, text := range texts {
		i, ok := b.byName[name]
		switch {
		case !ok:
			return unknownColumn(name)
		case b.fields[i] < 0:
		case b.def.Columns[i].Type.Kind != tabledef.Array:
			row[b.fields[i]] = tabledef.Value("null")
		case b.target[b.fields[i]].Array: // any other column stores the list
			row[b.fields[i]] = sqltext.Quote([]byte(text))
		}
	}
	return nil
}

// scanner reads JSON. It checks only the structure that it needs in order to find the values.
type scanner struct {
	data   []byte
	at     int
	failed bool
}

// peek skips white space and returns the next byte, or 0 at the end.
func (s *scanner) peek() byte {
	for ; s.at < len(s.data); s.at++ {
		if b := s.data[s.at]; b > ' ' {
			return b
		}
	}
	return 0
}

func (s *scanner) fail() { s.failed, s.at = true, len(s.data) }

func (s *scanner) expect(b byte) {
	if s.peek() != b {
		s.fail()
		return
	}
	s.at++
}

// member reads the name of an object's next member. If first is set, it first enters the object.
func (s *scanner) member(first bool) (name []byte, ok bool) {
	if first {
		s.expect('{')
	}
	if s.peek() == '}' {
		s.at++
		return nil, false
	}
	if !first {
		s.expect(',')
	}
	if s.peek() != '"' {
		s.fail()
	}
	name = s.value()
	if s.expect(':'); s.failed {
		return nil, false
	}
	return jsonwalk.Unquote(name), true
}

// value reads any value.
func (s *scanner) value() []byte {
	s.peek()
	start := s.at
	s.at = jsonscan.ValueEnd(s.data, start)
	if s.at == start || s.at == len(s.data) { // a value is always followed by the end of its object
		s.fail()
		return nil
	}
	return s.data[start:s.at:s.at]
}
