package cdcoracle

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/testbin"
	"github.com/gesta-db/gesta/internal/testkit"
)

var (
	engineNames  = flag.String("engine", "postgres,mysql,mariadb", "comma-separated engines to test")
	firstSeed    = flag.Uint64("seed", 0, "the first seed (default: 1, or a random one with -soak)")
	seedCount    = flag.Uint64("seeds", 2, "how many seeds to run per engine")
	soak         = flag.Duration("soak", 0, "run seeds for this long instead of a fixed number")
	withFaults   = flag.Bool("known-faults", false, "also generate the features that are listed in knownFaults")
	without      = flag.String("without", "", "comma-separated features that the generator leaves out")
	shrinkTime   = flag.Duration("shrink", 3*time.Minute, "how long to shrink each failing script")
	stallTimeout = flag.Duration("stall", testkit.Timeout, "how long a source may take to catch up or stop")
	grace        = flag.Duration("grace", 30*time.Second, "how long a source that has caught up may take to repair a difference")
	scriptFile   = flag.String("script", "", "the file with the script that TestReplay runs")
	trace        = flag.Bool("trace", false, "log every script, and every statement that the database rejects")
	program      = flag.String("gesta", "", "the binary to test (default: built from the working tree)")
)

type engine struct {
	name    string
	start   func(t *testing.T, name string) upstream
	dialect *dialect
	// unsupported lists the features for which a source is expected to stop. Only every fourth seed has them.
	unsupported []string
}

var engines = []engine{
	{"postgres", startPostgres, postgresDialect, []string{"generated-key"}},
	{"mysql", startMySQL, mysqlDialect, nil},
	{"mariadb", startMySQL, mysqlDialect, []string{"compressed-column", "cascading-foreign-key"}},
}

// A testbed runs scripts against one database server, one at a time.
type testbed struct {
	t *testing.T
	engine
	program  string
	upstream upstream
}

func gestaBinary(t *testing.T) string {
	if *program != "" {
		return *program
	}
	return testbin.Gesta(t)
}

// forEachEngine runs test in parallel for the engines that -engine selects.
func forEachEngine(t *testing.T, test func(*testbed)) {
	testkit.Slow(t, "starts database servers")
	for name := range strings.SplitSeq(*engineNames, ",") {
		i := slices.IndexFunc(engines, func(e engine) bool { return e.name == name })
		if i < 0 {
			t.Fatalf("unknown engine %q; use postgres, mysql or mariadb", name)
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(&testbed{t: t, engine: engines[i], upstream: engines[i].start(t, name), program: gestaBinary(t)})
		})
	}
}

// run executes the steps that produce passes to it, and then the final check.
func (b *testbed) run(produce func(*run)) *run {
	r := newRun(b.t, b.program, b.upstream)
	defer r.close()
	produce(r)
	r.finish()
	return r
}

func (b *testbed) replay(s script, grace time.Duration) *run {
	return b.run(func(r *run) {
		r.grace = grace
		for _, step := range s {
			r.do(step)
		}
	})
}

// shrink returns the smallest run that it finds, within the time limit, that has the same verdict as r. The search
// uses a short grace period, so the result is confirmed with the full one.
func (b *testbed) shrink(r *run) *run {
	deadline := time.Now().Add(*shrinkTime)
	small := shrink(r.script, r.outcome.table, func(s script) bool {
		return time.Now().Before(deadline) && slices.Contains(s, step{action: applySource}) &&
			b.replay(s, liveWait).outcome.verdict == r.outcome.verdict
	})
	if small.String() != r.script.String() {
		if again := b.replay(small, *grace); again.outcome.verdict == r.outcome.verdict {
			return again
		}
	}
	return r
}

