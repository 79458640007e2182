package mysqltable

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
)

// number returns the text for a numeric column.
func (t *Type) number(v sqltable.Value) (string, error) {
	switch {
	case v.Kind == filter.Bool:
		v.Result = filter.Result{Kind: filter.Number, Text: map[string]string{"true": "1", "false": "0"}[v.Text]}
	case t.kind == tabledef.Year && v.Text == "0000":
		return "0", nil
	}
	if t.kind == tabledef.Float {
		return t.float(v)
	}
	s, err := t.fixedPoint(v)
	switch {
	case err != nil:
		return "", err
	case t.kind == tabledef.Year && s != "0" && (len(s) <= 2 || (v.IsCaptured() && len(s) < 4)):
		return "", errYear
	case t.Name == "bit" && s[0] == '-' && (s != "-0" || v.IsCaptured()): // bit(64) would store the two's complement
		return "", errNegative
	}
	return s, nil
}

// fixedPoint returns the text for an integer or decimal column, unless the column would round it.
func (t *Type) fixedPoint(v sqltable.Value) (string, error) {
	s := v.Text
	switch {
	case !v.IsCaptured():
		n, err := sqltable.ParseNumber(v.Result)
		if err != nil || !t.IsInteger() {
			return s, cmp.Or(err, n.CheckScale(t.Size(1)))
		}
		s = sqltable.Integer(v.Result)
		if strings.ContainsAny(s, ".eE") {
			return "", errNotInteger
		}
		return s, nil
	case !sqltext.IsDecimal(s):
		f, err := strconv.ParseFloat(s, 64)
		if err != nil || !sqltext.IsNumber(s) {
			return "", errInexact
		}
		s = strconv.FormatFloat(f, 'f', -1, 64)
	}
	whole, fraction, _ := sqltext.Fraction(s)
	if len(fraction) > t.Size(1) || len(whole) > MaxDigits+1 {
		return "", errInexact
	}
	return sqltext.TrimFraction(s), nil
}

// float returns the text for a floating-point column. That of a captured value is the double literal with exactly the
// stored value, so that it is not rounded twice and matches its row.
func (t *Type) float(v sqltable.Value) (string, error) {
	bits := t.FloatBits()
	scaled := len(t.Sizes) == 2 // the server rounds to the declared scale
	if !v.IsCaptured() {
		n, err := sqltable.ParseNumber(v.Result)
		if err != nil {
			return "", err
		}
		f, err := n.Float(bits, v.Computed)
		if err == nil && scaled && roundToScale(f, t.Size(1)) != f {
			err = n.CheckScale(t.Size(1))
		}
		return v.Text, err
	}
	f, err := strconv.ParseFloat(v.Text, bits)
	exact := err == nil && sqltext.IsNumber(v.Text)
	if exact && (!v.From(tabledef.Float) || v.Source.Bits > bits) {
		_, exact = sqltext.ExactFloat(v.Text, bits)
	}
	if exact && scaled && v.Engine == tabledef.Postgres {
		_, fraction, _ := sqltext.Fraction(strconv.FormatFloat(f, 'f', -1, bits))
		exact = len(fraction) <= t.Size(1)
	}
	if !exact {
		return "", errInexact
	}
	return strconv.FormatFloat(f, 'e', -1, 64), nil
}

// roundToScale rounds a number as a double(M,D) column does. The result is not always the nearest double: such a column
// stores 1.14 as 1.1400000000000001, which is the value that a source captures.
func roundToScale(f float64, scale int) float64 {
	whole, unit := math.Floor(f), math.Pow10(scale)
	return whole + math.RoundToEven((f-whole)*unit)/unit
}
