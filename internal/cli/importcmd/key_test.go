package importcmd

import (
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestKeyFrom(t *testing.T) {
	e := &client.Event{ID: "i", Type: "T", Source: "s", Metadata: map[string]string{"tenant": "acme"}, Data: []byte(`{"order":{"id":"o-1","n":7,"list":[]}}`)}
	for name, want := range map[string]string{
		"subject": "sub", "none": "", "source": "s", "type": "T", "id": "i", "tenant": "acme", "data.order.id": "o-1", "data.order.n": "7",
	} {
		key, err := parseKeyFrom(name)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := key("sub", e); err != nil || got != want {
			t.Errorf("%s gives %q, %v; want %q", name, got, err, want)
		}
	}
	for _, name := range []string{"missing", "data.order.list", "data.order", "data.no", "data.order.id.deeper"} {
		key, err := parseKeyFrom(name)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := key("sub", e); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%s gives %q, %v", name, got, err)
		}
	}
	if _, err := parseKeyFrom("data"); errs.CodeOf(err) != errs.Invalid {
		t.Errorf("data: %v", err)
	}
}

func TestNormalizeNumber(t *testing.T) {
	for text, want := range map[string]string{
		"1001": "1001", "1001.0": "1001", "1.001e3": "1001", "10010E-1": "1001", "0.0010": "0.001", "1.5e-3": "0.0015", "-0": "0", "-0.0e9": "0",
		"-7.50": "-7.5", "12345678901234567890.10": "12345678901234567890.1", "1e400": "1e400", "true": "true", "0": "0", "1e2": "100",
	} {
		if got := normalizeNumber(text); got != want {
			t.Errorf("%s is formatted as %s, want %s", text, got, want)
		}
	}
}
