package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// source is one Go file of the module.
type source struct {
	name string // slash-separated, relative to the module root
	text string
	set  *token.FileSet
	ast  *ast.File
}

func (s source) pkg() string {
	if i := strings.LastIndexByte(s.name, '/'); i >= 0 {
		return s.name[:i]
	}
	return "."
}

func (s source) test() bool { return strings.HasSuffix(s.name, "_test.go") }

func (s source) generated() bool { return ast.IsGenerated(s.ast) }

func (s source) at(pos token.Pos) string {
	p := s.set.Position(pos)
	return s.name + ":" + strconv.Itoa(p.Line)
}

// sources parses the module's Go files regardless of build constraints. It skips nested modules, testdata and hidden
// directories.
var sources = sync.OnceValues(func() ([]source, error) {
	root, err := moduleRoot()
	if err != nil {
		return nil, err
	}
	var all []source
	err = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && path != root && skipDir(path, entry.Name()):
			return filepath.SkipDir
		case entry.IsDir() || !strings.HasSuffix(path, ".go"):
			return nil
		}
		one, err := parse(root, path)
		all = append(all, one)
		return err
	})
	return all, err
})

func skipDir(path, name string) bool {
	if strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") || name == "testdata" {
		return true
	}
	_, err := os.Stat(filepath.Join(path, "go.mod"))
	return err == nil
}

func parse(root, path string) (source, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return source{}, err
	}
	set := token.NewFileSet()
	tree, err := parser.ParseFile(set, path, text, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return source{}, err
	}
	name, err := filepath.Rel(root, path)
	return source{name: filepath.ToSlash(name), text: string(text), set: set, ast: tree}, err
}

func moduleRoot() (string, error) {
	dir, err := os.Getwd()
	for err == nil {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		if up := filepath.Dir(dir); up != dir {
			dir = up
			continue
		}
		err = fs.ErrNotExist
	}
	return "", err
}

// forEachSource runs check on each Go file of the module.
func forEachSource(t *testing.T, check func(s source)) {
	t.Helper()
	all, err := sources()
	if err != nil {
		t.Fatal(err)
	}
	if len(all) == 0 {
		t.Fatal("found no source")
	}
	for _, s := range all {
		check(s)
	}
}
