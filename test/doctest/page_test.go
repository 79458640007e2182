package doctest

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// root is the repository root, relative to this package.
const root = "../.."

// page is one document.
type page struct {
	name   string // relative to the repository root
	text   string
	blocks []block
}

// block is one fenced block.
type block struct {
	kind, text string
	file       string // the file to save the block as, or ""
	line       int
}

var fileMark = regexp.MustCompile(`^<!-- file: (\S+) -->$`)

// runMark matches a hidden command that stands in for the reader's application.
var runMark = regexp.MustCompile(`^<!-- run: (.+) -->$`)

func readPage(t *testing.T, name string) page {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	p := page{name: name, text: string(text)}
	var open *block
	file := ""
	for i, line := range strings.Split(p.text, "\n") {
		switch fence := strings.TrimSpace(line); {
		case open != nil && fence == "```":
			p.blocks, open = append(p.blocks, *open), nil
		case open != nil:
			open.text += line + "\n"
		case strings.HasPrefix(fence, "```"):
			open, file = &block{kind: strings.TrimPrefix(fence, "```"), file: file, line: i + 1}, ""
		case runMark.MatchString(fence):
			p.blocks = append(p.blocks, block{kind: "console", text: "$ " + runMark.FindStringSubmatch(fence)[1] + "\n", line: i})
		case fileMark.MatchString(fence):
			file = fileMark.FindStringSubmatch(fence)[1]
		}
	}
	if open != nil {
		t.Errorf("%s:%d: the block does not end", name, open.line)
	}
	return p
}

// pages returns the Markdown pages at the given paths, which may be files or directories.
func pages(t *testing.T, names ...string) []page {
	t.Helper()
	var found []page
	for _, name := range names {
		err := filepath.WalkDir(filepath.Join(root, name), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() && isIgnored(d.Name()) {
				return orSkip(err)
			}
			if !d.IsDir() && filepath.Ext(path) == ".md" {
				path, err = filepath.Rel(root, path)
				found = append(found, readPage(t, filepath.ToSlash(path)))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(found) == 0 {
		t.Fatalf("no page in %v", names)
	}
	return found
}

// isIgnored reports whether a directory is hidden, or holds dependencies or release artifacts.
func isIgnored(name string) bool {
	return strings.HasPrefix(name, ".") && len(name) > 2 || name == "node_modules" || name == "dist"
}

func orSkip(err error) error {
	if err != nil {
		return err
	}
	return fs.SkipDir
}
