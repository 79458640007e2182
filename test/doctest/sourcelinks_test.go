package doctest

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/health"
)

// TestSourceLinks checks the links in messages, comments and deployment files.
func TestSourceLinks(t *testing.T) {
	links := sourceLinks(t)
	for _, target := range slices.Sorted(maps.Keys(links)) {
		if reason := checkLink(t, page{}, target); reason != "" {
			t.Errorf("%s: the link %s is broken: %s", strings.Join(links[target], ", "), target, reason)
		}
	}
}

var (
	manualPath   = regexp.MustCompile(`\bdocs/[\w/.-]+\.(md|yaml)(#[\w-]+)?`)
	relativeLink = regexp.MustCompile(`\]\([^):\s]+\)`)

	// Tests name pages in order to read them, and the other directories contain what a build or an installation wrote.
	skippedDirs = []string{"test", "tests", "testdata", "node_modules", "build", "dist", "target", "venv", "__pycache__"}
)

// sourceLinks returns the manual's paths and anchors that the product names, with the files that name each.
func sourceLinks(t *testing.T) map[string][]string {
	t.Helper()
	links := map[string][]string{}
	for _, name := range sourceFiles(t) {
		text, err := os.ReadFile(filepath.Join(root, name))
		if err != nil {
			t.Fatal(err)
		}
		if path.Ext(name) == ".md" {
			text = relativeLink.ReplaceAll(text, nil) // TestLinks checks these
		}
		for _, target := range manualPath.FindAllString(string(text), -1) {
			links[target] = slices.Compact(append(links[target], name))
		}
	}

	// The HTTP API's error types, the remedies of problems and the alerts append a code to a path.
	for _, row := range errs.Table() {
		target := "docs/reference/errors.md#" + string(row.Code)
		links[target] = append(links[target], "internal/base/errs")
	}
	for _, code := range health.Codes() {
		target := "docs/operations/runbook.md#" + string(code)
		links[target] = append(links[target], "internal/health")
	}
	return links
}

// sourceFiles returns the files of the binary, the SDKs, the project templates and deploy/.
func sourceFiles(t *testing.T) []string {
	t.Helper()
	repository := os.DirFS(root)
	names, err := fs.Glob(repository, "*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, dir := range []string{
		"api", "client", "cmd", "console/src", "deploy", "examples/starter", "gestatest", "internal", "sdk", "views",
	} {
		err := fs.WalkDir(repository, dir, func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() && (slices.Contains(skippedDirs, d.Name()) || strings.HasPrefix(d.Name(), ".")) {
				return orSkip(err)
			}
			if d.Type().IsRegular() {
				names = append(names, name)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
}
