package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"testing"
)

// ownStartup lists the packages whose test code may start a node directly.
var ownStartup = []string{
	"test/testcluster", // the fixture
	"test/sim/whole",   // simulates its own disks, clocks and network
	"internal/node",    // tests the start itself
}

func TestNodesStartThroughTheFixture(t *testing.T) {
	forEachSource(t, func(s source) {
		isTestCode := s.test() || within(s.pkg(), "test")
		if !isTestCode || slices.Contains(ownStartup, s.pkg()) {
			return
		}
		for _, at := range nodeStarts(s.ast) {
			t.Errorf("%s: start the node with test/testcluster, which has virtual time and real crashes", s.at(at))
		}
	})
}

func TestNodeStartsAreFound(t *testing.T) {
	const path = `"` + module + `internal/node"`
	for text, want := range map[string]int{
		"import " + path + "; func f() { node.Start(); node.Run() }":      2,
		"import server " + path + "; var start = server.Start":            1,
		"import " + path + "; func f() { node.WithFS(); s.node.Start() }": 0,
		`import "os/exec"; func f(node *exec.Cmd) { node.Start() }`:       0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; "+text, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(nodeStarts(file)); got != want {
			t.Errorf("%s: %d findings, want %d", text, got, want)
		}
	}
}

// nodeStarts returns a file's references to node.Start and node.Run.
func nodeStarts(file *ast.File) (found []token.Pos) {
	i := slices.IndexFunc(file.Imports, func(spec *ast.ImportSpec) bool {
		return spec.Path.Value == strconv.Quote(module+"internal/node")
	})
	if i < 0 {
		return nil
	}
	name := "node"
	if alias := file.Imports[i].Name; alias != nil {
		name = alias.Name
	}
	for n := range ast.Preorder(file) {
		selector, ok := n.(*ast.SelectorExpr)
		if !ok || (selector.Sel.Name != "Start" && selector.Sel.Name != "Run") {
			continue
		}
		if pkg, ok := selector.X.(*ast.Ident); ok && pkg.Name == name {
			found = append(found, selector.Pos())
		}
	}
	return found
}
