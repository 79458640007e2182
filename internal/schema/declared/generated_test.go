package declared

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/schema"
)

// sample is a random schema with a generator of values, most of which are valid.
type sample struct {
	schema string
	value  func(r *rand.Rand, root *sample, depth int) string
}

func leaf(schema string, values ...string) sample {
	return sample{schema, func(r *rand.Rand, _ *sample, _ int) string { return values[r.IntN(len(values))] }}
}

var leaves = []sample{
	leaf(text, `""`, `"abcdef"`),
	leaf(`{"type":"string","minLength":1,"maxLength":3}`, `"z"`, `"ééé"`),
	leaf(`{"enum":["a","b"]}`, `"a"`, `"\u0062"`),
	leaf(`{"enum":["a","b","long",null,2]}`, `"a"`, `"long"`, `null`, `2.0`),
	leaf(integer, `-9`, `1e3`),
	leaf(`{"type":"integer","minimum":0,"exclusiveMaximum":9}`, `0`, `8`),
	leaf(`{"type":["number","null"]}`, `-0.5`, `null`),
	leaf(`{"type":"number","exclusiveMinimum":0}`, `0.5`, `99`),
	leaf(`{"type":"boolean"}`, `true`, `false`),
	leaf(`{"type":"array","prefixItems":[`+integer+`,`+text+`],"items":false,"minItems":2}`, `[-9,""]`),
	{listOf(self), func(r *rand.Rand, root *sample, depth int) string {
		if depth > 1 || r.IntN(4) == 0 {
			return "[]"
		}
		return "[" + root.value(r, root, depth+1) + "]"
	}},
}

// generate returns the sample for a seed. edit may replace the seed of any part, and hide makes a part opaque.
func generate(seed uint64, levels int, edit func(uint64) uint64, hide func() bool) sample {
	if hide() {
		return leaf(`{}`, `null`)
	}
	r := rand.New(rand.NewPCG(edit(seed), 0))
	if levels == 0 || r.IntN(5) == 0 {
		return leaves[r.IntN(len(leaves))]
	}
	a, b := generate(r.Uint64(), levels-1, edit, hide), generate(r.Uint64(), levels-1, edit, hide)
	composite := func(schema string, templates ...string) sample {
		return sample{schema, func(r *rand.Rand, root *sample, depth int) string {
			value := strings.ReplaceAll(templates[r.IntN(len(templates))], "A", a.value(r, root, depth))
			return strings.ReplaceAll(value, "B", b.value(r, root, depth))
		}}
	}
	forms := []sample{
		composite(listOf(a.schema), `[]`, `[A,A,A]`),
		composite(mapOf(a.schema), `{}`, `{"a":A}`, `{"b":A,"z":A}`),
		composite(anyOf(a.schema, b.schema), `A`, `B`),
		composite(object("a!", a.schema), `{"a":A}`),
		composite(object("a!", a.schema, "b", b.schema), `{"a":A}`, `{"a":A,"b":B}`),
		composite(object("a", a.schema, "b!", b.schema), `{"b":B}`, `{"a":A,"b":B}`),
		composite(tagged("x", "a!", a.schema), `{"type":"x","a":A}`),
		composite(anyOf(tagged("x", "a!", a.schema), tagged("y", "a!", b.schema)), `{"type":"x","a":A}`, `{"a":B,"type":"y"}`),
	}
	return forms[edit(r.Uint64())%uint64(len(forms))]
}

func unedited(seed uint64) uint64 { return seed }
func never() bool                 { return false }

// Validation agrees with the registry's validator. A comparison predicts the worst result for the writer's values: it
// is never too optimistic, and almost always confirmed by some value.
func TestComparisonAgreesWithValidation(t *testing.T) {
	const seeds = 600
	confirmed := map[Fit]int{}
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 1))
		mutate := func(seed uint64) uint64 { return seed - uint64(r.IntN(8)/7) }
		writer, reader := generate(seed, 3, unedited, never), generate(seed, 3, mutate, never)
		readerType := stored(t, mustParse(t, reader.schema))
		reference, problems := schema.ParseJSON([]byte(reader.schema), nil)
		if problems != nil {
			t.Fatal(problems)
		}
		predicted, worst := Fits, Fits
		for _, d := range Unaccepted(mustParse(t, writer.schema), readerType) {
			predicted = max(predicted, d.fit())
		}
		for range 60 {
			value := []byte(writer.value(r, &writer, 0))
			fit := readerType.Check(value)
			if violation := reference.Check(value); fit > predicted || (fit == Fits) != (violation == nil) {
				t.Fatalf("seed %d: %s has fit %d, predicted %d, violation %v\nwriter %s\nreader %s",
					seed, value, fit, predicted, violation, writer.schema, reader.schema)
			}
			worst = max(worst, fit)
		}
		if worst == predicted {
			confirmed[worst]++
		}
	}
	counts := []int{confirmed[Fits], confirmed[Drops], confirmed[Rejects]}
	if slices.Min(counts) < 5 || counts[0]+counts[1]+counts[2] < seeds*97/100 {
		t.Errorf("of %d predictions, %v were confirmed for each fit", seeds, counts)
	}
}

func TestDescribingMoreIsNoChange(t *testing.T) {
	for seed := range uint64(600) {
		r := rand.New(rand.NewPCG(seed, 1))
		sometimes := func() bool { return r.IntN(6) == 0 }
		partial, full := generate(seed, 3, unedited, sometimes), generate(seed, 3, unedited, never)
		if changes := describeChanges(mustParse(t, partial.schema), mustParse(t, full.schema)); changes != "" {
			t.Fatalf("seed %d: %s\nfrom %s\nto %s", seed, changes, partial.schema, full.schema)
		}
	}
}
