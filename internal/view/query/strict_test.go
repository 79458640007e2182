package query

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/notice"
)

func TestEveryWarningHasAStrictOutcome(t *testing.T) {
	fails := map[string]bool{
		"mismatched_comparison": true, "non_numeric_operand": true,

		"past_not_covered": false,
		"view_incomplete":  false, "view_stalled": false, "no_leader": false, "outdated_definition": false,
		"row_errors": false, "skipped_events": false, "missing_field": false, "mixed_state_versions": false,
		"stale_snapshots": false, "unmigrated_events": false, "unconverted_data": false, "misread_expression": false,
		"local_time": false, "unindexed_join": false, "untyped_statement": false, "source_type": false,
		"suspicious_comparison": false,
	}
	source, err := os.ReadFile("../../base/notice/codes.go")
	if err != nil {
		t.Fatal(err)
	}
	ofQueries, _, _ := strings.Cut(string(source), "erasure receipt")
	declared := regexp.MustCompile(`Code = "(\w+)"`).FindAllStringSubmatch(ofQueries, -1)
	if len(declared) != len(fails) {
		t.Errorf("%d codes are declared, but %d have an outcome", len(declared), len(fails))
	}
	for _, match := range declared {
		code := match[1]
		want, known := fails[code]
		for _, strict := range []bool{false, true} {
			x := &execution{request: &request{strict: strict}}
			err := x.checkStrict([]notice.Notice{{Code: notice.Code(code)}})
			if !known || (err != nil) != (want && strict) {
				t.Errorf("%s, strict %v: got %v, want a failure: %v (listed: %v)", code, strict, err, want && strict, known)
			}
		}
	}
}
