package compat

import (
	"flag"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/cli"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/retention"
)

const (
	currentVersion = "v0.0.0-today"
	// When the test binary is invoked as currentName, it runs the current gesta. As fastRetentionName, it also advances
	// the retention clock so that events can be deleted immediately.
	currentName       = "gesta"
	fastRetentionName = "gesta-hasty"
)

// TestMain runs the current gesta instead of the tests if the binary is invoked under one of those names.
func TestMain(m *testing.M) {
	process := cli.ProcessEnvironment(currentVersion)
	switch strings.TrimSuffix(filepath.Base(os.Args[0]), ".exe") {
	case fastRetentionName:
		now := time.Now()
		ahead := &offsetClock{now.Add(5 * time.Minute), now}
		process.Node = append(process.Node, node.WithRetention(func(o *retention.Options) { o.Clock = ahead }))
		fallthrough
	case currentName:
		os.Exit(cli.Main(os.Args[1:], process))
	}
	// A command that runs in this process without --addr must fail instead of reaching a server of the developer.
	// Most tests wait for servers, so the default of -parallel is doubled.
	if err := errorsOf(os.Setenv("GESTA_ADDR", "no address"), flag.Set("test.parallel", strconv.Itoa(2*runtime.GOMAXPROCS(0)))); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

// program is a symbolic link to a binary. It can be switched to another binary while processes are running.
type program string

func newProgram(t *testing.T, name, binary string) program {
	p := program(filepath.Join(t.TempDir(), name))
	p.switchTo(t, binary)
	return p
}

func (p program) switchTo(t *testing.T, binary string) {
	t.Helper()
	next := string(p) + ".next"
	if err := errorsOf(os.Symlink(binary, next), os.Rename(next, string(p))); err != nil {
		t.Fatal(err)
	}
}

// testBinary returns the path of the test binary, which contains the current gesta.
func testBinary(t *testing.T) string {
	t.Helper()
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// current returns the path of a program that behaves as the current gesta.
func current(t *testing.T) string { return string(newProgram(t, currentName, testBinary(t))) }
