package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// progressLine matches the lines of -test.v that do not concern a failure.
var progressLine = regexp.MustCompile(`(?m)^(=== | *--- PASS).*\n`)

// runner repeats tests and counts the outcomes of the runs.
type runner struct {
	out  io.Writer
	runs int
	race bool

	mu             sync.Mutex
	passed, failed int
}

func (r *runner) stress(targets []target) error {
	if r.runs < 1 {
		return fmt.Errorf("the number of runs is %d; it must be at least 1", r.runs)
	}
	if len(targets) == 0 {
		fmt.Fprintln(r.out, "no Go test has changed; set BASE to an earlier revision, or name PACKAGES")
		return nil
	}
	work, err := os.MkdirTemp("", "stress")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	binary := filepath.Join(work, "test.exe")
	for _, t := range targets {
		fmt.Fprintln(r.out, t.dir, t.pattern)
		_, err := output("go", "test", "-C", t.dir, "-c", "-vet=off", fmt.Sprint("-race=", r.race), "-o", binary)
		if err != nil {
			return err
		}
		r.repeat(binary, t)
	}
	fmt.Fprintf(r.out, "\nruns: %d passed, %d failed\n", r.passed, r.failed)
	switch {
	case r.failed > 0:
		return errors.New("tests failed")
	case r.passed == 0:
		return errors.New("no test ran: none matches the pattern, or all were skipped")
	}
	return nil
}

// repeat does all the runs of a target.
func (r *runner) repeat(binary string, t target) {
	cpus := runtime.GOMAXPROCS(0)
	var done atomic.Bool
	defer done.Store(true)
	for range cpus {
		go contend(&done)
	}
	var started atomic.Int64
	var workers sync.WaitGroup
	for range 2 * cpus {
		workers.Go(func() {
			for started.Add(1) <= int64(r.runs) {
				r.runOnce(binary, t)
			}
		})
	}
	workers.Wait()
}

// contend competes for a CPU in bursts of random length, until done is set.
func contend(done *atomic.Bool) {
	for !done.Load() {
		end := time.Now().Add(rand.N(50 * time.Millisecond))
		for time.Now().Before(end) {
		}
		time.Sleep(rand.N(100 * time.Millisecond))
	}
}

func (r *runner) runOnce(binary string, t target) {
	seed := 1 + rand.Uint64N(1e9)
	seeds := []string{fmt.Sprint("TEST_SEED=", seed), fmt.Sprint("RAPID_SEED=", seed)}
	cmd := exec.Command(binary, "-test.run", t.pattern, "-test.v", "-test.timeout=1h")
	cmd.Dir = t.dir
	cmd.Env = append(cmd.Environ(), seeds...)
	out, err := cmd.CombinedOutput()

	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.failed++
		out = progressLine.ReplaceAll(out, nil)
		fmt.Fprintf(r.out, "%s%s failed with %s %s: %v\n", out, t.dir, seeds[0], seeds[1], err)
	} else if bytes.Contains(out, []byte("--- PASS")) {
		r.passed++
	}
}
