package mirror

import (
	"encoding/json"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/tabledef"
)

var keyUnescapes = strings.NewReplacer("%2F", "/", "%25", "%")

// parseStreamKey stores the key of the row that a stream represents in row. It returns false if it represents none.
func (b *binding) parseStreamKey(stream string, row tabledef.Row) bool {
	rest, ok := strings.CutPrefix(stream, b.def.KeyPrefix)
	parts := []string{rest}
	if len(b.def.Key) > 1 {
		parts = strings.Split(rest, "/")
	}
	if !ok || len(parts) != len(b.def.Key) {
		return false
	}
	for i, c := range b.def.Columns { // the parts are in table order
		if !slices.Contains(b.def.Key, c.Name) {
			continue
		}
		text := parts[0]
		if parts = parts[1:]; len(b.def.Key) > 1 {
			text = keyUnescapes.Replace(text)
		}
		if b.fields[i] < 0 {
			return false
		}
		row[b.fields[i]] = keyValue(&c.Type, text)
	}
	return true
}

// keyValue converts part of a stream key to the value that row events have.
func keyValue(t *tabledef.Type, text string) tabledef.Value {
	switch t.Kind {
	case tabledef.Bool, tabledef.Int, tabledef.Year, tabledef.Decimal, tabledef.Float, tabledef.JSON, tabledef.Array:
		if json.Valid([]byte(text)) && (t.Kind != tabledef.Array || text[0] == '[') {
			return tabledef.Value(text)
		}
	}
	return Quote([]byte(text))
}

const (
	datePattern  = `\d{4,}-\d\d-\d\d`
	clockPattern = `\d\d:\d\d:\d\d(?:\.(\d+))?`
)

// formats matches the text of the kinds that have a fixed format. The first group is the fraction.
var formats = map[tabledef.Kind]*regexp.Regexp{
	tabledef.Bool:        regexp.MustCompile(`^(?:true|false)$`),
	tabledef.Int:         regexp.MustCompile(`^(?:0|-?[1-9]\d{0,19})$`),
	tabledef.Year:        regexp.MustCompile(`^(?:0|\d{4})$`),
	tabledef.Decimal:     regexp.MustCompile(`^(?:-?(?:0|[1-9]\d*)(?:\.(\d+))?|NaN|-?Infinity)$`),
	tabledef.Float:       regexp.MustCompile(`^(?:-?(?:0|[1-9]\d*)(?:\.\d*[1-9])?(?:e[-+]?\d+)?|NaN|-?Infinity)$`),
	tabledef.Bytes:       regexp.MustCompile(`^\\x(?:[0-9a-f]{2})*$`),
	tabledef.UUID:        regexp.MustCompile(`^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$`),
	tabledef.Date:        regexp.MustCompile(`^(?:` + datePattern + `(?: BC)?|-?infinity)$`),
	tabledef.Time:        regexp.MustCompile(`^` + clockPattern + `$`),
	tabledef.Duration:    regexp.MustCompile(`^-?\d?` + clockPattern + `$`),
	tabledef.Timestamp:   regexp.MustCompile(`^(?:` + datePattern + `[T ]` + clockPattern + `(?: BC)?|-?infinity)$`),
	tabledef.TimestampTZ: regexp.MustCompile(`^(?:` + datePattern + `[T ]` + clockPattern + `(?:Z|\+00)?(?: BC)?|-?infinity)$`),
}

// possibleKey reports whether the source could have written key under the layout's definition. A key from before a
// change of type, such as 007 or 7.0 for an integer, could otherwise be rejected or match another row.
func (y *layout) possibleKey(key tabledef.Row) bool {
	for i, v := range key {
		f := y.fields[i]
		if f.Labels != nil && f.Source.Kind == tabledef.Enum && !slices.Contains(f.Labels, string(Text(v))) ||
			!possibleValue(y.engine, f.Source, string(Text(v))) {
			return false
		}
	}
	return true
}

func possibleValue(engine tabledef.Engine, t *tabledef.Type, text string) bool {
	postgres, fraction := engine == tabledef.Postgres, ""
	if format := formats[t.Kind]; format != nil {
		match := format.FindStringSubmatch(text)
		if match == nil {
			return false
		}
		fraction = strings.Join(match[1:], "")
	}
	switch t.Kind {
	case tabledef.Int:
		return inRange(t, text)
	case tabledef.Decimal:
		whole, _, _ := strings.Cut(strings.TrimLeft(text, "-0"), ".")
		return t.Precision == 0 || text == "NaN" || len(fraction) == max(t.Scale, 0) && len(whole) <= max(t.Precision-t.Scale, 0)
	case tabledef.Text:
		n := utf8.RuneCountInString(text)
		return (t.Length == 0 || n <= t.Length) && (!t.Padded || !postgres || t.Length == 0 || n == t.Length)
	case tabledef.TimestampTZ:
		if strings.Contains(text, "T") && !strings.HasSuffix(text, "Z") {
			return false
		}
		fallthrough
	case tabledef.Time, tabledef.Duration, tabledef.Timestamp:
		return len(fraction) == t.Scale || postgres && len(fraction) < t.Scale
	}
	return true
}

func inRange(t *tabledef.Type, text string) bool {
	n, _ := new(big.Int).SetString(text, 10)
	switch {
	case t.Bits == 0:
		return true
	case t.Unsigned:
		return n.Sign() >= 0 && n.BitLen() <= t.Bits
	case n.Sign() < 0:
		n.Not(n)
	}
	return n.BitLen() < t.Bits
}
