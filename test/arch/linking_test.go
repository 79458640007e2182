package arch

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestNodeLinksNoConnector checks that embedding a node links no connector. The embedding program may have its own
// database drivers, and registering two drivers under one name panics at startup.
func TestNodeLinksNoConnector(t *testing.T) {
	imports := ownImports(t)
	for _, root := range []string{"internal/node", "."} {
		if len(imports[root]) == 0 {
			t.Fatalf("%s imports nothing", root)
		}
		if chain := importChain(imports, root, isConnector); chain != nil {
			t.Errorf("%s: internal/cli must pass connectors to the node as options", strings.Join(chain, " → "))
		}
	}
}

func TestImportChain(t *testing.T) {
	imports := map[string][]string{"a": {"b", "c"}, "b": {"a"}, "c": {"internal/subscription/sink/x"}, "d": {"internal/sinking"}}
	if chain := importChain(imports, "a", isConnector); !slices.Equal(chain, []string{"a", "c", "internal/subscription/sink/x"}) {
		t.Error(chain)
	}
	if chain := importChain(imports, "d", isConnector); chain != nil {
		t.Error(chain)
	}
}

func isConnector(pkg string) bool {
	return slices.ContainsFunc(connectors, func(prefix string) bool { return within(pkg, prefix) })
}

// ownImports maps each package of the module to the module's packages that its non-test files import.
func ownImports(t *testing.T) map[string][]string {
	t.Helper()
	imports := map[string][]string{}
	forEachSource(t, func(s source) {
		for _, spec := range s.ast.Imports {
			path, err := strconv.Unquote(spec.Path.Value)
			if to, own := strings.CutPrefix(path, module); err == nil && own && !s.test() {
				imports[s.pkg()] = append(imports[s.pkg()], to)
			}
		}
	})
	return imports
}

// importChain returns the shortest import chain from a package to one for which wanted returns true, or nil if there is none.
func importChain(imports map[string][]string, from string, wanted func(string) bool) []string {
	before, queue := map[string]string{from: ""}, []string{from}
	for len(queue) > 0 {
		at := queue[0]
		queue = queue[1:]
		if wanted(at) {
			var chain []string
			for ; at != ""; at = before[at] {
				chain = append([]string{at}, chain...)
			}
			return chain
		}
		for _, to := range imports[at] {
			if _, seen := before[to]; !seen {
				before[to] = at
				queue = append(queue, to)
			}
		}
	}
	return nil
}
