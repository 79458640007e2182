package doctest

import (
	"slices"
	"strings"
	"testing"
)

// TestModelingCode checks that the code of the guide to modeling, and of its task guides, is part of the tested example.
func TestModelingCode(t *testing.T) {
	guides := pages(t, "docs/guides/relations.md", "docs/guides/correct-an-event.md",
		"docs/guides/recurring-jobs.md", "docs/guides/send-email.md")
	guides = append(guides, modelingParts(t)...)
	checkSnippets(t, guides, "python", "examples/python/modeling/*.py", "examples/python/modeling/tests/*.py")
	checkSnippets(t, guides, "yaml", "examples/python/modeling/resources.yaml", "examples/python/modeling/tests/test_cutover.py")
}

// TestModelingIndex checks that the first page of the guide to modeling lists every question.
func TestModelingIndex(t *testing.T) {
	index := readPage(t, "docs/guides/modeling.md")
	for _, part := range modelingParts(t) {
		for line := range strings.Lines(part.text) {
			question, isHeading := strings.CutPrefix(strings.TrimSpace(line), "## ")
			if isHeading && !strings.Contains(index.text, "- ["+question+"](") {
				t.Errorf("%s does not list %q of %s", index.name, question, part.name)
			}
		}
	}
}

func modelingParts(t *testing.T) []page {
	t.Helper()
	parts := slices.DeleteFunc(pages(t, "docs/guides"), func(p page) bool {
		return !strings.HasPrefix(p.name, "docs/guides/modeling-")
	})
	if len(parts) == 0 {
		t.Fatal("no page matches docs/guides/modeling-*")
	}
	return parts
}
