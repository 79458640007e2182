package sqlsink

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/filter/jsonpath"
	"github.com/gesta-db/gesta/internal/resource"
)

// converted is the source of a value that follows Committed's rules. Unlike the sink's own rules, they leave parsing
// and rounding to the database.
type converted struct {
	*filter.Value
	how  resource.CommittedValue
	path *jsonpath.Path // nil without how.Select
}

func (c *compiler) converted(field string, value *filter.Value, how resource.CommittedValue) converted {
	if how.Select == "" {
		return converted{Value: value, how: how}
	}
	path, err := jsonpath.Parse(how.Select)
	if err != nil {
		c.errorf(field, "has the invalid path %.80q: %s", how.Select, err)
	}
	return converted{value, how, path}
}

func (c converted) eval(m *mapping) (filter.Result, error) {
	v, err := c.Eval(&m.scope)
	if err == nil && c.path != nil {
		var matches []byte
		matches, err = c.path.Select(v.AppendJSON(nil))
		v = filter.Result{Kind: filter.JSON, Text: string(matches)}
	}
	switch {
	case err != nil:
		return v, err
	case v.Kind == filter.None && c.how.Missing != "":
		return v, errors.New(c.how.Missing)
	case v.Kind == filter.None, c.how.As == "":
		return v, nil
	case c.how.As == resource.AsBytes && string(m.event.View.Type) == resource.TypeDelete:
		// A client names a captured row by the key that webhooks receive.
		digits, isHex := strings.CutPrefix(v.Text, `\x`)
		if raw, err := hex.DecodeString(digits); isHex && err == nil {
			return filter.Result{Kind: filter.Bytes, Text: string(raw)}, nil
		}
	}
	return convert(v, c.how.As)
}

// removedField is the value of a field that an entity lacks. Its column gets its default, as in a new row.
var removedField = filter.Result{Kind: filter.Null, Text: "removed"}

// clearMissing marks the missing values of an entity as removed, because an upsert replaces the whole entity.
func (m *mapping) clearMissing(values []filter.Result) error {
	if !slices.ContainsFunc(values, func(v filter.Result) bool { return v.Kind == filter.None }) {
		return nil
	}
	var e eventwire.Event
	if err := eventwire.AliasEvent(m.event.View.Event, &e); err != nil {
		return MappingFailure("", err)
	}
	if e.Metadata[resource.MetadataPartial] != "" {
		return nil // a deletion, a later change or a snapshot follows
	}
	for i := range values {
		if values[i].Kind == filter.None {
			values[i] = removedField
		}
	}
	return nil
}

// keyedByEntity reports whether t is the mapping of a Committed syncable, which finds the row of a deletion by the
// entity's key.
func keyedByEntity(t *resource.Table) bool {
	for _, c := range t.Upsert {
		if !strings.HasPrefix(strings.TrimPrefix(string(c.Value), "base64Decode("), string(t.Delete)+" ? dyn(") ||
			!strings.Contains(string(c.Value), "metadata."+resource.MetadataEntityKey) {
			return false
		}
	}
	return true
}

// convertColumns applies Committed's conversions to the columns that have one.
func (c *compiler) convertColumns(columns []Column, conversions map[string]resource.CommittedValue) {
	for i, column := range columns {
		if how, listed := conversions[column.Name]; listed {
			e, _ := column.value.(expression) // fails only if the expression is invalid
			columns[i].value = c.converted("committed_columns."+column.Name, e.Value, how)
		}
	}
}

func convert(v filter.Result, as string) (_ filter.Result, err error) {
	switch {
	case v.Kind == filter.JSON:
		v.Kind = filter.Text
		v.Text, err = sortedJSON(v.Text)
	case as == resource.AsJSON:
		v = filter.Result{Kind: filter.Text, Text: string(v.AppendJSON(nil))}
	case v.Kind == filter.Null:
		return v, nil
	case as == resource.AsInteger && v.Kind == filter.Number:
		v.Text = rounded(v.Text)
	case as == resource.AsBytes && v.Kind == filter.Text:
		if raw, err := base64.StdEncoding.DecodeString(v.Text); err == nil {
			v.Text = string(raw)
		}
	case as == resource.AsText:
		v.Kind = filter.Text
	}
	if as == resource.AsBytes {
		return filter.Result{Kind: filter.Bytes, Text: v.Text}, err
	}
	v.Verbatim = true
	return v, err
}

// sortedJSON returns a document in compact form, with sorted keys and the original digits.
func sortedJSON(doc string) (string, error) {
	var value any
	var out strings.Builder
	decoder, encoder := json.NewDecoder(strings.NewReader(doc)), json.NewEncoder(&out)
	decoder.UseNumber()
	encoder.SetEscapeHTML(false)
	err := decoder.Decode(&value)
	if err == nil {
		err = encoder.Encode(value)
	}
	return strings.TrimSuffix(out.String(), "\n"), err
}

// rounded rounds a number half away from zero, as an assignment to an integer column does. It returns a number that no
// such column can hold unchanged, and so bounds the cost of exact arithmetic.
func rounded(number string) string {
	const maxLength = 1000
	f, _ := strconv.ParseFloat(number, 64) // infinite if it is out of range
	switch size := math.Abs(f); {
	case size < 0.1:
		return "0"
	case size > 1e20, len(number) > maxLength, !strings.ContainsAny(number, ".eE"):
		return number
	}
	exact, _ := new(big.Rat).SetString(number) // cannot fail within these bounds
	return strings.Replace(exact.FloatString(0), "-0", "0", 1)
}
