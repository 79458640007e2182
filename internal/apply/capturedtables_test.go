package apply

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestCapturedTableNotes(t *testing.T) {
	first := &tabledef.Table{Schema: "public", DefaultSchema: true, Name: "t", Columns: []tabledef.Column{{ID: 1, Name: "a"}}}
	renamed, filled := *first, *first
	renamed.Previous, renamed.Columns = first, []tabledef.Column{{ID: 1, Name: "b"}}
	filled.Columns = []tabledef.Column{{ID: 2, Name: "c", Initial: "1"}}
	for def, want := range map[*tabledef.Table]int{first: 0, &renamed: 1, &filled: 1} {
		if got := staleColumnNotes([]*tabledef.Table{first, def}); len(got) != want {
			t.Errorf("%v: got %q", def.Columns, got)
		}
	}
	settings := map[string]resource.MirroredTable{"t": {Cast: map[string]string{"a": "text", "b": "text"}}, "typo": {}}
	got := unknownTableNotes(settings, []*tabledef.Table{first, &renamed})
	if len(got) != 2 || !strings.Contains(got[0], "column a") || !strings.Contains(got[1], "typo") {
		t.Errorf("got %q", got)
	}
}
