package pgtable

import (
	"cmp"
	"errors"
	"regexp"
	"strings"
	"unicode"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
)

// number returns the text for a numeric, floating-point or money column.
func (t *Type) number(of class, v sqltable.Value) (string, error) {
	s := v.Text
	switch {
	case !v.IsCaptured() && of == integer:
		_, err := sqltable.ParseNumber(v.Result)
		return sqltable.Integer(v.Result), err
	case !v.IsCaptured():
		return t.localize(s), t.checkNumber(of, v.Result)
	case of != decimal && of != money:
		return s, nil
	}
	var amount []byte
	if v.Source.IsMoney() {
		amount = v.Source.Amount([]byte(s))
	}
	if amount != nil {
		s = string(amount)
	} else if of == money && !isNumber(v.Source) {
		return s, nil // text in the target's own format
	}
	scale, _ := t.Scale()
	err := checkFraction(s, scale)
	if of == money {
		s = strings.Replace(sqltext.TrimFraction(s), ".", t.DecimalPoint, 1)
	}
	return s, err
}

func isNumber(t *tabledef.Type) bool {
	return t.Kind == tabledef.Int || t.Kind == tabledef.Year || t.Kind == tabledef.Decimal || t.Kind == tabledef.Float
}

// nonFinite matches the spellings of NaN and infinity that the server accepts.
var nonFinite = regexp.MustCompile(`^(?i:nan|[-+]?inf(inity)?)$`)

// checkNumber rejects a value that a numeric, floating-point or money column would change.
func (t *Type) checkNumber(of class, v filter.Result) error {
	n, err := sqltable.ParseNumber(v)
	scale, limited := t.Scale()
	switch {
	case err != nil && nonFinite.MatchString(v.Text):
		return nil
	case of == money && err != nil && strings.ContainsFunc(v.Text, isCurrency):
		return t.checkFormattedMoney(v.Text)
	case err != nil:
	case of == float4:
		_, err = n.Float(32, v.Computed)
	case of == float8:
		_, err = n.Float(64, v.Computed)
	case limited:
		err = n.CheckScale(scale)
	}
	return err
}

// localize rewrites a plain number for a money column, whose input format depends on the server's locale. It returns
// any other value unchanged.
func (t *Type) localize(s string) string {
	if t.class != money || t.DecimalPoint == "." {
		return s
	}
	if _, err := sqltable.ParseNumber(filter.Result{Kind: filter.Number, Text: s}); err != nil {
		return s
	}
	return strings.Replace(sqltable.ShortDecimal(s), ".", cmp.Or(t.DecimalPoint, "?"), 1) // the server rejects "?"
}

func isCurrency(r rune) bool {
	return unicode.Is(unicode.Sc, r) || unicode.IsLetter(r) && r != 'e' && r != 'E'
}

// separatedDigits matches a period or comma, and the digits after it. A period after a letter is part of a currency
// symbol.
var separatedDigits = regexp.MustCompile(`(?:^|\PL)([.,])(\d+)\D*$`)

var errShortGroup = errors.New("the amount has a decimal separator that the server's lc_monetary would ignore; pass a number")

// checkFormattedMoney rejects an amount such as $1,000.005 or 5,001 zł if the server would round it, and one such as
// $5,00 if the server would take its decimal separator for a group separator.
func (t *Type) checkFormattedMoney(s string) error {
	if m := separatedDigits.FindStringSubmatch(s); m != nil && m[1] == t.GroupSeparator && len(m[2]) < 3 {
		return errShortGroup
	}
	m := separatedDigits.FindStringSubmatch(strings.ReplaceAll(s, t.GroupSeparator, ""))
	if m == nil {
		return nil
	}
	fraction, err := sqltable.ParseNumber(filter.Result{Kind: filter.Number, Text: "0." + m[2]})
	return cmp.Or(err, fraction.CheckScale(t.Modifier))
}
