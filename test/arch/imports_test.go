package arch

import (
	"strconv"
	"testing"
)

// TestImports checks every import in the module.
func TestImports(t *testing.T) {
	reported := map[string]bool{}
	forEachSource(t, func(s source) {
		for _, spec := range s.ast.Imports {
			to, err := strconv.Unquote(spec.Path.Value)
			if err != nil {
				t.Fatal(err)
			}
			a := importEdge{from: s.pkg(), to: to, test: s.test(), at: s.at(spec.Pos())}
			if reason := checkImport(a); reason != "" && !reported[reason] {
				reported[reason] = true
				t.Error(reason)
			}
		}
	})
}

func TestNoStaleTestImports(t *testing.T) {
	packages := map[string]bool{}
	forEachSource(t, func(s source) { packages[s.pkg()] = true })
	for name := range upwardTestImports {
		if !packages[name] {
			t.Errorf("upwardTestImports lists %s, which does not exist", name)
		}
	}
}

func TestCheckImport(t *testing.T) {
	for _, c := range []struct {
		from, to string
		test     bool
		allowed  bool
	}{
		{"internal/shard", module + "internal/seglog", false, true},
		{"internal/seglog", module + "internal/base/errs", false, true},
		{"internal/seglog", module + "internal/index", false, false},
		{"internal/index", module + "internal/seglog", true, true},
		{"internal/seglog", module + "internal/connector/sqllex", false, false},
		{"test/system/model", module + "internal/base/errs", false, false},
		{"internal/seglog", module + "internal/shard", true, false},
		{"internal/seglog", module + "internal/base/vfs/crashfs", true, true},
		{"internal/server/grpc", module + "internal/shard", false, false},
		{"internal/server/grpc", module + "internal/server/http", false, false},
		{"internal/compat/other", module + "internal/server/rpc", false, true},
		{"internal/compat/other", module + "internal/node", false, false},
		{"internal/compat/other", "google.golang.org/grpc/metadata", false, true},
		{"internal/cli/compatcmd", module + "internal/compat/other", false, true},
		{"internal/base/vfs/crashfs", module + "internal/base/vfs", false, true},
		{"client", module + "api/eventwire", false, true},
		{"client", module + "internal/base/errs", false, false},
		{"client", module + "internal/node", true, false},
		{"client", module + "test/sim/whole", true, false},
		{"client", module + "test/testcluster", true, false},
		{"internal/shard", module + "test/testcluster", true, false},
		{"internal/view", module + "test/testcluster", true, true},
		{"internal/view/maintain", module + "internal/view/tables", false, true},
		{"internal/view/rowmap", module + "internal/view/sqlite", false, true},
		{"internal/view/dbfile", module + "internal/view/rowmap", false, false},
		{"internal/view/feed", module + "internal/view/dbfile", false, false},
		{"client", module + "test/testkit", true, true},
		{"client", module + "test/testbin", true, true},
		{"api/eventwire", module + "internal/base/errs", false, false},
		{"api/eventwire", module + "client", false, false},
		{"examples/counter", module + "client", false, true},
		{"examples/counter", module + "internal/node", false, false},
		{"internal/index", "github.com/cockroachdb/pebble/v2", false, true},
		{"internal/seglog", "github.com/cockroachdb/pebble/v2", false, false},
		{"internal/seglog", "github.com/cockroachdb/pebble/v2", true, true},
		{"internal/retention/receipt", module + "internal/event", false, true},
		{"internal/retention/receipt", module + "internal/retention", false, false},
		{"internal/retention/receipt", module + "internal/router", false, false},
		{"internal/retention/receipt", module + "internal/shard", false, false},
		{"internal/retention/receipt", module + "internal/peer", false, false},
		{"internal/retention/receipt", "context", false, false},
		{"internal/shard", "testing", false, false},
		{"internal/shard", "net/http", false, false},
	} {
		reason := checkImport(importEdge{from: c.from, to: c.to, test: c.test, at: "x.go:1"})
		if (reason == "") != c.allowed {
			t.Errorf("%s → %s (test: %v): %q", c.from, c.to, c.test, reason)
		}
	}
}
