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

// confined maps a directory to the only packages of this module that it may import, apart from its own and api. Other
// programs import or copy the first three, the model must share no bug with the product, and a receipt is a pure
// function of facts.
var confined = map[string][]string{
	"api":               {},
	"client":            {},
	"examples":          {".", "client/...", "gestatest", "views"},
	"test/system/model": {},

	"internal/retention/receipt": {
		"internal/base/notice", "internal/base/text/...",
		"internal/event", "internal/event/coverage", "internal/event/tabledef",
	},
}

// behindGateway lists the packages that a server reaches only through the gateway, which authorizes each call.
var behindGateway = []string{
	"internal/cluster/...", "internal/router", "internal/shard", "internal/replica", "internal/index", "internal/seglog",
}

// checkImport returns the reason why the import is forbidden, or "" if it is allowed.
func checkImport(a importEdge) string {
	to, own := strings.CutPrefix(a.to, module)
	if a.to+"/" == module {
		to, own = ".", true
	}
	if a.to == "context" && a.from == "internal/retention/receipt" {
		return a.at + ": a receipt is a pure function of facts, and takes no context; collect them in package retention"
	}
	if !own {
		return checkRestricted(a)
	}
	var reason string
	if !a.test {
		reason = forbids(a.from, to)
	} else if !testMayImport(a.from, to) {
		reason = "see upwardTestImports in test/arch/dependencies.go"
	}
	if reason == "" {
		return ""
	}
	return fmt.Sprintf("%s: %s may not import %s: %s", a.at, a.from, to, reason)
}

// forbids returns the rule that keeps one package of this module from importing another, or "" if there is none.
func forbids(from, to string) string {
	if pointsUp(from, to) {
		return "it is in a higher layer (test/arch/layers.go); move the shared code down, or the wiring up into internal/node"
	}
	if pointsUpInViews(from, to) {
		return "it is higher in viewLayers (test/arch/layers.go); move the shared code down, or pass a callback"
	}
	for dir, allowed := range confined {
		if within(from, dir) && !within(to, dir) && !within(to, "api") && !listed(allowed, to) {
			return "see confined in test/arch/imports.go"
		}
	}
	if isServer(from) && (isServer(to) && !isSharedByServers(to) || listed(behindGateway, to)) {
		return "a server imports neither another server nor the packages behind the gateway"
	}
	return ""
}

func isServer(pkg string) bool { return within(pkg, "internal/server") }

func isSharedByServers(pkg string) bool {
	return pkg == "internal/server/rpc" || pkg == "internal/server/apidocs"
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
			return fmt.Sprintf("%s: %s may not import %s; only %s may. See restrictedImports in test/arch/dependencies.go", a.at, a.from, a.to, list(importers))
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

func list(names []string) string {
	if len(names) == 0 {
		return "tests"
	}
	return strings.Join(names, ", ")
}
