package compat

import (
	"os/exec"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestGoAPI compiles, for each release, a package that uses every exported name with its released type.
func TestGoAPI(t *testing.T) {
	testkit.Slow(t, "compiles other packages")
	t.Parallel()
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-gcflags=-e")
	for _, r := range releases {
		build.Args = append(build.Args, "./"+r.path("api"))
	}
	if output, err := build.CombinedOutput(); err != nil {
		t.Errorf("programs written for a release do not compile: keep the name and its type, and add a new name instead\n%s", output)
	}
}
