package exprcheck

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/schema/evolution"
)

type object = map[string]any

// schemaOf expands the short form of a type, such as {id: integer, note~: string|null, tags: [a/b]}. A tilde marks an
// optional field, a slash separates the values of an enum, and the name _ stands for all other members.
func schemaOf(short any) object {
	switch short := short.(type) {
	case []any:
		return object{"type": "array", "items": schemaOf(short[0])}
	case object:
		s := object{"type": "object", "additionalProperties": false}
		properties, required := object{}, []string{}
		for name, member := range short {
			name, isOptional := strings.CutSuffix(name, "~")
			if name == "_" {
				s["additionalProperties"] = schemaOf(member)
				continue
			}
			properties[name] = schemaOf(member)
			if !isOptional {
				required = append(required, name)
			}
		}
		s["properties"], s["required"] = properties, required
		return s
	}
	name := short.(string)
	first, second, isUnion := strings.Cut(name, "|")
	switch {
	case isUnion:
		return object{"anyOf": []any{schemaOf(first), schemaOf(second)}}
	case name == "any":
		return object{}
	case strings.Contains(name, "/"):
		return object{"enum": strings.Split(name, "/")}
	case slices.Contains([]string{"decimal", "date-time", "int64", "uint64", "uuid"}, name),
		slices.Contains([]string{"zoned-date-time", "duration", "period", "time", "byte"}, name):
		return object{"type": "string", "format": name}
	}
	return object{"type": name}
}

// kindOf parses the types of a build, such as "state 1: {a: string}, Saved 0: {b: string}".
func kindOf(t testing.TB, text string) *declared.Kind {
	t.Helper()
	var types object
	if err := yaml.Unmarshal([]byte("{"+text+"}"), &types); err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	k := &declared.Kind{Name: "t", Events: map[string]map[uint32]*declared.Type{}}
	for slot, short := range types {
		name, number, _ := strings.Cut(slot, " ")
		version, _ := strconv.Atoi(number)
		var typ *declared.Type
		if short != nil {
			encoded, _ := json.Marshal(schemaOf(short))
			typ, _ = declared.Parse(encoded)
		}
		if name == "state" {
			k.State, k.StateVersion = typ, uint32(version)
			continue
		}
		if k.Events[name] == nil {
			k.Events[name] = map[uint32]*declared.Type{}
		}
		k.Events[name][uint32(version)] = typ
	}
	return k
}

// deployment describes the sources of the topic t.
type deployment struct {
	candidate, running, recorded string // see kindOf
	isOld                        bool
	schema                       string // the fields of a schema of Saved
}

func (d deployment) catalog(t testing.TB) *Catalog {
	t.Helper()
	s := &Sources{}
	if d.candidate != "" {
		s.Candidate = &declared.Build{Kind: kindOf(t, d.candidate), Started: !d.isOld}
	}
	if d.running != "" {
		s.Running = []declared.Build{{Kind: kindOf(t, d.running), Name: "build 1"}}
	}
	if d.recorded != "" {
		admission, err := evolution.Admit(nil, evolution.Request{Kind: kindOf(t, d.recorded)})
		if err != nil {
			t.Fatal(err)
		}
		s.Record = admission.Record
	}
	if d.schema != "" {
		s.Schemas = append(s.Schemas, parse(t, "schema type: Saved, "+d.schema).Body.(*resource.EventSchema))
	}
	return NewCatalog(map[string]*Sources{"t": s})
}

// shortForms has the YAML that surrounds the fields of each kind of test resource.
var shortForms = map[string]string{
	"view":    "kind: view, topic: t, @",
	"states":  "kind: view, topic: t, with_state: true, @",
	"value":   "kind: view, topic: t, columns: {c: {type: json, value: '@'}}",
	"unique":  "kind: unique, topic: t, @",
	"schema":  "kind: schema, topic: t, @",
	"owners":  "kind: ownership, topics: [{topic: other, owners: [key]}, {topic: t, owners: [@]}]",
	"derived": "kind: source, topic: out, events: {topic: t, @}",
	"sub":     "kind: subscription, topic: t, @",
	"sql":     "kind: subscription, topic: t, to: {postgres: {url: 'postgres://db/a', @}}",
	"table":   "kind: subscription, topic: t, to: {postgres: {url: 'postgres://db/a', table: a, upsert: {id: key}, @}}",
	"yaml":    "@",
}

// parse reads a resource from the name of its short form, followed by its fields.
func parse(t testing.TB, text string) *resource.Declaration {
	t.Helper()
	form, fields, _ := strings.Cut(text, " ")
	all, err := resource.Read(resource.File{Text: []byte("{name: r, " + strings.Replace(shortForms[form], "@", fields, 1) + "}")})
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	all[0].Expressions(func(_ string, x resource.Expression) {
		if _, err := filter.ParseSyntax(string(x)); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
	})
	return all[0]
}

// summarize lists the distinct types of findings. A question mark follows one that does not fail, and an exclamation mark
// a loss.
func summarize(findings []Finding) string {
	var types []string
	for _, f := range findings {
		types = append(types, f.Type+[]string{"?", "", "!"}[f.severity()])
	}
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(types))), " ")
}

// expect checks that each resource has the findings in a summary.
func expect(t *testing.T, c *Catalog, want string, resources ...string) {
	t.Helper()
	for _, text := range resources {
		findings := c.Check(parse(t, text))
		if got := summarize(findings); got != want {
			t.Errorf("%s: got %q, want %q\n%v", text, got, want, findings)
		}
	}
}
