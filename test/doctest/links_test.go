package doctest

import (
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"

	"github.com/gesta-db/gesta/internal/base/errs"
)

var (
	fenced  = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	quoted  = regexp.MustCompile("`[^`\n]*`")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	htmlID  = regexp.MustCompile(`<a id="([^"]+)">`)
	heading = regexp.MustCompile(`(?m)^#{1,6} +(.+)$`)
)

// TestLinks checks that relative links point to existing files and headings.
func TestLinks(t *testing.T) {
	for _, p := range pages(t, ".") {
		text := quoted.ReplaceAllString(fenced.ReplaceAllString(p.text, ""), "")
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			if reason := checkLink(t, p, m[1]); reason != "" {
				t.Errorf("%s: the link %s is broken: %s", p.name, m[1], reason)
			}
		}
	}
}

func checkLink(t *testing.T, from page, target string) string {
	t.Helper()
	u, err := url.Parse(target)
	if err != nil {
		return err.Error()
	}
	if u.Scheme != "" || u.Host != "" {
		return "" // external links are not checked
	}
	to := from
	if u.Path != "" {
		name := path.Join(path.Dir(from.name), u.Path)
		if _, err := os.Stat(filepath.Join(root, name)); err != nil {
			return "there is no " + name
		}
		if path.Ext(name) != ".md" {
			return ""
		}
		to = readPage(t, name)
	}
	if u.Fragment != "" && !to.anchors()[u.Fragment] {
		return to.name + " has no such heading"
	}
	return ""
}

// anchors returns the anchors that GitHub generates for the page's headings.
func (p page) anchors() map[string]bool {
	names := map[string]bool{}
	for _, m := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(p.text, ""), -1) {
		name := anchor(m[1])
		for n := 1; names[name]; n++ {
			name = anchor(m[1]) + "-" + strconv.Itoa(n)
		}
		names[name] = true
	}
	for _, m := range htmlID.FindAllStringSubmatch(p.text, -1) {
		names[m[1]] = true
	}
	return names
}

func anchor(title string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ', r == '-':
			return '-'
		case unicode.IsLetter(r), unicode.IsDigit(r), r == '_':
			return unicode.ToLower(r)
		}
		return -1
	}, title)
}

// TestIndexIsComplete checks that every page in docs is reachable from docs/README.md.
func TestIndexIsComplete(t *testing.T) {
	seen, todo := map[string]bool{}, []string{"docs/README.md"}
	for len(todo) > 0 {
		name := todo[0]
		todo = todo[1:]
		if seen[name] {
			continue
		}
		seen[name] = true
		for _, m := range link.FindAllStringSubmatch(readPage(t, name).text, -1) {
			target, _, _ := strings.Cut(m[1], "#")
			if to := path.Join(path.Dir(name), target); path.Ext(target) == ".md" && !strings.Contains(target, ":") {
				if _, err := os.Stat(filepath.Join(root, to)); err == nil {
					todo = append(todo, to)
				}
			}
		}
	}
	for _, p := range pages(t, "docs") {
		if !seen[p.name] {
			t.Errorf("%s is not reachable from docs/README.md", p.name)
		}
	}
}

// TestGoCode checks that every Go snippet in the documentation is part of a compiled program.
func TestGoCode(t *testing.T) {
	checkSnippets(t, pages(t, "README.md", "docs"), "go", "examples/*/*.go", "examples/*/*/*.go",
		"examples/starter/go/*.go.template", "client/*_test.go", "client/sqldriver/*_test.go")
}

// TestRecipes checks that the guides' code in Python, TypeScript and Java is part of the tested recipe programs.
func TestRecipes(t *testing.T) {
	guides := pages(t, "docs/concepts", "docs/getting-started/views.md", "docs/guides/actions-and-timers.md",
		"docs/guides/append-conditions.md", "docs/guides/change-an-event.md", "docs/guides/deletion-and-erasure.md",
		"docs/guides/sagas.md", "docs/guides/testing-handlers.md", "docs/guides/transactions.md")
	checkSnippets(t, guides, "python", "examples/python/recipes.py", "examples/python/test_recipes.py",
		"examples/starter/python/app.py")
	checkSnippets(t, guides, "ts", "examples/typescript/src/recipes.ts")
	checkSnippets(t, guides, "java", "examples/java/src/main/java/recipes/*.java")
}

// TestTutorialsQuoteTheTemplates checks that the tutorials' code is part of the projects that test/starter runs.
func TestTutorialsQuoteTheTemplates(t *testing.T) {
	python, typescript := pages(t, "docs/getting-started/python.md"), pages(t, "docs/getting-started/typescript.md")
	checkSnippets(t, python, "python", "examples/starter/python/*.py")
	checkSnippets(t, python, "yaml", "examples/starter/python/resources.yaml")
	checkSnippets(t, typescript, "ts", "examples/starter/typescript/src/*.ts")
	checkSnippets(t, typescript, "yaml", "examples/starter/typescript/resources.yaml")

	java, golang := pages(t, "docs/getting-started/java.md"), pages(t, "docs/getting-started/entities.md")
	checkSnippets(t, java, "java", "examples/starter/java/src/*/java/boxoffice/*.java")
	checkSnippets(t, java, "yaml", "examples/starter/java/src/main/resources/resources.yaml")
	checkSnippets(t, golang, "go", "examples/starter/go/*.go*")
	checkSnippets(t, golang, "yaml", "examples/starter/go/resources.yaml")
}

// TestSpringCode checks that the code for Spring Boot is part of the tested example.
func TestSpringCode(t *testing.T) {
	p := readPage(t, "docs/reference/java.md")
	_, section, _ := strings.Cut(p.text, "\n## Spring Boot\n")
	p.blocks = slices.DeleteFunc(p.blocks, func(b block) bool { return !strings.Contains(section, b.text) })
	if len(p.blocks) == 0 {
		t.Fatalf("%s has no code in a section on Spring Boot", p.name)
	}
	checkSnippets(t, []page{p}, "java", "examples/java/src/*/java/bank/*.java")
}

// checkSnippets checks that each block in a language occurs in one of the files that match the patterns.
func checkSnippets(t *testing.T, in []page, language string, patterns ...string) {
	t.Helper()
	var code strings.Builder
	for _, pattern := range patterns {
		files, err := filepath.Glob(filepath.Join(root, pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			code.WriteString(unindent(string(text)))
		}
	}
	for _, p := range in {
		for _, b := range p.blocks {
			if b.kind == language && !strings.Contains(code.String(), unindent(b.text)) {
				t.Errorf("%s:%d: this code is not part of %s", p.name, b.line, strings.Join(patterns, " or "))
			}
		}
	}
}

// unindent removes the leading and trailing whitespace from each line.
func unindent(code string) string {
	var b strings.Builder
	for line := range strings.Lines(code) {
		b.WriteString(strings.TrimSpace(line) + "\n")
	}
	return b.String()
}

// TestEveryErrorHasARemedy checks that the error reference has a section with the remedy for every error code.
func TestEveryErrorHasARemedy(t *testing.T) {
	page := readPage(t, "docs/reference/errors.md")
	for _, row := range errs.Table() {
		_, section, found := strings.Cut(page.text, "\n## "+string(row.Code)+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		if !found || !strings.Contains(section, "Resolution: "+row.Remedy+".") || row.Remedy == "" {
			t.Errorf("docs/reference/errors.md has no section on %s with its remedy", row.Code)
		}
	}
}
