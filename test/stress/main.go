// Command stress runs the Go tests that a change adds or edits many times, under CPU contention.
//
// Each run is a new process with its own TEST_SEED and RAPID_SEED. Twice as many run at once as there are CPUs, and busy
// loops compete with them.
//
//	stress [-base REVISION] [-runs N] [-race] [-run REGEXP] [PACKAGE...]
//
// With packages, it runs their tests instead of the changed ones. Run it in the repository's root.
package main

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

func main() {
	base := flag.String("base", "", "the revision before the change (default: the upstream branch, or else HEAD)")
	pattern := flag.String("run", "", "with packages, run only the tests that match this regular expression")
	r := &runner{out: os.Stdout}
	flag.IntVar(&r.runs, "runs", 20, "how often to run each test")
	flag.BoolVar(&r.race, "race", false, "use the race detector")
	flag.Parse()

	targets, err := selectTargets(*base, flag.Args(), *pattern)
	if err == nil {
		err = r.stress(targets)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "stress:", err)
		os.Exit(1)
	}
}

// target selects tests of the package in a directory.
type target struct {
	dir     string
	pattern string // for -test.run
}

func selectTargets(base string, packages []string, pattern string) (targets []target, err error) {
	if len(packages) == 0 && pattern != "" {
		return nil, fmt.Errorf("the pattern %q needs packages; set PACKAGES", pattern)
	}
	if len(packages) == 0 {
		return changedTests(base)
	}
	list := []string{"list", "-f", "{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}}{{end}}"}
	dirs, err := output("go", append(list, packages...)...)
	for dir := range strings.Lines(dirs) {
		targets = append(targets, target{strings.TrimSpace(dir), pattern})
	}
	return targets, err
}

// output runs a program and returns its standard output.
func output(program string, args ...string) (string, error) {
	var messages strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Stderr = &messages
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", program, strings.Join(args, " "), err, &messages)
	}
	return string(out), nil
}
