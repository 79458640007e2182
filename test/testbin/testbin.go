// Package testbin builds this module's programs for tests that run them as processes.
//
// All test packages share the directory bin/test. The go command does not relink a program that is up to date, so each
// one is built once however many packages need it.
package testbin

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/lockedfile"
)

// Gesta returns the path of the gesta binary, built from the working tree.
func Gesta(t testing.TB) string {
	t.Helper()
	return Build(t, "cmd/gesta")
}

// Build returns the path of the program in pkg, a directory relative to the module's root. All programs are in the
// same directory.
func Build(t testing.TB, pkg string) string {
	t.Helper()
	once, _ := builds.LoadOrStore(pkg, sync.OnceValues(func() (string, error) { return build(pkg) }))
	program, err := once.(func() (string, error))()
	if err != nil {
		t.Fatal(err)
	}
	return program
}

// builds maps a package to the memoized function that builds it.
var builds sync.Map

// startDir is the package directory in which the test binary started; a test may change the working directory later.
var startDir, _ = os.Getwd()

// moduleRoot returns the root of the repository.
func moduleRoot() (string, error) {
	list := exec.Command("go", "list", "-m", "-f", "{{.Dir}}")
	list.Dir = startDir
	out, err := list.Output()
	if err != nil {
		return "", fmt.Errorf("cannot find the module's root: %w", err)
	}
	return strings.TrimSpace(string(out)), nil
}

func build(pkg string) (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	program := filepath.Join(root, "bin", "test", path.Base(pkg))
	if runtime.GOOS == "windows" {
		program += ".exe"
	}
	if err := os.MkdirAll(filepath.Dir(program), 0o755); err != nil {
		return "", err
	}
	unlock, err := lockedfile.MutexAt(program + ".lock").Lock()
	if err != nil {
		return "", err
	}
	defer unlock()
	// These are the flags of "make test", so the compiled packages come from the build cache.
	cmd := exec.Command("go", "build", "-trimpath", "-pgo=off", "-ldflags=-s -w", "-o", program, "./"+pkg)
	cmd.Dir, cmd.Env = root, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("cannot build %s: %w\n%s", pkg, err, out)
	}
	return program, recordSources(root, pkg)
}

// recordSources calls Stat on a program's source files. The go command then treats them as inputs of the
// test, and does not reuse its cached result after they have changed.
func recordSources(root, pkg string) error {
	list := exec.Command("go", "list", "-deps", "-f", sourcesTemplate, "./"+pkg)
	list.Dir = root
	out, err := list.Output()
	if err != nil {
		return fmt.Errorf("cannot list the sources of %s: %w", pkg, err)
	}
	for name := range strings.Lines(string(out)) {
		if _, err := os.Stat(strings.TrimSpace(name)); err != nil {
			return err
		}
	}
	return nil
}

// sourcesTemplate makes "go list" print the directory and the files of each package of this module.
const sourcesTemplate = `{{if and .Module .Module.Main}}{{println .Module.GoMod}}{{println .Dir}}` +
	`{{range .GoFiles}}{{$.Dir}}/{{println .}}{{end}}{{range .EmbedFiles}}{{$.Dir}}/{{println .}}{{end}}{{end}}`
