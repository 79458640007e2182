package compat

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// TestGoAPI compiles a program that uses every released exported name with its released type.
func TestGoAPI(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(t *testing.T, r release) {
		build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-gcflags=-e", "-o", filepath.Join(t.TempDir(), "api"), "./"+r.path("api"))
		if output, err := build.CombinedOutput(); err != nil {
			t.Errorf("programs written for %s do not compile: keep the name and its type, and add a new name instead\n%s", r.name, output)
		}
	})
}
