package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

const modulePrefix = "github.com/gesta-db/gesta/"

// slowestShown is the number of packages and of tests in the lists of the slowest.
const slowestShown = 10

// event is one line of "go test -json".
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

type timing struct {
	name    string
	seconds float64
}

// packageRun is the state of a package whose tests are running.
type packageRun struct {
	output      strings.Builder             // output that belongs to no test
	unfinished  map[string]*strings.Builder // output of the top-level tests that have not finished
	active      map[string]bool             // unfinished tests and subtests, except those that wait in t.Parallel
	reported    string                      // the test that has printed PASS or SKIP and awaits its final event
	failed      bool                        // a test failed that is not quarantined
	quarantined bool                        // a quarantined test failed
	crashed     bool                        // the test binary panicked, so later tests did not run
}

// report turns the events of one "go test" run into a summary.
type report struct {
	out        io.Writer
	quarantine map[testID]string

	running                 map[string]*packageRun
	packages, tests         []timing
	passed, skipped         int
	failures                []string
	quarantineOutcomes      []string
	quarantinedPackageFails int
	ranTests                bool // at least one package had a test that matched -run
}

func newReport(out io.Writer, quarantine map[testID]string) *report {
	return &report{out: out, quarantine: quarantine, running: map[string]*packageRun{}}
}

func (r *report) read(events io.Reader) error {
	for decoder := json.NewDecoder(events); ; {
		var e event
		if err := decoder.Decode(&e); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("cannot parse the output of go test: %w", err)
		}
		r.add(e)
	}
}

func (r *report) add(e event) {
	if e.Package == "" { // compiler output
		fmt.Fprint(r.out, e.Output)
		return
	}
	p := r.running[e.Package]
	if p == nil {
		p = &packageRun{unfinished: map[string]*strings.Builder{}, active: map[string]bool{}}
		r.running[e.Package] = p
	}
	p.crashed = p.crashed || strings.HasPrefix(e.Output, "panic: ") || strings.HasPrefix(e.Output, "fatal error: ")
	p.track(e)
	top, _, isSubtest := strings.Cut(e.Test, "/")
	finished := e.Action == "pass" || e.Action == "fail" || e.Action == "skip"
	switch {
	case e.Test == "" && finished:
		r.finishPackage(p, e)
	case finished && !isSubtest:
		r.finishTest(p, e)
	case e.Test == "" || e.Test == p.reported:
		// go test attributes everything after a result line to that test, even the stack dump of a killed process.
		p.output.WriteString(e.Output)
	default:
		if p.unfinished[top] == nil {
			p.unfinished[top] = &strings.Builder{}
		}
		if !strings.HasPrefix(e.Output, "=== ") && !strings.HasPrefix(strings.TrimSpace(e.Output), "--- PASS") {
			p.unfinished[top].WriteString(e.Output)
		}
		if strings.HasPrefix(e.Output, "--- PASS: "+top+" ") || strings.HasPrefix(e.Output, "--- SKIP: "+top+" ") {
			p.reported = top
		}
	}
}

// track updates the set of active tests.
func (p *packageRun) track(e event) {
	switch e.Action {
	case "run", "cont":
		p.active[e.Test] = true
	case "pause", "pass", "fail", "skip":
		delete(p.active, e.Test)
	}
}

func (r *report) finishTest(p *packageRun, e event) {
	id := testID{strings.TrimPrefix(e.Package, modulePrefix), e.Test}
	name := id.pkg + " " + id.name
	symptom, quarantined := r.quarantine[id]
	if quarantined {
		r.quarantineOutcomes = append(r.quarantineOutcomes, fmt.Sprintf("%s: %s (%s)", e.Action, name, symptom))
	}
	if output := p.unfinished[e.Test]; output != nil && e.Action == "fail" {
		fmt.Fprint(r.out, output)
	}
	delete(p.unfinished, e.Test)
	p.reported = ""
	r.tests = append(r.tests, timing{name, e.Elapsed})
	switch {
	case e.Action == "pass":
		r.passed++
	case e.Action == "skip":
		r.skipped++
	case quarantined:
		p.quarantined = true
	default:
		p.failed = true
		r.failures = append(r.failures, name)
	}
}

func (r *report) finishPackage(p *packageRun, e event) {
	delete(r.running, e.Package)
	name := strings.TrimPrefix(e.Package, modulePrefix)
	r.packages = append(r.packages, timing{name, e.Elapsed})
	// The events cannot show this: with -run TestA/misspelled, TestA starts and passes without any subtest.
	unmatched := strings.Contains(p.output.String(), "testing: warning: no tests to run")
	if e.Action == "skip" || e.Action == "pass" && unmatched { // "skip" means that there are no test files
		return
	}
	r.ranTests = true
	switch {
	case e.Action == "pass":
		fmt.Fprintf(r.out, "ok  \t%s\t%.3fs\n", e.Package, e.Elapsed)
	case p.quarantined && !p.failed && !p.crashed && len(p.unfinished) == 0:
		r.quarantinedPackageFails++
		fmt.Fprintf(r.out, "ok  \t%s\t%.3fs (except quarantined tests)\n", e.Package, e.Elapsed)
	default:
		r.failPackage(p, name)
	}
}

// failPackage prints the remaining output of a package that failed or was interrupted, and records its active tests.
func (r *report) failPackage(p *packageRun, name string) {
	for _, test := range slices.Sorted(maps.Keys(p.unfinished)) {
		if output := p.unfinished[test]; output.Len() > 0 {
			fmt.Fprintf(r.out, "--- UNFINISHED: %s\n%s", test, output)
		}
	}
	fmt.Fprint(r.out, p.output.String())
	if len(p.active) > 0 {
		tests := strings.Join(slices.Sorted(maps.Keys(p.active)), ", ")
		r.failures = append(r.failures, name+" (crash, timeout or interrupt while running "+tests+")")
	} else if !p.failed {
		r.failures = append(r.failures, name+" (build failure, crash, timeout or interrupt)")
	}
}

// finish prints the summary and returns the verdict. exit is the result of the go command.
func (r *report) finish(exit error) error {
	for _, pkg := range slices.Sorted(maps.Keys(r.running)) { // the go command ended before these packages
		r.failPackage(r.running[pkg], strings.TrimPrefix(pkg, modulePrefix))
	}
	r.printSlowest("packages", r.packages)
	r.printSlowest("tests", r.tests)
	r.printList("Quarantined tests", r.quarantineOutcomes)
	r.printList("Failures", r.failures)
	fmt.Fprintf(r.out, "\n%d passed, %d failed, %d skipped\n", r.passed, len(r.failures), r.skipped)
	switch {
	case len(r.failures) > 0:
		return errors.New("tests failed")
	case exit != nil && r.quarantinedPackageFails == 0:
		return fmt.Errorf("go test: %w", exit)
	case !r.ranTests:
		return errors.New("no test matches; check the packages (PKG) and the pattern (ONLY)")
	}
	return nil
}

func (r *report) printSlowest(kind string, timings []timing) {
	slices.SortStableFunc(timings, func(a, b timing) int { return cmp.Compare(b.seconds, a.seconds) })
	var lines []string
	for _, t := range timings[:min(slowestShown, len(timings))] {
		lines = append(lines, fmt.Sprintf("%6.1fs  %s", t.seconds, t.name))
	}
	r.printList("Slowest "+kind, lines)
}

func (r *report) printList(title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(r.out, "\n%s:\n  %s\n", title, strings.Join(lines, "\n  "))
	}
}
