//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// output runs a command in the module's root, without the variables of the make that runs this test.
func output(t *testing.T, path, program string, args ...string) string {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = "../..", []string{"PATH=" + path}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func TestAvailableMemory(t *testing.T) {
	const v1, v2 = "memory/memory.limit_in_bytes", "memory.max"
	for _, c := range []struct{ name, group, file, limit, want string }{
		{"no limit in v1", "4:memory:/", v1, "9223372036854771712", "32768"},
		{"no limit in v2", "0::/", v2, "max", "32768"},
		{"container in v1", "5:cpu:/\n4:memory:/docker/abc\n0::/", v1, "4294967296", "4096"},
		{"container in v2", "0::/", v2, "4294967296", "4096"},
		{"limit of an ancestor", "0::/a/b/c", "a/" + v2, "3221225472", "3072"},
		{"limit of another group", "0::/b", "a/" + v2, "3221225472", "32768"},
	} {
		root := t.TempDir()
		err := os.CopyFS(root, fstest.MapFS{
			"proc/meminfo":            {Data: []byte("MemTotal: 67108864 kB\nMemFree: 1 kB\nMemAvailable: 33554432 kB\n")},
			"proc/self/cgroup":        {Data: []byte(c.group + "\n")},
			"sys/fs/cgroup/" + c.file: {Data: []byte(c.limit + "\n")},
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := output(t, os.Getenv("PATH"), "tools/memory", root); got != c.want {
			t.Errorf("%s: got %s MiB, want %s", c.name, got, c.want)
		}
	}
}

// TestJobsFitInMemory runs "make test" with a go command that only prints how it was called.
func TestJobsFitInMemory(t *testing.T) {
	const fakeGo = `#!/bin/sh
[ "$1" != run ] || echo "GOMAXPROCS=$GOMAXPROCS GOGC=$GOGC $TMPDIR $GOFLAGS $*"
`
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "go"), []byte(fakeGo), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		cores, memory string
		want          []string
		unwanted      string
	}{
		{"32", "3800", []string{"-p=2 ", "-p 2 ", "GOMAXPROCS=2 GOGC=100 ", "GOMEMLIMIT=1000MiB"}, "/dev/shm"},
		{"2", "4096", []string{"-p=2 ", "-p 2 "}, "/dev/shm"},
		{"8", "1000", []string{"-p=1 ", "-p 1 "}, "/dev/shm"},
		{"2", "8000", []string{"-p 3 "}, "/dev/shm"},
		{"2", "24000", []string{"-p 3 ", "GOMAXPROCS= GOGC=400 ", "GOMEMLIMIT=1500MiB"}, "-p="},
	} {
		got := output(t, dir+":"+os.Getenv("PATH"), "make", "test", "CORES="+c.cores, "MEMORY_MIB="+c.memory)
		for _, want := range c.want {
			if !strings.Contains(got, want) || strings.Contains(got, c.unwanted) {
				t.Errorf("%s cores and %s MiB: want %q and no %q in\n%s", c.cores, c.memory, want, c.unwanted, got)
			}
		}
	}
}
