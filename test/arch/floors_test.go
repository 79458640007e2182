package arch

import (
	"strconv"
	"strings"
	"testing"
)

// TestImports checks that plan.go allows every import in the module.
func TestArrows(t *testing.T) {
	said := map[string]bool{}
	every(t, func(s source) {
		for _, spec := range s.ast.Imports {
			to, err := strconv.Unquote(spec.Path.Value)
			if err != nil {
				t.Fatal(err)
			}
			a := arrow{from: s.pkg(), to: to, test: s.test(), at: s.at(spec.Pos())}
			if why := forbid(a); why != "" && !said[why] {
				said[why] = true
				t.Error(why)
			}
		}
	})
}

// TestPlanPointsDown checks that plan.go allows no import of a higher layer or of an unlisted package.
func TestPlanPointsDown(t *testing.T) {
	for _, floor := range []map[string]place{foundation, public, plan} {
		for name, from := range floor {
			for _, to := range from.may {
				at, known := find(to)
				if !known {
					t.Errorf("%s may import %s, which has no place", name, to)
				}
				if at.floor > from.floor {
					t.Errorf("%s (floor %d) may import %s (floor %d), which is above it", name, from.floor, to, at.floor)
				}
			}
		}
	}
}

// TestServersAreIndependent checks that no server imports another. internal/server/rpc is a shared base, not a server.
func TestNoDoorKnowsAnother(t *testing.T) {
	for name, from := range plan {
		for _, to := range from.may {
			if strings.HasPrefix(name, "internal/server/") && strings.HasPrefix(to, "internal/server/") && to != "internal/server/rpc" {
				t.Errorf("%s may import %s", name, to)
			}
		}
	}
}

func TestForbid(t *testing.T) {
	for _, c := range []struct {
		from, to string
		test     bool
		allowed  bool
	}{
		{"internal/shard", module + "internal/seglog", false, true},
		{"internal/seglog", module + "internal/errs", false, true},
		{"internal/seglog", module + "internal/event", false, false},
		{"internal/seglog", module + "internal/index", false, false},
		{"internal/seglog", module + "internal/index", true, true},
		{"internal/seglog", module + "internal/shard", true, false},
		{"internal/seglog", module + "internal/vfs/crashfs", false, false},
		{"internal/seglog", module + "internal/vfs/crashfs", true, true},
		{"internal/gateway", module + "internal/shard", false, false},
		{"internal/server/grpc", module + "internal/shard", false, false},
		{"internal/server/grpc", module + "internal/server/http", false, false},
		{"internal/compat/other", module + "internal/server/rpc", false, true},
		{"internal/compat/other", module + "internal/node", false, false},
		{"internal/compat/other", "google.golang.org/grpc/metadata", false, true},
		{"internal/cli", module + "internal/compat/other", false, true},
		{"internal/node", module + "internal/compat/other", false, false},
		{"internal/errs", module + "internal/clock", false, false},
		{"internal/vfs/crashfs", module + "internal/vfs", false, true},
		{"client", module + "api/eventwire", false, true},
		{"client", module + "internal/errs", false, false},
		{"client", module + "internal/node", true, false},
		{"client", module + "internal/testbin", true, true},
		{"api/eventwire", module + "internal/errs", false, false},
		{"api/eventwire", module + "client", false, false},
		{"internal/util", "fmt", false, false},
		{"examples/counter", module + "client", false, true},
		{"internal/index", "github.com/cockroachdb/pebble/v2", false, true},
		{"internal/seglog", "github.com/cockroachdb/pebble/v2", false, false},
		{"internal/seglog", "github.com/cockroachdb/pebble/v2", true, true},
		{"internal/shard", "testing", false, false},
		{"internal/shard", "net/http", false, false},
	} {
		why := forbid(arrow{from: c.from, to: c.to, test: c.test, at: "x.go:1"})
		if (why == "") != c.allowed {
			t.Errorf("%s → %s (test: %v): %q", c.from, c.to, c.test, why)
		}
	}
}
