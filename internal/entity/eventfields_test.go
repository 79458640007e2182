package entity

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// declareEvent reads a kind with one event, which is given in the JSON form of an HTTP handler's configuration.
func declareEvent(t *testing.T, declaration string) (*KindConfig, error) {
	t.Helper()
	e := &gestav1.EventType{}
	if err := protojson.Unmarshal([]byte(declaration), e); err != nil {
		t.Fatal(err)
	}
	e.Name = "Paid"
	return readKind(&gestav1.EntityKind{Name: "k", Events: []*gestav1.EventType{e}}, nil, "kind")
}

func TestEventFieldConflicts(t *testing.T) {
	const old = `{"fields": {"0": {"paths": ["price"]}}}`
	for declaration, want := range map[string][]string{
		old:  nil,
		`{}`: nil,
		`{"versions": [0, 1], "fields": {"0": {"paths": ["price"]}, "1": {"paths": ["price", "fee"]}}}`: nil,

		`{"fields": {"0": {"paths": ["price", "fee"]}}}`: {"build 1 ignores fee of Paid version 0, which build 2 may write"},
		`{"fields": {"0": {"paths": ["cost"]}}}`: {
			"build 1 ignores cost of Paid version 0, which build 2 may write",
			"build 2 ignores price of Paid version 0, which build 1 may write",
		},
	} {
		f := &fleet{}
		for i, build := range []string{"1", "2"} {
			k, err := declareEvent(t, []string{old, declaration}[i])
			if err != nil {
				t.Fatal(err)
			}
			p := newProfile(k)
			f.add(process{Build: build, Profile: p.ID}, p)
		}
		if got := f.eventFieldConflicts(); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", declaration, got, want)
		}
	}
}

func TestInvalidEventFields(t *testing.T) {
	for declaration, field := range map[string]string{
		`{"fields": {"1": {}}}`:                  "kind.events[0].fields",
		`{"fields": {"0": {"paths": ["a..b"]}}}`: "kind.events[0].fields[0]",
	} {
		_, err := declareEvent(t, declaration)
		if errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != field {
			t.Errorf("%s: got %v, want an error for %s", declaration, err, field)
		}
	}
}
