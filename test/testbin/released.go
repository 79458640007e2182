package testbin

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/lockedfile"
)

// Released returns the path of the gesta binary of a release, which is a Git tag or commit. The binary is cached in
// bin/released. It is built with the caller's GOFLAGS and -trimpath, so packages that have not changed since the release
// come from the build cache.
func Released(t testing.TB, release string) string {
	t.Helper()
	root, err := moduleRoot()
	if err == nil {
		err = os.MkdirAll(filepath.Join(root, "bin", "released"), 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(root, "bin", "released", "gesta-"+release)
	unlock, err := lockedfile.MutexAt(program + ".lock").Lock()
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	if _, err := os.Stat(program); err == nil {
		return program
	}
	run := func(dir, name string, args ...string) {
		cmd := exec.CommandContext(t.Context(), name, args...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("cannot build release %s from the Git history: %v: %v\n%s", release, cmd.Args, err, out)
		}
	}
	source, building := t.TempDir(), program+".tmp"
	run(root, "git", "archive", "--output", filepath.Join(source, "source.tar"), release+":./")
	run(source, "tar", "-xf", "source.tar")
	run(source, "go", "build", "-trimpath", "-pgo=off", "-ldflags", "-s -w -X main.version="+release, "-o", building, "./cmd/gesta")
	if err := os.Rename(building, program); err != nil {
		t.Fatal(err)
	}
	return program
}