// TestRandomScripts generates a script for each seed and checks that the targets equal the upstream tables.
func TestRandomScripts(t *testing.T) {
	first := max(*firstSeed, 1)
	if *firstSeed == 0 && *soak > 0 {
		first = uint64(rand.Uint32())
	}
	forEachEngine(t, func(b *testbed) {
		excluded := excludedFeatures(b.t, b.name)
		verdicts := map[verdict]int{}
		var seeds, statements, rejected, values int
		for start := time.Now(); time.Since(start) < *soak || *soak == 0 && uint64(seeds) < *seedCount; seeds++ {
			seed, began := first+uint64(seeds), time.Now()
			r := b.run(func(r *run) { generate(b.engine, seed, excluded, r.do) })
			verdicts[r.outcome.verdict]++
			statements += len(r.script.without(func(s step) bool { return s.action != "" }))
			rejected += len(r.script.without(func(s step) bool { return !s.rejected }))
			values += r.values
			b.t.Logf("seed %d: %s after %d steps in %s %s", seed, r.outcome.verdict, len(r.script), time.Since(began).Round(time.Second/10), r.outcome.detail)
			if *trace {
				b.t.Logf("script:\n%s", r.script)
			}
			if r.outcome.failed() {
				r = b.shrink(r)
				b.t.Errorf("%s, seed %d: %s: %s\n\n%s\nTo repeat: go test ./test/cdcoracle -run TestRandomScripts %s\n"+
					"To replay the script: go test ./test/cdcoracle -run TestReplay -engine %[1]s -script FILE",
					b.name, seed, r.outcome.verdict, r.outcome.detail, r.script, repeatFlags(b.name, seed))
			}
		}
		var counts []string
		for _, v := range slices.Sorted(maps.Keys(verdicts)) {
			counts = append(counts, fmt.Sprint(verdicts[v], " ", v))
		}
		b.t.Logf("%d seeds: %s; %d of %d statements rejected; %d values compared", seeds, strings.Join(counts, ", "), rejected, statements, values)
		// A single seed may end in a legitimate stop, but a run that compares little proves nothing.
		if seeds > 1 && (2*(verdicts[stopped]+verdicts[refused]) > seeds || 3*rejected > statements || values == 0) {
			b.t.Error("too little was compared: at most half of the sources may stop or be refused, and at most a third of the statements may be rejected")
		}
	})
}

// repeatFlags returns the flags that generate the same script again.
func repeatFlags(engine string, seed uint64) string {
	flags := fmt.Sprintf("-engine %s -seed %d -seeds 1", engine, seed)
	if *withFaults {
		flags += " -known-faults"
	}
	if *without != "" {
		flags += " -without " + *without
	}
	return flags
}

// TestReplay runs the script in the file that -script names.
func TestReplay(t *testing.T) {
	if *scriptFile == "" {
		t.Skip("needs a file in -script")
	}
	text, err := os.ReadFile(*scriptFile)
	if err != nil {
		t.Fatal(err)
	}
	s, err := parseScript(string(text))
	if err != nil {
		t.Fatal(err)
	}
	forEachEngine(t, func(b *testbed) {
		r := b.replay(s, *grace)
		b.t.Logf("%s after %d steps, %d values compared %s", r.outcome.verdict, len(r.script), r.values, r.outcome.detail)
		if r.outcome.failed() || r.captured == nil && !r.ended() {
			b.t.Error("the script failed or applied no source")
		}
	})
}

// TestUnloggedWriteDiverges checks the test itself with a change that no source can capture.
func TestUnloggedWriteDiverges(t *testing.T) {
	b := &testbed{t: t, upstream: startMySQL(t, "mariadb"), program: gestaBinary(t)}
	s := script{
		{sql: "create table t1 (id int primary key, n int); insert into t1 values (1, 0)"},
		{action: applySource},
		{action: checkTargets},
		{sql: "set sql_log_bin = 0; update t1 set n = 1"},
	}
	r := b.run(func(r *run) {
		for _, step := range s {
			r.do(step)
		}
		r.grace = 0
	})
	if r.outcome.verdict != diverged || r.values == 0 {
		t.Errorf("got %+v after %d equal values, want a divergence at the final check", r.outcome, r.values)
	}
}
