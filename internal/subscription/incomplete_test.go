package subscription

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/tabledef"
)

func TestIncompleteTableIsReported(t *testing.T) {
	c := &tableCatalog{topics: map[string]map[string]tableHistory{"audit": {}}}
	for _, def := range []tabledef.Table{{Incomplete: true}, {}, {Incomplete: true}, {Incomplete: true, Dropped: true}} {
		def.Schema, def.Name = "public", "audit"
		c.topics["audit"][""] = append(c.topics["audit"][""], &Event{Table: &def})
		if got := c.incompleteReason(); strings.Contains(got, "public.audit") != (def.Incomplete && !def.Dropped) {
			t.Errorf("%+v: got %q", def, got)
		}
	}
}
