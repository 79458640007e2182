package retention

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

func TestRenamesOf(t *testing.T) {
	a, b := []tabledef.Column{{Name: "a"}}, []tabledef.Column{{Name: "b"}}
	tables := []*tabledef.Table{
		{Topic: "old", SourceID: 1, Columns: a, Dropped: true}, {Topic: "new", SourceID: 1, Columns: b}, {Topic: "similar", SourceID: 2, Columns: a},
		{Topic: "my", KeyPrefix: "old/", Columns: a, Dropped: true}, {Topic: "my", KeyPrefix: "new/", Columns: a}, {Topic: "my", KeyPrefix: "b/", Columns: b},
	}
	for topic, want := range map[string][]tableRename{
		"old": {{"", "new", ""}}, "new": {{"", "old", ""}}, "similar": nil, "my": {{"old/", "my", "new/"}, {"new/", "my", "old/"}},
	} {
		if got := renamesOf(topic, tables); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", topic, got, want)
		}
	}
}
