package entity

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// A node of release 0.7 routes differently from its peer if any of these is missing.
func TestReportForPreviousRelease(t *testing.T) {
	s := newHarness(t, kindWithSchema(narrowSchema))
	untypedID := newHarness(t, kindWithSchema("")).att.bindings[0].profile.ID
	wantInReport := func(parts ...string) {
		t.Helper()
		encoded, err := json.Marshal(s.core.Report(s.now))
		if err != nil {
			t.Fatal(err)
		}
		for _, part := range parts {
			if !strings.Contains(string(encoded), part) {
				t.Errorf("got the report %s, want it to contain %s", encoded, part)
			}
		}
	}
	wantInReport(`"accepts_tickets":true`, `"uses_command_versions":true`, `"has_types":true`, `"states":"other"`,
		fmt.Sprintf(`"untyped_id":%d`, untypedID))
	s.core.Detach(s.att, "left")
	wantInReport(fmt.Sprintf(`"departed":{"%d":`, untypedID))
}
