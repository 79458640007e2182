//go:build linux

package main

import (
	"path/filepath"
	"strings"
	"testing"
)

// TestServerPackages installs the release's server with pip, through the SDK's extra, and with npm. The tests of the
// package wrap cover the other platforms.
func TestServerPackages(t *testing.T) {
	r, err := buildRelease()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	run(t, "python3", "-m", "venv", dir)
	// The first command fetches the SDK's dependencies, so that the second needs no index.
	run(t, dir+"/bin/pip", "install", "--no-compile", onlyMatch(t, r.to+"/gestadb-*.whl"))
	run(t, dir+"/bin/pip", "install", "--no-index", "--find-links", r.to, "gestadb[server]")
	launcher, binary := onlyMatch(t, r.to+"/gestadb-server-[0-9]*.tgz"), onlyMatch(t, r.to+"/gestadb-server-linux-*.tgz")
	run(t, "npm", "install", "--offline", "--no-audit", "--prefix", dir, launcher, binary)

	for program, licenses := range map[string]string{
		"bin/gesta":               "lib/*/site-packages/gestadb_server-*/licenses",
		"node_modules/.bin/gesta": "node_modules/@gestadb/server-*",
	} {
		if got := run(t, filepath.Join(dir, program), "version"); !strings.Contains(got, testVersion) {
			t.Errorf("%s printed %q, want the version %s", program, got, testVersion)
		}
		run(t, "grep", "-q", "pebble", onlyMatch(t, filepath.Join(dir, licenses, "LICENSES-OF-PARTS")))
	}
}

func onlyMatch(t *testing.T, pattern string) string {
	t.Helper()
	found, _ := filepath.Glob(pattern)
	if len(found) != 1 {
		t.Fatalf("%s matches %v, want one file", pattern, found)
	}
	return found[0]
}

// TestReleaseRecordsNoSource checks that the linker flags of `make release` do not name the build machine's clone.
func TestReleaseRecordsNoSource(t *testing.T) {
	commands := run(t, "make", "-C", "../..", "--dry-run", "release")
	if !strings.Contains(commands, "main.version") || strings.Contains(commands, "main.sdkSource") {
		t.Errorf("make release must set main.version, and not main.sdkSource, but runs:\n%s", commands)
	}
}
