package ordered

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// TestAgainstModel applies random changes to a Map and to a built-in map. Earlier versions must stay as they were, and
// Diff must transform any version into any other.
func TestAgainstModel(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	key := func() string { return fmt.Sprintf("%o", random.IntN(200))[1:] }
	versions, models := []Map[int]{{}}, []map[string]int{{}}
	for i := range 1500 {
		m, model := versions[i], maps.Clone(models[i])
		if k := key(); random.IntN(3) == 0 {
			m.Delete(k)
			delete(model, k)
		} else {
			m.Set(k, i)
			model[k] = i
		}
		versions, models = append(versions, m), append(models, model)
	}
	for i, m := range versions {
		model, prefix, from := models[i], key(), key()
		want, exists := model[from]
		if got, ok := m.Get(from); got != want || ok != exists || m.AtBytes([]byte(from)) != want || m.Len() != len(model) {
			t.Fatalf("version %d has %d entries and %q = %d; want %v", i, m.Len(), from, got, model)
		}
		var got []string
		for k := range m.Range(prefix, from) {
			got = append(got, k)
		}
		keys := slices.DeleteFunc(slices.Sorted(maps.Keys(model)), func(k string) bool { return k < from || !strings.HasPrefix(k, prefix) })
		if !slices.Equal(got, keys) {
			t.Fatalf("version %d: Range(%q, %q) = %q, want %q", i, prefix, from, got, keys)
		}
		other := random.IntN(len(versions))
		patched := maps.Clone(models[other])
		Diff(versions[other], m, func(k string, v *int, sign int) {
			if old, has := patched[k]; has != (sign < 0) || has && old != *v {
				t.Fatalf("from version %d to %d: unexpected change %d of %q", other, i, sign, k)
			}
			if delete(patched, k); sign > 0 {
				patched[k] = *v
			}
		})
		if !maps.Equal(patched, model) || !maps.Equal(maps.Collect(m.All()), model) {
			t.Fatalf("version %d differs from %v", i, model)
		}
	}
}

func TestJSONIsThatOfAMap(t *testing.T) {
	for _, model := range []map[string]int{{}, {"b": 1, "<a>": 2, "": 3}} {
		want, _ := json.Marshal(model)
		var m Map[int]
		if err := json.Unmarshal(want, &m); err != nil {
			t.Fatal(err)
		}
		if got, err := json.Marshal(m); err != nil || string(got) != string(want) {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}

// Keys that arrive in order would turn an unbalanced tree into a list.
func TestChangesCopyOnePath(t *testing.T) {
	var m Map[int]
	for i := range 10_000 {
		m.Set(fmt.Sprintf("%05d", i), i)
	}
	changes := 0
	allocs := testing.AllocsPerRun(1, func() {
		next := m
		next.Set("10000", 0)
		changes = 0
		Diff(m, next, func(string, *int, int) { changes++ })
	})
	if allocs > 200 || changes != 1 {
		t.Errorf("one change took %v allocations and was reported as %d", allocs, changes)
	}
	long := []byte(strings.Repeat("0", 100))
	if allocs := testing.AllocsPerRun(100, func() { m.AtBytes(long) }); allocs > 0 {
		t.Errorf("AtBytes took %v allocations", allocs)
	}
}
