package arch

import (
	"fmt"
	"slices"
	"strings"
)

// directories lists the directories of internal/ from the top down. Apart from its tests, a package imports only from
// its own directory and later ones. The package map in ARCHITECTURE.md has the same order.
var directories = []string{
	"cli", "node",
	"compat", "server",
	"view", "retention", "apply", "constraint", "action", "mirror", "subscription", "source", "connector", "backup",
	"auth", "gateway", "entity",
	"datadir", "inspect", "cluster", "router", "shard", "replica",
	"index", "seglog",
	"schema", "filter", "admin", "resource", "authz", "event",
	"health", "peer", "base",
}

// directoryOf returns the directory of internal/ that contains a package, or "" if there is none.
func directoryOf(pkg string) string {
	rest, ok := strings.CutPrefix(pkg, "internal/")
	if !ok {
		return ""
	}
	dir, _, _ := strings.Cut(rest, "/")
	return dir
}

// checkDirection returns the reason why an import violates the order of directories, or "" if it does not.
func checkDirection(from, to string) string {
	importer := slices.Index(directories, directoryOf(from))
	imported := slices.Index(directories, directoryOf(to))
	if imported < 0 || imported >= importer {
		return ""
	}
	return fmt.Sprintf("%s may not import %s, because %s/ is above %s/ in test/arch/directories.go; "+
		"move the shared code down, or the wiring up into internal/node", from, to, directoryOf(to), directoryOf(from))
}
