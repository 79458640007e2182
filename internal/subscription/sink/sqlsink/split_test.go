package sqlsink

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func compileSplit(t *testing.T, fields string) (*Plan, error) {
	t.Helper()
	var table resource.Table
	if err := json.Unmarshal([]byte(`{"table": "t", `+fields+`}`), &table); err != nil {
		t.Fatal(err)
	}
	return Compile(&table, "to.sqlite", true)
}

func TestInvalidSplit(t *testing.T) {
	for fields, want := range map[string]string{
		`"split": "data.items", "upsert": {"id": "key"}`:                         "upsert needs a column that uses item",
		`"split": "data.items", "upsert": {"id": "item.id"}`:                     "upsert needs a column that identifies",
		`"split": "data.items", "upsert": {"t": "topic", "id": "key + item.id"}`: "upsert needs a column that identifies",
		`"split": "key", "upsert": {"id": "key", "n": "index"}`:                  "split must return a list",
		`"split": "item.parts", "upsert": {"id": "key", "n": "index"}`:           "split: ",
		`"upsert": {"id": "key", "n": "index"}`:                                  "upsert.n: ",

		`"split": "data.items", "upsert": {"id": "key", "n": "index"}, "delete": "type == 'Cancelled' || item.n == 0"`: "delete uses both",
	} {
		if _, err := compileSplit(t, fields); err == nil || !strings.HasPrefix(err.Error(), "to.sqlite."+want) {
			t.Errorf("%s: got %v, want %q", fields, err, want)
		}
	}
}

func TestParentKeysComeFirst(t *testing.T) {
	p, err := compileSplit(t, `"split": "state.items",
		"upsert": {"a": "key + string(index)", "b": "key", "c": "state.items.map(item, item.n).sum()"}`)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(p.KeyNames(), []string{"b", "c", "a"}) || p.split.parentKeys != 2 || !slices.Equal(p.stream, []int{0}) {
		t.Errorf("got keys %q, of which %d identify the parent and %v the stream", p.KeyNames(), p.split.parentKeys, p.stream)
	}
}
