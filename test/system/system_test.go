package system

import (
	_ "embed"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// With these defaults, the package takes about three minutes of one core.
const (
	defaultSeeds = 21
	defaultPart  = "1/200"
)

var (
	scenarioText  = flag.String("scenario", "", "the scenario of TestScenario")
	seedCount     = flag.Int("seeds", defaultSeeds, "the number of random scenarios, starting at TEST_SEED")
	part          = flag.String("part", defaultPart, "the part of the life-cycle sequences to run; 1/1 is all of them")
	soakTime      = flag.Duration("soak", 0, "how long TestSoak runs new seeds")
	shrinkTime    = flag.Duration("shrink", 2*time.Minute, "how long a failing scenario is shrunk")
	ignoredChecks = flag.String("ignore", exceptedChecks(), "the checks to ignore, separated by commas")
)

//go:embed testdata/regressions.txt
var regressions string

// TestMain collects garbage less often, because a scenario allocates quickly on a small heap.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	os.Exit(testkit.RunAndCheckLogs(m))
}

func mustParse(t *testing.T, text string) scenario {
	t.Helper()
	sc, err := parseScenario(text)
	if err != nil {
		t.Fatal(err)
	}
	return sc
}

// TestScenario runs one scenario in this process.
func TestScenario(t *testing.T) {
	if *scenarioText == "" {
		t.Skip("it needs -scenario")
	}
	sc := mustParse(t, *scenarioText)
	var w watchdog
	go w.watch(t.Context(), reportStoppedClock)
	testcluster.Run(t, func(t *testing.T) {
		go w.feed(t.Context())
		s := start(t, sc.shape)
		defer s.stopApplication()
		for _, st := range sc.steps {
			s.take(st)
		}
		s.restoreEveryPoint()
	})
}

// runSubtest verifies a scenario. A failure ends the test if it was shrunk, because that takes long.
func runSubtest(t *testing.T, name any, sc scenario) {
	passed := t.Run(fmt.Sprint(name), func(t *testing.T) { verify(t, sc) })
	if !passed && *shrinkTime > 0 {
		t.FailNow()
	}
}

func TestRegressions(t *testing.T) {
	for i, line := range strings.Split(regressions, "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		sc := mustParse(t, line)
		if taken := sc.withoutSkippedSteps(); len(taken.steps) != len(sc.steps) {
			t.Errorf("line %d skips steps, and runs only %s", i+1, taken)
		}
		runSubtest(t, i+1, sc)
	}
}

func TestSeeds(t *testing.T) {
	for i := range uint64(*seedCount) {
		seed := testkit.Seed() + i
		runSubtest(t, seed, randomScenario(seed))
	}
}

// TestLifeCycles runs a part of the sequences. They are shuffled, so that each part is a fair sample.
func TestLifeCycles(t *testing.T) {
	var number, parts int
	_, err := fmt.Sscanf(*part, "%d/%d", &number, &parts)
	if err != nil || number < 1 || number > parts {
		t.Fatalf("-part is %q; it must be like 3/8, for the third of eight parts", *part)
	}
	all := lifeCycleScenarios()
	order := rand.New(rand.NewPCG(1, 1)).Perm(len(all))
	for i := number - 1; i < len(all); i += parts {
		runSubtest(t, order[i], all[order[i]])
	}
}

func TestSoak(t *testing.T) {
	if *soakTime == 0 {
		t.Skip("it needs -soak")
	}
	for began := time.Now(); time.Since(began) < *soakTime; {
		seed := uint64(rand.Uint32())
		runSubtest(t, seed, randomScenario(seed))
	}
}
