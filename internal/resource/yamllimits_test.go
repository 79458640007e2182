package resource

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const schemaHead = "kind: schema\nname: s\ntopic: t\ntype: T\nversions:\n  0:\n    json:\n      examples: "

func numberedLines(n int, format string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, format, i, i+1)
	}
	return b.String()
}

func allocatedByRead(text string) (uint64, error) {
	var before, after runtime.MemStats
	files := []File{{Text: []byte(text)}}
	runtime.ReadMemStats(&before)
	_, err := Read(files...)
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc, err
}

func TestExpansionIsBounded(t *testing.T) {
	long := strings.Repeat("x", 30_000)
	for name, c := range map[string]struct {
		text string
		want errs.Code
	}{
		"aliases of a string": {schemaHead + "[&a " + long + strings.Repeat(",*a", 20_000) + "]", errs.Invalid},
		"aliases of a key":    {schemaHead + "[&a {? " + long + " : 1}" + strings.Repeat(",*a", 20_000) + "]", errs.Invalid},
		"aliases of aliases":  {schemaHead + "[&a0 x" + numberedLines(60, ",&a%[2]d [*a%[1]d,*a%[1]d]") + "]", errs.Invalid},
		"merges of merges":    {schemaHead + "[&a0 {x: 1}" + numberedLines(60, ",&a%[2]d {<<: [*a%[1]d,*a%[1]d]}") + "]", errs.Invalid},
		"cyclic alias":        {schemaHead + "&a {" + long[:1000] + ": *a}", errs.Invalid},
		"cyclic merge":        {schemaHead + "&a {<<: *a}", errs.Invalid},
		"long paths":          {schemaHead + "{? " + long + " : {" + numberedLines(20_000, "k%d: %d,") + "}}", errs.Invalid},
		"deep nesting":        {schemaHead + strings.Repeat("{a: ", 9000) + strings.Repeat("}", 9000), errs.Invalid},
		"many documents":      {schemaHead + "&a [&b [" + strings.Repeat("x,", 300) + "]" + strings.Repeat(",*b", 300) + "]" + strings.Repeat("\n---\n"+schemaHead+"*a", 2000), errs.Invalid},
		"many nodes":          {"{" + strings.Repeat("a,", 1_000_000) + "}", errs.TooLarge},
	} {
		allocated, err := allocatedByRead(c.text)
		if errs.CodeOf(err) != c.want || !strings.Contains(err.Error(), "fixed limit") || allocated > 64<<20 {
			t.Errorf("%s: allocated %d MiB, error %.200v", name, allocated>>20, err)
		}
	}
}

func TestReadingAllocatesLinearly(t *testing.T) {
	for name, text := range map[string]func(n int) string{
		"unknown fields": func(n int) string { return "kind: topic\nname: a\n" + numberedLines(n, "f%d: %d\n") },
		"merges":         func(n int) string { return schemaHead + "{" + numberedLines(n, "k%d: {<<: {a: %d}},") + "}" },
	} {
		small, _ := allocatedByRead(text(300))
		if large, _ := allocatedByRead(text(3000)); large > 20*small {
			t.Errorf("%s: %d bytes for 300, %d for 3000", name, small, large)
		}
	}
}

func FuzzReadExpansion(f *testing.F) {
	f.Add(schemaHead + "[&a {x: 1}, {<<: [*a, *a]}, &b [*b]]")
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := Read(File{Text: []byte(text)}); errs.CodeOf(err) == errs.Internal {
			t.Fatal(err)
		}
	})
}
