package registry

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

var fieldNames = []string{"a", "b", "c.d", "ü\n"}

// anyObject generates a document with a few fields, each of which may be a nested object.
func anyObject(deep int) *rapid.Generator[map[string]any] {
	values := []*rapid.Generator[any]{
		rapid.SampledFrom([]any{nil, true, json.Number("1.50"), json.Number("12345678901234567890"), "x", "\"\\", []any{"y"}}),
	}
	if deep > 0 {
		values = append(values, rapid.Map(anyObject(deep-1), func(o map[string]any) any { return o }))
	}
	return rapid.MapOfN(rapid.SampledFrom(fieldNames), rapid.OneOf(values...), 0, 3)
}

// formatPath formats a field path in the syntax of a migration.
func formatPath(names []string) string {
	location := ""
	for _, name := range names {
		if strings.ContainsAny(name, ".\n") {
			location += fmt.Sprintf("[%q]", name)
		} else {
			location += "." + name
		}
	}
	return strings.TrimPrefix(location, ".")
}

func pathAt(doc any, names []string) (any, bool) {
	for _, name := range names {
		object, _ := doc.(map[string]any)
		value, exists := object[name]
		if !exists {
			return nil, false
		}
		doc = value
	}
	return doc, true
}

// put sets or drops a field in a copy of a document. ok is false if that is impossible.
func put(doc map[string]any, names []string, value any, drop bool) (ok bool) {
	for _, name := range names[:len(names)-1] {
		next, is := doc[name].(map[string]any)
		if !is {
			if drop {
				return true
			}
			if doc[name] != nil {
				return false
			}
			next = map[string]any{}
			doc[name] = next
		}
		doc = next
	}
	if delete(doc, names[len(names)-1]); !drop {
		doc[names[len(names)-1]] = value
	}
	return true
}

func decoded(t rapid.TB, text []byte) (v map[string]any) {
	d := json.NewDecoder(strings.NewReader(string(text)))
	d.UseNumber()
	if err := d.Decode(&v); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return v
}

// Setting and dropping fields has the same effect as on a decoded document, and other fields are copied verbatim.
func TestEditsMatchModel(t *testing.T) {
	places := rapid.SliceOfN(rapid.SampledFrom(fieldNames), 1, 2)
	rapid.Check(t, func(t *rapid.T) {
		spec := &resource.Migration{Set: map[string]resource.Expression{}}
		type move struct {
			to, from []string
			drop     bool
		}
		var moves []move
		for range rapid.IntRange(1, 3).Draw(t, "edits") {
			m := move{to: places.Draw(t, "to"), from: places.Draw(t, "from"), drop: rapid.Bool().Draw(t, "drop")}
			if _, twice := spec.Set[formatPath(m.to)]; twice && !m.drop {
				continue
			}
			if moves = append(moves, m); m.drop {
				spec.Drop = append(spec.Drop, formatPath(m.to))
			} else {
				spec.Set[formatPath(m.to)] = pathTo(m.from)
			}
		}
		by, wrong := migrationOf(spec)
		if len(wrong) > 0 {
			return // one path is inside another
		}
		doc := anyObject(2).Draw(t, "data")
		text, _ := json.Marshal(doc)
		b := &Schema{Name: "x", Spec: &resource.EventSchema{Type: "X"}, versions: map[uint32]Form{}, steps: map[uint32]step{0: {1, by}}}
		want, possible := decoded(t, text), true
		for _, m := range moves {
			if value, exists := pathAt(decoded(t, text), m.from); m.drop || exists {
				possible = put(want, m.to, value, m.drop) && possible
			}
		}
		var v eventwire.View
		if err := eventwire.ViewRecorded(stored("X", 0, typeJSON, string(text)), &v); err != nil {
			t.Fatal(err)
		}
		e := eventwire.Event{ContentType: typeJSON, Data: text}
		err := b.migrate(&e, &v, 1)
		if possible != (err == nil) {
			t.Fatalf("%+v of %s: possible %v, %v", spec, text, possible, err)
		}
		if err == nil && !reflect.DeepEqual(decoded(t, e.Data), want) {
			t.Fatalf("%+v of %s\n got %s\nwant %v", spec, text, e.Data, want)
		}
	})
}

// Data that is valid for one version is either valid for the next after migration or reported by the check.
func TestValidDataIsMigratedOrReported(t *testing.T) {
	types := rapid.SampledFrom([]any{"string", "number", []string{"string", "object", "null"}})
	required := rapid.SampledFrom([][]string{{}, {}, {"a"}, {"b"}})
	form := rapid.Custom(func(t *rapid.T) resource.Document {
		properties := map[string]any{}
		for _, name := range fieldNames[:2] {
			properties[name] = map[string]any{"type": types.Draw(t, "type")}
		}
		text, _ := json.Marshal(map[string]any{"type": "object", "properties": properties,
			"required": required.Draw(t, "required")})
		return text
	})
	expression := rapid.SampledFrom([]resource.Expression{"data.a", "data.b", `data.a + "x"`, "data.b * 2.0", `{"a": data.a}`, "type"})
	found := 0
	rapid.Check(t, func(t *rapid.T) {
		spec := &resource.EventSchema{Topic: "orders", Type: "X", Versions: map[string]resource.SchemaVersion{}}
		for i := range 3 {
			v := resource.SchemaVersion{JSON: form.Draw(t, "form")}
			if i > 0 {
				v.Migrate = &resource.Migration{Set: map[string]resource.Expression{"a": expression.Draw(t, "a")}}
				if rapid.Bool().Draw(t, "drop") {
					v.Migrate.Drop = []string{"b"}
				}
			}
			spec.Versions[fmt.Sprint(i)] = v
		}
		c, wrong := Compile("x", spec)
		if len(wrong) > 0 {
			t.Fatal(wrong)
		}
		text, _ := json.Marshal(anyObject(1).Draw(t, "data"))
		event := stored("X", 0, typeJSON, string(text))
		reading := SchemaView{&snapshot{topics: map[string]*topic{"orders": {types: map[string]*Schema{"X": c}, migrates: true}}}}
		var v eventwire.View
		if err := eventwire.ViewRecorded(event, &v); err != nil {
			t.Fatal(err)
		}
		var f Findings
		f.add(c, &v)
		_, err := reading.Latest(event, &v)
		version, _, data := eventwire.ViewPayload(v.Event)
		latest, _ := schema.ParseJSON(spec.Versions["2"].JSON, nil)
		fits := err == nil && version == 2 && latest.Check(data) == nil
		if !fits && f.Invalid == 0 {
			t.Fatalf("%s became %s (version %d, %v), and nothing is reported", text, data, version, err)
		}
		if fits && f.Invalid == 0 {
			found++
		}
	})
	if found == 0 && !testing.Short() { // rapid generates too few cases under -short
		t.Error("no generated document was valid")
	}
}

func TestFieldPaths(t *testing.T) {
	for location, want := range map[string][]string{
		"buyer": {"buyer"}, "address.city": {"address", "city"}, `["a.b"]`: {"a.b"}, `a["b c"].d`: {"a", "b c", "d"},
		"": nil, "a.": nil, ".a": nil, "a..b": nil, "items[0]": nil, "items[]": nil, `a.["b"]`: nil, `a["b"`: nil,
	} {
		if got, err := splitPath(location); !slices.Equal(got, want) && want != nil || (err == nil) != (want != nil) {
			t.Errorf("%s: %q, %v", location, got, err)
		}
	}
}
