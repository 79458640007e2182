package notice

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestReferenceListsEveryCode(t *testing.T) {
	declared := matches(`Code = "(\w+)"`, readFile(t, "codes.go"))
	var tables string
	for _, page := range []string{"sql.md", "erasure-and-retention.md"} {
		_, rest, _ := strings.Cut(readFile(t, "../../../docs/reference/"+page), "| Code | Meaning |")
		table, _, _ := strings.Cut(rest, "\n\n")
		tables += table
	}
	listed := matches("\n\\| `(\\w+)` \\|", tables)
	if len(declared) == 0 || !slices.Equal(listed, declared) {
		t.Errorf("the reference lists\n%v\nwant the declared codes\n%v", listed, declared)
	}
}

// matches returns the distinct values of a pattern's first group, sorted.
func matches(pattern, text string) (values []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		values = append(values, match[1])
	}
	slices.Sort(values)
	return slices.Compact(values)
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
