package pgtable

import (
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
)

func TestMoneyIsIndependentOfLocales(t *testing.T) {
	locales := map[string]*Type{
		"$0.00":    {Base: "money", class: money, Modifier: 2, DecimalPoint: "."},
		"0,000 BD": {Base: "money", class: money, Modifier: 3, DecimalPoint: ","},
		"Y0":       {Base: "money", class: money},
	}
	money := func(scale ...int) *tabledef.Type {
		typ := &tabledef.Type{Kind: tabledef.Other, Native: "money"}
		if scale != nil {
			typ.MoneyScale = &scale[0]
		}
		return typ
	}
	for _, c := range []struct {
		source            *tabledef.Type
		value, zero, want string // zero is in the target's locale, and want is empty for an error
	}{
		{money(), `"-$1,234.50"`, "$0.00", "-1234.5"},
		{money(), `"$1,234.50"`, "0,000 BD", "1234,5"},
		{money(), `"$12.00"`, "Y0", "12"},
		{money(), `"$12.50"`, "Y0", ""},
		{money(0), `"$1.234"`, "$0.00", "1234"},
		{money(3), `"(1.234,560 BD)"`, "$0.00", "-1234.56"},
		{money(3), `"0,005 BD"`, "$0.00", ""},
		{&tabledef.Type{Kind: tabledef.Decimal}, "19.99", "0,000 BD", "19,99"},
	} {
		got, _, err := locales[c.zero].Encode(sqltable.Captured(tabledef.Postgres, c.source, []byte(c.value)))
		if got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s for a target that writes %s: got %s, %v; want %s", c.value, c.zero, got, err, c.want)
		}
	}
	if got := locales["$0.00"].Decoder(tabledef.Postgres, money(0)).Decode([]byte("$1,234.00")); string(got) != `"1234"` {
		t.Errorf("1,234 yen are read back as %s", got)
	}
}

func TestFormattedMoneyInOtherLocales(t *testing.T) {
	for _, c := range []struct {
		separator, amount string
		scale             int
		exact             bool
	}{
		{".", "1.005 €", 2, true}, {".", "1.000,50 €", 2, true}, {".", "1.000,505 €", 2, false}, {".", "kr.50", 2, true},
		{"\u202f", "1\u202f000,005 €", 2, false}, {",", "￥1,005", 0, true}, {",", "￥1,005.5", 0, false},
		{",", "Rs.1005", 2, true}, {",", "KD 1.005", 3, true},
	} {
		to := Type{class: money, Modifier: c.scale, GroupSeparator: c.separator}
		if _, err := to.scalar(money, sqltable.Mapped(filter.Result{Kind: filter.Text, Text: c.amount})); (err == nil) != c.exact {
			t.Errorf("%s: got %v, want exact = %t", c.amount, err, c.exact)
		}
	}
}

func TestMoneyUsesTheServersDecimalPoint(t *testing.T) {
	german := Type{class: money, Modifier: 2, GroupSeparator: ".", DecimalPoint: ","}
	list := german
	list.Arrays = 1
	list.Delimiter = ","
	for _, c := range []struct {
		to    Type
		value filter.Result
		want  string
	}{
		{german, filter.Result{Kind: filter.Number, Text: "-19.990"}, "-19,99"},
		{german, filter.Result{Kind: filter.Text, Text: "1.005 €"}, "1.005 €"},
		{german, filter.Result{Kind: filter.Number, Text: "1.5", Verbatim: true}, "1,5"},
		{Type{class: money, GroupSeparator: "."}, filter.Result{Kind: filter.Number, Text: "19.00"}, "19"},
		{list, filter.Result{Kind: filter.JSON, Text: "[1.5]"}, `{"1,5"}`},
		{list, filter.Result{Kind: filter.Text, Text: "{1.5,2}"}, `{"1,5",2}`},
	} {
		if got, _, err := c.to.Encode(sqltable.Mapped(c.value)); err != nil || got != c.want {
			t.Errorf("%s: got %s, %v; want %s", c.value.Text, got, err, c.want)
		}
	}
}
