package filter

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestUnconvertiblePayloadIsAnError(t *testing.T) {
	e := order()
	e.ContentType = "application/protobuf"
	s := scope(t, e, "")
	s.view.JSON = func(*eventwire.View) []byte { return Unconvertible("a field is truncated") }
	for text, fails := range map[string]bool{
		"data.a": true, "data == null": true, `data.a != "x"`: true, "data.a > 1 || true": true, "!has(data.a)": true,
		"data.items.exists(i, i > 1)": true, "revision > 0": false, "offset < 0 && data.a": false,
	} {
		condition, err := New().Compile(text)
		if err != nil {
			t.Fatal(err)
		}
		_, matchErr := condition.Match(nil, s.view)
		_, answerErr := condition.MatchStrict(nil, s.view)
		_, valueErr := compiled(t, text).Eval(s)
		for _, err := range []error{matchErr, answerErr, valueErr} {
			reported := errs.CodeOf(err) == errs.Invalid && strings.Contains(err.Error(), "to JSON: a field is truncated; ")
			if fails && !reported || !fails && err != nil {
				t.Errorf("%s: got %v", text, err)
			}
		}
	}
}
