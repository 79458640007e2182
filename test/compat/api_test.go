package compat

import (
	"os/exec"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestGoAPI compiles a package that uses every exported name of the previous release, with its released type.
func TestGoAPI(t *testing.T) {
	testkit.Slow(t, "compiles other packages")
	t.Parallel()
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-gcflags=-e", "./"+previous.path("api"))
	if output, err := build.CombinedOutput(); err != nil {
		t.Errorf("programs written for a release do not compile: keep the name and its type, and add a new name instead\n%s", output)
	}
}
