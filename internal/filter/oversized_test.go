package filter

import (
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestOversizedPayloadIsNotNull(t *testing.T) {
	e := order()
	e.ContentType = "application/protobuf"
	s := scope(t, e, "")
	s.view.JSON = func(*eventwire.View) []byte { return []byte{} }
	for text, limit := range map[string]string{
		"data.a": "decoded_bytes", "data == null": "decoded_bytes", `data.a == "x"`: "decoded_bytes",
		"data.a > 1 || true": "decoded_bytes", "has(data.a)": "decoded_bytes", "revision > 0": "",
	} {
		condition, err := New().Compile(text)
		if err != nil {
			t.Fatal(err)
		}
		value, err := values.Value(text, "f")
		if err != nil {
			t.Fatal(err)
		}
		_, matchErr := condition.Match(nil, s.view)
		_, valueErr := value.Eval(s)
		for _, err := range []error{matchErr, valueErr} {
			if (err == nil) != (limit == "") || err != nil && errs.As(err).Details["limit"] != limit {
				t.Errorf("%s: got %v, want the limit %q", text, err, limit)
			}
		}
	}
}
