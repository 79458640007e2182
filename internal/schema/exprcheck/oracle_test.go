package exprcheck

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// generatedTypes has the types of generated fields, each with a format for its values.
var generatedTypes = [][2]string{
	{"string", `"%d"`}, {"decimal", `"%d.50"`}, {"date-time", `"2026-01-0%dT00:00:00Z"`}, {"integer", "%d"}, {"number", "%d.5"},
	{"boolean", "true"}, {"[integer]", "[%d]"}, {"[{x: decimal}]", `[{"x": "%d"}]`}, {"{x: integer}", `{"x": %d}`},
}

// generatedForms has expressions that evaluate all of their operands, which replace each @.
var generatedForms = []string{
	"@", "@ + @", "@ - @", "@ * @", "@ / @", "@ < @", "@ >= @", "-@", "!@", "@ && true", "@.lower()", "size(@)", "round(@)", "sum(@)",
	"string(@)", "@.x", "@[0]", "@[0].x", "@.map(i, i.x)", "sum(@.map(i, i.x))", "@.exists(i, i > @)", "@.getHours()",
	"@ + 1", "2.5 * @", `@ + "s"`, "@ < recorded", "@ > 3", "size(@) + @", "schema_version == 0 ? @ : @",
}

// columnKinds has the kinds of results that belong in each type of column.
var columnKinds = map[string][]filter.Kind{
	"text": {filter.Text}, "integer": {filter.Number}, "real": {filter.Number}, "decimal": {filter.Text},
	"boolean": {filter.Bool}, "timestamp": {filter.Text}, "json": {filter.JSON},
}

func pick[T any](r *rand.Rand, all []T) T { return all[r.IntN(len(all))] }

// generateVersions returns the types of two versions of an event, and an event of each.
func generateVersions(r *rand.Rand) (types string, events []*eventwire.View) {
	names := []string{"a", "b"}
	fields := [][2]string{pick(r, generatedTypes), pick(r, generatedTypes)}
	for version := range uint32(2) {
		var declarations, members []string
		for i, f := range fields {
			declarations = append(declarations, names[i]+": "+f[0])
			members = append(members, fmt.Sprintf("%q: %s", names[i], strings.ReplaceAll(f[1], "%d", fmt.Sprint(1+r.IntN(9)))))
		}
		types += fmt.Sprintf("Saved %d: {%s}, ", version, strings.Join(declarations, ", "))
		e := &eventwire.Event{
			Type: "Saved", SchemaVersion: version, ContentType: "application/json",
			Data: []byte("{" + strings.Join(members, ",") + "}"),
		}
		events = append(events, &eventwire.View{Type: []byte(e.Type), Event: eventwire.AppendEvent(nil, e)})
		switch r.IntN(6) {
		case 0:
			names[0] = "renamed"
		case 1:
			fields[0] = pick(r, generatedTypes)
		}
	}
	return types, events
}

// An expression has a finding if and only if it fails or has no value for some version, or treats a number or time as text.
func TestFindingsAgreeWithEvaluation(t *testing.T) {
	const seeds = 1200
	languages := []*filter.Language{filter.NewValues(false), filter.NewRuleValues()}
	resources := []string{"value %s", "view columns: {c: {type: json}}, rules: [{create: true, set: {c: '%s'}}]"}
	passed := 0
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 0))
		types, events := generateVersions(r)
		text := pick(r, generatedForms)
		for strings.Contains(text, "@") {
			text = strings.Replace(text, "@", pick(r, []string{"data.a", "data.b"}), 1)
		}
		x, err := languages[seed%2].Value(text, "c")
		if err != nil {
			t.Fatal(err)
		}
		a := deployment{candidate: types}.catalog(t).analyze(parse(t, fmt.Sprintf(resources[seed%2], text)))
		findings := a.check()
		columnType, _ := a.sites[0].columnType()
		fails := false
		for _, v := range events {
			var scope filter.Scope
			scope.Set(v, nil)
			result, err := x.Eval(&scope)
			fails = fails || err != nil || result.Kind == filter.None
			if !fails && len(findings) == 0 && columnType != "" && !slices.Contains(columnKinds[columnType], result.Kind) {
				t.Errorf("seed %d: %s of %s returns %s, want a value of type %s", seed, text, types, result.Text, columnType)
			}
		}
		predictsFailure := slices.ContainsFunc(findings, func(f Finding) bool { return !strings.Contains(f.Cause, " as text") })
		if fails && len(findings) == 0 || !fails && predictsFailure {
			t.Errorf("seed %d: %s of %s has the findings %v, but fails is %t", seed, text, types, findings, fails)
		}
		if len(findings) == 0 {
			passed++
		}
	}
	if passed < seeds/10 {
		t.Errorf("%d of %d expressions are correct, want at least a tenth", passed, seeds)
	}
}

func FuzzCheck(f *testing.F) {
	for _, form := range generatedForms {
		f.Add(strings.ReplaceAll(form, "@", "data.items"))
	}
	f.Add("data.items" + strings.Repeat(".map(i, data.paid ? i : i)", 25))
	f.Add(`google.protobuf.Int64Value{value: 1} == data.n || type(data.by) == string || [].exists_one(i, i in [])`)
	c := deployment{running: shop, candidate: "state 2: {by: integer}, Saved 1: {status: a/b, items: any}"}.catalog(f)
	f.Fuzz(func(t *testing.T, text string) {
		x := resource.Expression(text)
		for kind, body := range map[string]any{
			resource.KindUnique: &resource.Unique{Topic: "t", Where: x, Value: x},
			resource.KindView:   &resource.View{Topic: "t", Columns: map[string]resource.ViewColumn{"a": {Value: x}}},
		} {
			d := &resource.Declaration{Kind: kind, Body: body}
			if first, second := c.Check(d), c.Check(d); !slices.Equal(first, second) {
				t.Errorf("got %v and then %v, want the same findings", first, second)
			}
		}
	})
}
