package system

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/test/testkit"
)

const (
	violationPrefix = "violation of "
	// scenarioTimeout ends a scenario that runs forever although its virtual clock advances.
	scenarioTimeout = 45 * time.Minute
)

var violationPattern = regexp.MustCompile(violationPrefix + `([^:]+):`)

// verdict is the result of a scenario.
type verdict struct {
	check  string // the check that failed, or "" if all passed
	output string
}

// runProcess runs a scenario in a new process.
func runProcess(t *testing.T, sc scenario, ignored string) verdict {
	t.Helper()
	testkit.Slow(t, "runs whole scenarios")
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	command := exec.CommandContext(t.Context(), binary, "-test.run=^TestScenario$",
		"-test.timeout="+scenarioTimeout.String(), "-scenario="+sc.String(), "-ignore="+ignored)
	command.Env = append(os.Environ(), "TMPDIR="+t.TempDir(), fmt.Sprint("TEST_SEED=", testkit.Seed()), "GOMAXPROCS=1")
	output, err := command.CombinedOutput()
	if err == nil {
		return verdict{}
	}
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		t.Fatal(err)
	}
	if match := violationPattern.FindSubmatch(output); match != nil {
		return verdict{string(match[1]), string(output)}
	}
	return verdict{"process", string(output)}
}

// verify runs a scenario. If that fails, it reports the shortest scenario that it can find with the same failure.
func verify(t *testing.T, sc scenario) {
	t.Helper()
	failure := runProcess(t, sc, *ignoredChecks)
	if failure.check == "" {
		return
	}
	t.Logf("shrinking %s", sc)
	deadline := time.Now().Add(*shrinkTime)
	sc = shrink(sc, func(candidate scenario) bool {
		if time.Now().After(deadline) {
			return false
		}
		got := runProcess(t, candidate, *ignoredChecks)
		if got.check == failure.check {
			failure = got
		}
		return got.check == failure.check
	})
	t.Errorf("the check %q fails; repeat it with:\nTEST_SEED=%d go test ./test/system -run TestScenario -scenario '%s'\n%s",
		failure.check, testkit.Seed(), sc, failure.output)
}

// shrink removes nodes, shards and steps from a scenario for as long as it fails.
func shrink(sc scenario, fails func(scenario) bool) scenario {
	tried := map[string]bool{sc.String(): true}
	try := func(shape shape, steps []step) {
		candidate := scenario{shape, steps}.withoutSkippedSteps()
		if !tried[candidate.String()] && fails(candidate) {
			sc = candidate
		}
		tried[candidate.String()] = true
	}
	for previous := ""; previous != sc.String(); {
		previous = sc.String()
		try(shape{nodes: 1, shards: sc.shape.shards}, sc.steps)
		try(shape{nodes: sc.shape.nodes, shards: 1}, sc.steps)
		for size := (len(sc.steps) + 1) / 2; size > 0; size /= 2 {
			for end := len(sc.steps); end > 0; end = min(end-size, len(sc.steps)) {
				try(sc.shape, slices.Concat(sc.steps[:max(end-size, 0)], sc.steps[end:]))
			}
		}
	}
	return sc
}

func TestShrink(t *testing.T) {
	long := mustParse(t, "nodes=3 shards=2: point; post bob r-2; post ann r-1; crash; edit r-1; migrate; compact; point")
	got := shrink(long, func(sc scenario) bool { return regexp.MustCompile("edit.*compact").MatchString(sc.String()) })
	if want := "nodes=1 shards=1: post ann r-1; edit r-1; compact"; got.String() != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
