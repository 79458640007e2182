// Command compare measures the main paths of two builds of Gesta against each other and reports those that lost more
// than 10 % of their throughput. `make bench-compare` runs it on the working tree and the last release.
//
// Each path gets its own servers, and each build is driven by its own `gesta bench`, so the client is compared too.
// A round takes one sample of each build back to back, and the order alternates between rounds. Paths without a clear
// result after the initial rounds get more rounds, on new servers, while the time budget lasts; see verdict.go.
//
// The exit status is 0 if every path passed, 1 if a path regressed, and 2 if none regressed but the comparison failed
// or was inconclusive.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// lastRelease is the default base revision.
const lastRelease = "e67f34024"

type options struct {
	base, candidate string
	only            string
	budget          time.Duration
	short           bool
}

func main() {
	var o options
	flag.StringVar(&o.base, "base", lastRelease, "the git `revision` to compare with, or the absolute path of a binary")
	flag.StringVar(&o.candidate, "candidate", "", "the git `revision` to test, or the absolute path of a binary (default: the working tree)")
	flag.StringVar(&o.only, "only", "", "measure only the paths that match this `regexp`")
	flag.DurationVar(&o.budget, "budget", 270*time.Second, "the time limit for measuring; builds are not counted")
	flag.BoolVar(&o.short, "short", false, "smoke test: take one small sample of each path and report only failures")
	flag.Parse()
	if flag.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "compare: unexpected argument %q; select revisions with -base and -candidate\n", flag.Arg(0))
		os.Exit(exitUndecided)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	status, err := run(ctx, o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		status = exitUndecided
	}
	os.Exit(status)
}

func run(ctx context.Context, o options) (status int, err error) {
	selected, err := selectPaths(o.only)
	if err != nil {
		return 0, err
	}
	if o.budget <= 0 {
		return 0, fmt.Errorf("-budget must be positive, not %v", o.budget)
	}
	// The caller's settings must not configure the servers or redirect the clients.
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "GESTA_") {
			os.Unsetenv(name)
		}
	}
	root, err := output(ctx, "", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return 0, err
	}
	// Data goes under bin/ because the system's temporary directory is often in memory, where fsync is free.
	if err := os.MkdirAll(filepath.Join(root, "bin"), 0o755); err != nil {
		return 0, err
	}
	scratch, err := os.MkdirTemp(filepath.Join(root, "bin"), "compare-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(scratch)
	var targets [2]target
	for s, revision := range [2]string{base: o.base, candidate: o.candidate} {
		targets[s] = target{scratch: scratch, short: o.short}
		if targets[s].binary, err = build(ctx, root, scratch, revision); err != nil {
			return 0, err
		}
	}

	began := time.Now()
	c := comparison{rounds: initialRounds, deadline: began.Add(o.budget), now: time.Now, progress: os.Stderr}
	if o.short {
		c.rounds = 1
	}
	c.measure = func(p *path, s side) (float64, error) {
		ctx, cancel := context.WithCancel(ctx) // a server would fail a query shortly before a deadline
		defer cancel()
		defer time.AfterFunc(time.Until(c.deadline), cancel).Stop()
		rate, err := targets[s].sample(ctx, p)
		if err != nil && ctx.Err() != nil {
			err = errStopped
		}
		return rate, err
	}
	c.reset = func() {
		targets[base].stop()
		targets[candidate].stop()
	}
	results := c.run(selected)
	if ctx.Err() != nil {
		return 0, errors.New("interrupted")
	}
	fmt.Printf("base %s, candidate %s, measured for %.0f s\n\n", o.base, describe(o.candidate), time.Since(began).Seconds())
	return report(os.Stdout, results, o.short), nil
}

func selectPaths(pattern string) ([]path, error) {
	only, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("-only: %w", err)
	}
	selected := slices.DeleteFunc(slices.Clone(paths), func(p path) bool { return !only.MatchString(p.name) })
	if len(selected) == 0 {
		var names []string
		for _, p := range paths {
			names = append(names, p.name)
		}
		return nil, fmt.Errorf("-only %q matches no path; the paths are %s", pattern, strings.Join(names, ", "))
	}
	return selected, nil
}
