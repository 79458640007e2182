package arch

import (
	"fmt"
	"slices"
	"strings"
)

// module is the import path prefix of this module's packages.
const module = "github.com/gesta-db/gesta/"

// importEdge is one import of one package by another.
type importEdge struct {
	from string // importing package, relative to the module root
	to   string // import path as written
	test bool   // whether the import is in a _test.go file
	at   string // file and line
}

// checkImport returns the reason why the import is forbidden, or "" if it is allowed.
func checkImport(a importEdge) string {
	imports, known := find(a.from)
	if !known {
		return fmt.Sprintf("package %s is not listed; add it to test/arch/plan.go and write a decision record", a.from)
	}
	to, own := strings.CutPrefix(a.to, module)
	if a.to+"/" == module {
		to, own = ".", true
	}
	switch {
	case !own:
		return checkRestricted(a)
	case !a.test && pointsUp(a.from, to):
		return fmt.Sprintf("%s: %s may not import %s, which is in a higher layer (test/arch/layers.go); "+
			"move the shared code down, or the wiring up into internal/node", a.at, a.from, to)
	case to == a.from, listed(imports, to), isPublic(to):
		return ""
	case isFoundation(to) && mayImportFoundation(a.from):
		return ""
	case a.test && testMayImport(a.from, to):
		return ""
	}
	return fmt.Sprintf("%s: %s may not import %s; allowed imports: %s. To allow it, edit test/arch/plan.go and write a decision record",
		a.at, a.from, to, allowed(a.from, imports))
}

// mayImportFoundation reports whether a package may import every foundation package. The foundation packages
// themselves, the public ones, the test support, the client and the examples may not.
func mayImportFoundation(name string) bool {
	return !isFoundation(name) && !isPublic(name) && !isTestSupport(name) && !isClient(name)
}

// testMayImport reports whether a package's tests may import another package. Tests may import from their own layer and
// lower ones, and the packages listed in upwardTestImports.
func testMayImport(name, to string) bool {
	if within(name, "client") && (within(to, "internal") || within(to, "test")) {
		// "go mod tidy" in a program that imports the client also downloads what the client's tests import.
		return to == "test/testkit" || to == "test/testbin" || slices.Contains(upwardTestImports[name], to)
	}
	if to == "test/testcluster" {
		to = "internal/node" // a test that may use a node starts it with the fixture
	}
	return !pointsUp(name, to) || slices.Contains(upwardTestImports[name], to)
}

func checkRestricted(a importEdge) string {
	if a.test {
		return ""
	}
	for dependency, importers := range restrictedImports {
		if within(a.to, dependency) && !listed(importers, a.from) {
			return fmt.Sprintf("%s: %s may not import %s; only %s may. See restrictedImports in test/arch/plan.go", a.at, a.from, a.to, list(importers))
		}
	}
	return ""
}

// listed reports whether names contains one. A name ending in /... also matches all subpackages.
func listed(names []string, one string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		below, all := strings.CutSuffix(name, "/...")
		return name == one || all && within(one, below)
	})
}

func within(path, prefix string) bool { return path == prefix || strings.HasPrefix(path, prefix+"/") }

// groups contains every package, with its allowed imports.
var groups = []map[string][]string{foundation, public, testSupport, plan}

// find returns the imports that plan.go lists for a package.
func find(name string) (imports []string, known bool) {
	for _, group := range groups {
		if imports, ok := group[name]; ok {
			return imports, true
		}
	}
	for pattern, imports := range plan {
		if below, ok := strings.CutSuffix(pattern, "/..."); ok && within(name, below) {
			return imports, true
		}
	}
	return nil, false
}

func isPublic(name string) bool { _, ok := public[name]; return ok }

func isFoundation(name string) bool { _, ok := foundation[name]; return ok }

func isTestSupport(name string) bool { _, ok := testSupport[name]; return ok }

// allowed returns the list of this module's packages that a package may import, for use in an error message.
func allowed(name string, imports []string) string {
	imports = slices.Clone(imports)
	if mayImportFoundation(name) {
		imports = append(imports, "the foundation (errs, limits, clock, vfs)")
	}
	return list(append(imports, "api/..."))
}

func isClient(name string) bool { return name == "client" || strings.HasPrefix(name, "examples/") }

func list(names []string) string {
	if len(names) == 0 {
		return "tests"
	}
	return strings.Join(names, ", ")
}
