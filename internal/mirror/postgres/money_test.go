package postgres

import (
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

func TestMoneyIsIndependentOfLocales(t *testing.T) {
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
		got, err := scalarCodec(&columnType{Base: "money", Zero: c.zero}, c.source, tabledef.Postgres).encode([]byte(c.value))
		if string(got) != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s for a target that writes %s: got %s, %v; want %s", c.value, c.zero, got, err, c.want)
		}
	}
	if got := scalarCodec(&columnType{Base: "money", Zero: "$0.00"}, money(0), tabledef.Postgres).decode([]byte("$1,234.00")); string(got) != `"1234"` {
		t.Errorf("1,234 yen are read back as %s", got)
	}
}
