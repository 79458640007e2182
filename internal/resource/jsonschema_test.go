package resource

import (
	"encoding/json"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// The JSON Schema must give editors each field's description, allowed values and default.
func TestSchema(t *testing.T) {
	text, err := Schema("subscription")
	if err != nil {
		t.Fatal(err)
	}
	var s struct {
		Required   []string
		Properties map[string]struct {
			Description string
			Default     any
			Enum        []string
		}
	}
	if err := json.Unmarshal(text, &s); err != nil {
		t.Fatal(err)
	}
	form := s.Properties["schema"]
	if len(s.Required) < 2 || form.Description == "" || form.Default != "latest" || len(form.Enum) != 2 {
		t.Errorf("%s", text)
	}
	if _, err := Schema("subscripton"); errs.CodeOf(err) != errs.Invalid {
		t.Errorf("an unknown kind: %v", err)
	}
}
