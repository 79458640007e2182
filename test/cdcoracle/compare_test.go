package cdcoracle

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A row maps column names to JSON values in the form that the source references document. Numbers are json.Number,
// so that every digit counts. A missing column is equivalent to NULL.
type row map[string]any

// A document is the value of a JSON column. It distinguishes the document null from SQL NULL.
type document struct{ value any }

func (d document) MarshalJSON() ([]byte, error) { return json.Marshal(d.value) }

func parseDocument(text string) (d document, err error) {
	err = decodeJSON([]byte(text), &d.value)
	return d, err
}

// contents is a table as the database itself reports it.
type contents struct {
	columns map[string]columnInfo
	key     []string // sorted
	rows    []row
}

type columnInfo struct {
	typeName    string // without modifiers
	native      string // the complete type
	userDefined bool
	class       class
}

func (c *contents) names() []string { return slices.Sorted(maps.Keys(c.columns)) }

func decodeJSON(text []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode(into)
}

// canonical returns the text by which the values of a column are compared.
func (c *contents) canonical(r row, column string) string {
	value := r[column]
	switch v := value.(type) {
	case nil:
		return "null"
	case string:
		return strconv.Quote(v)
	case json.Number:
		if bits := c.columns[column].class.bits(); bits != 0 { // a binary floating-point number has no canonical text
			if f, err := strconv.ParseFloat(string(v), bits); err == nil {
				return strconv.FormatFloat(f, 'g', -1, bits)
			}
		}
		return string(v)
	}
	text, err := json.Marshal(value)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// diff compares the table with a target's rows as multisets, so it does not depend on how keys are encoded. It returns
// a description of the first few differences, or "". Rows that were written before a column was dropped or renamed
// still have that column; existed reports whether a column may be one of those.
func (c *contents) diff(got []row, existed func(column string) bool) string {
	names := c.names()
	render := func(r row, names []string) string {
		cells := make([]string, len(names))
		for i, name := range names {
			cells[i] = name + "=" + c.canonical(r, name)
		}
		return strings.Join(cells, " ")
	}
	unmatched := map[string][]row{}
	for _, r := range got {
		for name := range r {
			if _, current := c.columns[name]; !current && !existed(name) {
				return fmt.Sprintf("a row has %s=%.300s, which is not an upstream column", name, c.canonical(r, name))
			}
		}
		text := render(r, names)
		unmatched[text] = append(unmatched[text], r)
	}
	var missing, extra []row
	for _, r := range c.rows {
		if text := render(r, names); len(unmatched[text]) > 0 {
			unmatched[text] = unmatched[text][1:]
		} else {
			missing = append(missing, r)
		}
	}
	for _, text := range slices.Sorted(maps.Keys(unmatched)) {
		extra = append(extra, unmatched[text]...)
	}
	if len(missing)+len(extra) == 0 {
		return ""
	}

	const shown = 3
	lines := []string{fmt.Sprintf("%d of %d upstream rows are missing, and %d rows are not upstream", len(missing), len(c.rows), len(extra))}
	for _, want := range missing[:min(len(missing), shown)] {
		i := slices.IndexFunc(extra, func(r row) bool { return r["id"] == want["id"] })
		if i < 0 {
			lines = append(lines, fmt.Sprintf("missing: %.300s", render(want, names)))
			continue
		}
		differing := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			return c.canonical(want, name) == c.canonical(extra[i], name)
		})
		lines = append(lines, fmt.Sprintf("id=%v: upstream has %.200s, target has %.200s", want["id"], render(want, differing), render(extra[i], differing)))
		extra = slices.Delete(extra, i, i+1)
	}
	if len(missing) <= shown {
		for _, r := range extra[:min(len(extra), shown)] {
			lines = append(lines, fmt.Sprintf("extra: %.300s", render(r, names)))
		}
	}
	return strings.Join(lines, "\n  ")
}

func TestDiff(t *testing.T) {
	parse := func(text string) (rows []row) {
		if err := decodeJSON([]byte(text), &rows); err != nil {
			t.Fatal(err)
		}
		return rows
	}
	want := contents{columns: map[string]columnInfo{"id": {}, "v": {}, "f": {class: float32s}}, rows: parse(`[{"id":1,"v":1.50,"f":0.10000000149011612},{"id":2}]`)}
	for got, equal := range map[string]bool{
		`[{"id":2,"v":null},{"id":1,"v":1.50,"f":0.1}]`:    true,
		`[{"id":2,"dropped":1},{"id":1,"v":1.50,"f":0.1}]`: true,
		`[{"id":2,"hidden":1},{"id":1,"v":1.50,"f":0.1}]`:  false,
		`[{"id":2},{"id":1,"v":1.5,"f":0.1}]`:              false,
		`[{"id":2},{"id":1,"v":"1.50","f":0.1}]`:           false,
		`[{"id":2},{"id":1,"v":1.50,"f":0.10000001}]`:      false,
		`[{"id":2},{"id":1,"f":0.1}]`:                      false,
		`[{"id":1,"v":1.50,"f":0.1}]`:                      false,
		`[{"id":2},{"id":2},{"id":1,"v":1.50,"f":0.1}]`:    false,
	} {
		if diff := want.diff(parse(got), func(column string) bool { return column == "dropped" }); (diff == "") != equal {
			t.Errorf("%s: want equal = %v, got difference %q", got, equal, diff)
		}
	}
}
