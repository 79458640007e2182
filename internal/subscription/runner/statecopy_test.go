package runner

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/schema/declared"
)

func TestUntypedKindsKeepEachOthersColumns(t *testing.T) {
	for _, c := range []struct {
		topics, key string
		keeps       bool
	}{
		{`"topic": "user-profile"`, "key", false},
		{`"topics": ["user-profile"]`, "key", false},
		{`"topics": ["user-profile", "user-billing"]`, "key", true},
		{`"topics": ["user-profile", "user-billing"]`, "topic + key", false},
		{`"topic": "user-*"`, "key", true},
		{`"topic": "user-*"`, "topic + key", false},
	} {
		const format = `{%s, "with_state": true, "to": {"sqlite": {"upsert": {"id": %q}, "delete": "state == null"}}}`
		var s definition
		if err := json.Unmarshal(fmt.Appendf(nil, format, c.topics, c.key), &s.spec); err != nil {
			t.Fatal(err)
		}
		untyped := func() *declared.Type { return nil }
		of := stateCopy{newStateCopier(&Options{}, &s), kindVersion{"user-profile", 1}, untyped}
		if reason := of.WhyKeep([][]string{{"card"}}); (reason != "") != c.keeps {
			t.Errorf("%s by %s: got the reason %q, want one: %t", c.topics, c.key, reason, c.keeps)
		}
	}
}
