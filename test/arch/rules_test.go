package arch

import (
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const maxLines = 1000

func TestNoFileIsTooLong(t *testing.T) {
	forEachSource(t, func(s source) {
		if lines := strings.Count(s.text, "\n"); lines > maxLines && !s.generated() {
			t.Errorf("%s has %d lines, more than %d: split it by responsibility", s.name, lines, maxLines)
		}
	})
}

func TestEveryPackageHasADocComment(t *testing.T) {
	documented := map[string]bool{}
	forEachSource(t, func(s source) {
		if !s.test() {
			documented[s.pkg()] = documented[s.pkg()] || s.ast.Doc != nil || s.generated()
		}
	})
	for pkg, ok := range documented {
		if !ok {
			t.Errorf("package %s has no package comment: describe its purpose and guarantees", pkg)
		}
	}
}

func TestNoUnfinishedWork(t *testing.T) {
	unfinished := regexp.MustCompile(`\b(TO` + `DO|FIX` + `ME|XX` + `X)\b`)
	forEachSource(t, func(s source) {
		for i, line := range strings.Split(s.text, "\n") {
			if found := unfinished.FindString(line); found != "" && !s.generated() {
				t.Errorf("%s:%d: %s: finish the work or file an issue", s.name, i+1, found)
			}
		}
	})
}

// TestNoGenericNames rejects file and package names that do not describe their contents.
func TestNoGenericNames(t *testing.T) {
	empty := regexp.MustCompile(`^(utils?|commons?|managers?|helpers?|misc|base)$`)
	forEachSource(t, func(s source) {
		if s.generated() {
			return // the name comes from a .proto file, which may belong to another product
		}
		file := strings.TrimSuffix(strings.TrimSuffix(path.Base(s.name), ".go"), "_test")
		for _, word := range append(strings.Split(file, "_"), s.ast.Name.Name) {
			if empty.MatchString(word) {
				t.Errorf("%s: %q is too generic; use a descriptive name", s.name, word)
			}
		}
	})
}

// TestSkipsHaveAReason checks that every skip states a reason. Fuzz targets are exempt.
func TestSkipsHaveAReason(t *testing.T) {
	forEachSource(t, func(s source) {
		fuzz := fuzzTargets(s)
		calls(s, func(c *ast.CallExpr, f *ast.SelectorExpr) {
			skips := f.Sel.Name == "SkipNow" || f.Sel.Name == "Skip" && s.test() && !hasReason(c)
			if skips && !slices.ContainsFunc(fuzz, func(n ast.Node) bool { return n.Pos() <= c.Pos() && c.Pos() < n.End() }) {
				t.Errorf("%s: a test is skipped without a reason: t.Skip(\"why\")", s.at(c.Pos()))
			}
		})
	})
}

func fuzzTargets(s source) []ast.Node {
	var found []ast.Node
	for _, d := range s.ast.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && strings.HasPrefix(f.Name.Name, "Fuzz") {
			found = append(found, f)
		}
	}
	return found
}

func hasReason(c *ast.CallExpr) bool {
	if len(c.Args) == 0 {
		return false
	}
	text, isText := c.Args[0].(*ast.BasicLit)
	return !isText || text.Kind == token.STRING && len(text.Value) > len(`"why"`)
}

// calls invokes do for each call of a method or of another package's function.
func calls(s source, do func(*ast.CallExpr, *ast.SelectorExpr)) {
	ast.Inspect(s.ast, func(n ast.Node) bool {
		if c, ok := n.(*ast.CallExpr); ok {
			if f, ok := c.Fun.(*ast.SelectorExpr); ok {
				do(c, f)
			}
		}
		return true
	})
}
