package cli

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/cli/command"
)

var (
	fence           = regexp.MustCompile("(?ms)^ *```(\\w*)$(.*?)^ *```$")
	inlineCommandRE = regexp.MustCompile("`gesta ([^`]+)`")
	shellCommandRE  = regexp.MustCompile(`(?m)(?:^ *|[|;&(] *| /)gesta ((?:'[^']*'|"[^"]*"|[^|;&>#'"\n])*)`)
	argWord         = regexp.MustCompile(`(?:'[^']*'|"[^"]*"|[^\s'"])+`)
)

// Every command in the documentation exists, with the arguments and flags shown. Console blocks are skipped, because
// test/doctest runs them.
func TestDocumentedCommandsParse(t *testing.T) {
	parser, err := kong.New(newGrammar(), kong.Name("gesta"), groups, durations, kong.Bind(&command.App{}),
		kong.Writers(io.Discard, io.Discard), kong.Exit(func(int) {}))
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for _, page := range pages(t) {
		for _, line := range commandLines(t, page) {
			args := argWord.FindAllString(line, -1)
			if len(args) == 0 || args[0] == "…" || strings.Contains(line, "--help") || strings.Contains(line, `"$@"`) {
				continue
			}
			found++
			if _, err := parser.Parse(joinRelativeTimes(rewriteConventionalArgs(args))); isUnknownArgError(err) {
				t.Errorf("%s: gesta %s: %v", page, line, err)
			}
		}
	}
	if found < 200 {
		t.Errorf("only %d commands were found", found)
	}
}

// isUnknownArgError reports whether err is about an unexpected argument or flag. Missing arguments are allowed, because
// the documentation omits irrelevant ones.
func isUnknownArgError(err error) bool {
	return err != nil && (strings.HasPrefix(err.Error(), "unexpected ") || strings.HasPrefix(err.Error(), "unknown "))
}

// commandLines returns the arguments of each gesta command in a page's inline code and shell blocks.
func commandLines(t *testing.T, page string) (lines []string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range fence.FindAllStringSubmatch(string(text), -1) {
		if block[1] == "sh" {
			for _, m := range shellCommandRE.FindAllStringSubmatch(strings.ReplaceAll(block[2], "\\\n", " "), -1) {
				lines = append(lines, m[1])
			}
		}
	}
	for _, m := range inlineCommandRE.FindAllStringSubmatch(fence.ReplaceAllString(string(text), ""), -1) {
		line, _, _ := strings.Cut(strings.ReplaceAll(m[1], "\n", " "), " > ")
		lines = append(lines, line)
	}
	return lines
}

func pages(t *testing.T) (names []string) {
	t.Helper()
	for _, at := range []string{"README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "docs", "examples"} {
		err := filepath.WalkDir(filepath.Join("..", "..", at), func(path string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() && filepath.Ext(path) == ".md" {
				names = append(names, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return names
}
