package doctest

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

const (
	ourName   = `(gesta|gestadb|gestadb[-_]server|@gestadb/[\w-]+)`
	installer = `((pip3?|pipx|uv|uv tool|poetry|pdm|npm|pnpm|yarn|bun) (install|add|i)( [^\s#&|;` + "`" + `]+)*|npx( -y)?|uvx)`
)

// byName matches a command, a line of requirements.txt or a dependency in package.json that uses a registry.
var byName = regexp.MustCompile(`(?m)` +
	`\b` + installer + ` ["']?` + ourName + `(\[[\w,]+\])?($|["'` + "`" + `=<>~@]| [^@])` +
	`|^gestadb([-_]server)?(\[[\w,]+\])? *($|[=<>~])` +
	`|"(gestadb|@gestadb/[\w-]+)": "([\d^~*>]|latest)`)

// warning matches a command that a page advises against, as in: do not run `pip install gestadb`.
var warning = regexp.MustCompile(`[Dd]o\s+not\s+run\s+` + quoted.String())

// TestNothingIsInstalledByName checks that no page or example fetches Gesta's packages from PyPI or npm. The names are
// not registered, so a stranger could take them.
func TestNothingIsInstalledByName(t *testing.T) {
	list := exec.Command("git", "ls-files", "-z", "--", "*.md", "examples/*requirements*", "examples/*package.json*")
	list.Dir = root
	names, err := list.Output()
	if err != nil || len(names) == 0 {
		t.Fatalf("cannot list the pages and examples: %v", err)
	}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(names), "\x00"), "\x00") {
		text := warning.ReplaceAllString(readPage(t, name).text, "")
		for _, found := range byName.FindAllString(text, -1) {
			t.Errorf("%s has %q; install from a path or a git URL instead", name, found)
		}
	}
}

func TestInstallationByNameIsRecognized(t *testing.T) {
	for text, want := range map[string]bool{
		"pip install gestadb":                      true,
		`pip install -U pytest "gestadb[server]"`:  true,
		"run `uv add gestadb-server==0.7.0` first": true,
		"npm install -D @gestadb/server zod":       true,
		"npx gesta dev":                            true,
		"fastapi\ngestadb>=0.7\n":                  true,
		`"gestadb": "^0.7.0"`:                      true,

		"pip install ../gesta/dist/local/*.whl":       false,
		`pip install "gestadb @ git+URL"`:             false,
		"npm install gestadb-0.7.0.tgz":               false,
		"npm install && gesta dev":                    false,
		"run `npm install`, and then start gesta dev": false,
		`"gestadb": "file:../../sdk/typescript"`:      false,
	} {
		if got := byName.MatchString(text); got != want {
			t.Errorf("%q: got %t, want %t", text, got, want)
		}
	}
}
