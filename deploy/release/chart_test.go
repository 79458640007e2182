package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestChart checks that the release has the whole chart, without its test values, under the name that Helm expects.
func TestChart(t *testing.T) {
	r, err := buildRelease()
	if err != nil {
		t.Fatal(err)
	}
	const source = "../helm/gesta"
	_, version, _ := strings.Cut(readFile(t, source+"/Chart.yaml"), "\nversion: ")
	version, _, _ = strings.Cut(version, "\n")
	dir := t.TempDir()
	run(t, "tar", "-C", dir, "-xzf", filepath.Join(r.to, "gesta-"+version+".tgz"))
	run(t, "diff", "-r", "-x", "ci", "-x", ".*", "-x", "LICENSE", source, filepath.Join(dir, "gesta"))
	if _, err := os.Stat(filepath.Join(dir, "gesta", "ci")); err == nil {
		t.Error("the packaged chart contains the test values in ci/")
	}
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// run returns the output of a command that must succeed.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
	return string(out)
}
