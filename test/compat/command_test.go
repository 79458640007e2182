package compat

import (
	"bytes"
	"context"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/cli"
)

// inProcess selects the current command line, run inside the test process. Starting a process for each of several
// hundred commands would take most of the tests' time.
const inProcess = ""

// result is the outcome of a command.
type result struct {
	stdout, stderr string
	exit           int
}

// execute runs a command of program, which is a file or inProcess, with the given environment.
func execute(t *testing.T, program string, env []string, stdin string, args ...string) result {
	t.Helper()
	var stdout, stderr bytes.Buffer
	if program == inProcess {
		var w cli.Environment
		w.In, w.Out, w.Err = strings.NewReader(stdin), &stdout, &stderr
		w.Width, w.Environ, w.Version, w.InvokedAs = 100, env, currentVersion, currentName
		exit := cli.Run(t.Context(), withAddrFlag(args, env), w)
		return result{stdout.String(), stderr.String(), exit}
	}
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = append([]string{"COLUMNS=100"}, env...), strings.NewReader(stdin), &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// offline are the commands of the scripts that have no --addr flag.
var offline = []string{"--version", "version", "help", "completion", "check", "recover", "nonsense", "backup restore"}

// withAddrFlag passes GESTA_ADDR of env as a flag. The flag parser reads the environment of the process, which
// parallel tests share, so without the flag a command would connect to the default address.
func withAddrFlag(args, env []string) []string {
	invoked := func(command string) bool { return strings.HasPrefix(strings.Join(args, " ")+" ", command+" ") }
	for _, variable := range env {
		addr, ok := strings.CutPrefix(variable, "GESTA_ADDR=")
		if ok && len(args) > 0 && !slices.ContainsFunc(offline, invoked) && !slices.Contains(args, "--addr") {
			return slices.Concat(args, []string{"--addr", addr})
		}
	}
	return args
}

// gesta runs a current command against the node at addr, and returns its output. The command must succeed.
func gesta(t *testing.T, addr, stdin string, args ...string) string {
	t.Helper()
	r := execute(t, inProcess, []string{"GESTA_ADDR=" + addr}, stdin, append(args, "--timeout", testTimeout.String())...)
	if r.exit != 0 {
		t.Fatalf("gesta %s at %s: exit code %d\n%s", strings.Join(args, " "), addr, r.exit, r.stderr)
	}
	return r.stdout
}
