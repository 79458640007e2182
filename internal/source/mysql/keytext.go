package mysql

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// Events identify a row by the text of its key. This file handles the columns whose text may not identify their value.

var (
	// exactCharsets have a different character for every code. The others convert unassigned codes to a placeholder.
	exactCharsets = []string{"", "binary", "latin1", "ucs2", "utf8", "utf8mb3", "utf8mb4", "utf16", "utf16le", "utf32"}
	// redundantCharsets have several codes for some characters.
	redundantCharsets = []string{"big5", "cp932", "eucjpms", "sjis", "ujis"}
)

// isMasked reports whether a label may differ from the real one. The catalog shows an emoji as a question mark.
func isMasked(label []byte) bool { return bytes.ContainsRune(label, '?') }

// hasAmbiguousLabels reports whether a label is repeated or empty. The text of the value 0 is empty too.
func hasAmbiguousLabels(labels [][]byte) bool {
	seen := map[string]bool{"": true}
	for _, label := range labels {
		if seen[string(label)] && !isMasked(label) {
			return true
		}
		seen[string(label)] = true
	}
	return false
}

// equals returns a condition that can use an index, for the rows in which the column with the given name has a cell's
// text. It selects all of them unless mayMiss reports otherwise.
func (c *column) equals(name, text string) string {
	values := []string{c.literal(text)}
	if c.labels != nil && c.typ != mysql.MYSQL_TYPE_SET {
		for number, label := range slices.Concat([][]byte{nil}, c.labels) {
			if string(label) == text || isMasked(label) {
				values = append(values, strconv.Itoa(number))
			}
		}
	}
	condition := quoted(name) + " in (" + strings.Join(slices.Compact(values), ", ") + ")"
	if slices.ContainsFunc(c.labels, isMasked) || hasAmbiguousLabels(c.labels) {
		condition += fmt.Sprintf(" and hex(convert(%s using utf8mb4)) = '%X'", quoted(name), text)
	}
	return condition
}

// mayMiss reports whether a query by a cell's text, which may be in JSON, can miss the row that it was read from.
func (c *catalogColumn) mayMiss(text []byte) bool {
	switch {
	case c.dataType == "set":
		labels := labelsOf(c.typ)
		return slices.ContainsFunc(labels, isMasked) || hasAmbiguousLabels(labels)
	case c.dataType == "enum" || slices.Contains(exactCharsets, c.charset):
		return false
	case slices.Contains(redundantCharsets, c.charset):
		return !isASCII(text) || bytes.ContainsAny(text, `?\~`)
	}
	return bytes.ContainsAny(text, "?\uFFFD")
}

// isAmbiguous reports whether different values can have the same text. It assumes that an ascii column has only ASCII.
func (c *catalogColumn) isAmbiguous() bool {
	if labels := columnOf(c).labels; labels != nil {
		return hasAmbiguousLabels(labels)
	}
	return c.charset != "ascii" && !slices.Contains(exactCharsets, c.charset)
}

// ambiguousKey returns the qualified names of the key's ambiguous columns.
func (t *table) ambiguousKey() (names []string) {
	for _, c := range t.columns {
		if c.key && c.isAmbiguous() {
			names = append(names, t.String()+"."+c.name)
		}
	}
	return names
}

// ambiguousKeyNotes describes the ambiguous key columns for the source's status.
func ambiguousKeyNotes(tracked map[string]trackedTable) []string {
	var columns []string
	for _, t := range tracked {
		columns = append(columns, t.ambiguousKey...)
	}
	return cdc.AmbiguousKeyNotes(columns, "make the column's labels distinct and non-empty, or use another key")
}
