package compat

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// A program that uses every exported name, with the types that it had, compiles.
func TestGoAPI(t *testing.T) {
	t.Parallel()
	everyRelease(t, func(t *testing.T, r release) {
		build := exec.CommandContext(t.Context(), "go", "build", "-gcflags=-e", "-o", filepath.Join(t.TempDir(), "api"), "./"+r.path("api"))
		if said, err := build.CombinedOutput(); err != nil {
			t.Errorf("programs written for %s do not compile: keep the name and its type, and add the new beside it\n%s", r.name, said)
		}
	})
}
