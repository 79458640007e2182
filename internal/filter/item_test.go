package filter

import (
	"strings"
	"testing"
)

// TestItems evaluates expressions for successive items of one event.
func TestItems(t *testing.T) {
	l, s := NewItemValues(), scope(t, order(), "")
	for _, c := range []struct{ item, expression, want string }{
		{`{"sku": "a", "price": 9007199254740993}`, `item.price`, `9007199254740993`},
		{`{"sku": "a", "price": 12.50}`, `item`, `{"sku": "a", "price": 12.50}`},
		{`{"sku": "a", "price": 12.50}`, `{"order": key, "price": item.price}`, `{"order":"` + string(s.view.Key) + `","price":12.50}`},
		{`{"price": 2}`, `item.price * 2.0`, `4`},
		{`{"price": 3}`, `item.price * 2.0`, `6`}, // the previous item is not visible
		{`"b"`, `item + "!"`, `"b!"`},
		{`7`, `item`, `7`},
		{`null`, `item == null`, `true`},
	} {
		x, err := l.Value(c.expression, "data")
		if err != nil {
			t.Fatal(err)
		}
		s.SetItem([]byte(c.item))
		if got, err := x.Eval(s); err != nil || string(got.AppendJSON(nil)) != c.want {
			t.Errorf("%s of %s: %s %v, want %s", c.expression, c.item, got.Text, err, c.want)
		}
	}
	if _, err := NewValues(false).Value("item.sku", "key"); err == nil || !strings.Contains(err.Error(), "available variables are id, type") {
		t.Errorf("item without a list: %v", err)
	}
}
