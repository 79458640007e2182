package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestCheckOfViewFile checks that "gesta check" accepts the file of an earlier release, which the node then replaces, and
// that it finds corruption in the replacement.
func TestCheckOfViewFile(t *testing.T) {
	t.Parallel()
	forEachReleaseThat(t, release.hasViews, func(t *testing.T, r release) {
		t.Parallel()
		dir := r.unpack(t, "views.tar.gz")
		database := func() string {
			paths, err := filepath.Glob(filepath.Join(dir, "data", "views", "*.db"))
			if err != nil || len(paths) != 1 {
				t.Fatalf("got the databases %v (%v), want one", paths, err)
			}
			return paths[0]
		}
		check := func(want int) {
			t.Helper()
			got := execute(t, inProcess, nil, "", "check", filepath.Join(dir, "data"))
			if got.exit != want || want != 0 && !strings.Contains(got.stdout, database()) {
				t.Fatalf("got %+v, want the exit code %d", got, want)
			}
		}
		query := func() {
			s := openSession(t, current(t), inProcess, dir, smallSegments...)
			expectQuery(t, dial(t, s.p.grpc), "", "select note from orders where key = 'o-1'", "[[Café]]")
			s.p.stop(t)
		}
		check(0)
		query()
		check(0)

		content, err := os.ReadFile(database())
		must(t, err)
		must(t, os.WriteFile(database(), bytes.ReplaceAll(content, []byte("Café"), []byte("Tacos")), 0o600))
		check(1)
		query()
		check(0)
	})
}
