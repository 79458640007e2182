package registry

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

const enforcedHead = "kind: schema\nname: s\ntopic: t\ntype: T\nmode: enforce\nversions:\n  0:\n    json: "

func TestEventOverStepLimitIsRejected(t *testing.T) {
	const twice = `{items: {$dynamicRef: "#n"}}`
	b, _ := newTestRegistry(t, enforcedHead+`{$dynamicAnchor: "n", allOf: [`+twice+`, `+twice+`]}`)
	checked, err := b.Check(commit(t, "t", "T", strings.Repeat("[", 40)+strings.Repeat("]", 40)), 0)
	if e := errs.As(checked.Err); err != nil || e == nil || e.Code != errs.TooLarge || e.Details["limit"] != "schema_steps" {
		t.Errorf("refusal %v, error %v", checked.Err, err)
	}
}

type panickingForm struct{ Form }

func (panickingForm) Check([]byte) *schema.Violation { panic("boom") }

func TestPanicRejectsEventAndIsReported(t *testing.T) {
	b, _ := newTestRegistry(t, enforcedHead+"{}")
	b.current().topics["t"].types["T"].versions[0] = panickingForm{}
	err := b.Validate("t", "T", 0, "", []byte("{}"))
	if errs.CodeOf(err) != errs.Internal || errs.AsPanic(err) == nil || !strings.Contains(err.Error(), "boom") {
		t.Errorf("got %v, want an internal error with the panic", err)
	}
}

func TestComplexityIsCheckedBeforeCompiling(t *testing.T) {
	all, err := resource.Read(resource.File{Text: []byte(enforcedHead + `"@s.json"`)})
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"deep":     strings.Repeat(`{"not":`, 5000) + "{}" + strings.Repeat("}", 5000),
		"elements": `{"enum": [` + strings.Repeat("{},", 1_000_000) + "0]}",
	} {
		_, problems := Complete(t.Context(), all[0], map[string][]byte{"s.json": []byte(text)})
		if len(problems) != 1 || !strings.Contains(problems[0].Message, "fixed limit") {
			t.Errorf("%s: %v", name, problems)
		}
	}
}
