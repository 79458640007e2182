package cdcoracle

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

var (
	engineNames  = flag.String("engine", "postgres,mysql,mariadb", "comma-separated engines to test")
	firstSeed    = flag.Uint64("seed", 0, "the first seed (default: 1, or a random one with -soak)")
	seedCount    = flag.Uint64("seeds", 2, "how many seeds to run per engine")
	workers      = flag.Int("workers", 3, "how many scripts to run concurrently")
	saveDir      = flag.String("save", "", "the directory to which failing scripts are written (default: print them)")
	soak         = flag.Duration("soak", 0, "run seeds for this long instead of a fixed number")
	withFaults   = flag.Bool("known-faults", false, "also generate the features that are listed in knownFaults")
	without      = flag.String("without", "", "comma-separated features that the generator leaves out")
	shrinkTime   = flag.Duration("shrink", 3*time.Minute, "how long to shrink each failing script; 0 skips shrinking")
	stallTimeout = flag.Duration("stall", testkit.Timeout, "how long a source may take to catch up or stop")
	grace        = flag.Duration("grace", 30*time.Second, "how long a source that has caught up may take to repair a difference, and a mirror to recover")
	scriptFile   = flag.String("script", "", "the file with the script that TestReplay runs")
	trace        = flag.Bool("trace", false, "log every script, and every statement that the database rejects")
	program      = flag.String("gesta", "", "the binary to test (default: built from the working tree)")
)

type engine struct {
	name    string
	dialect *dialect
	// unsupported lists the features for which a source is expected to stop. Only every fourth seed has them.
	unsupported []string
}

var engines = []engine{
	{"postgres", postgresDialect, []string{"generated-key"}},
	{"mysql", mysqlDialect, nil},
	{"mariadb", mysqlDialect, []string{"compressed-column"}},
}

// A testbed runs scripts whose upstream has the given engine.
type testbed struct {
	t       *testing.T
	engine  string
	program string
	servers *serverPool
}

func newTestbed(t *testing.T) testbed {
	testkit.Slow(t, "starts database servers")
	return testbed{t: t, program: gestaBinary(t), servers: newServerPool(t)}
}

// subtest runs test as a subtest with the given engine. Several goroutines may call it at once.
func (b testbed) subtest(name, engine string, test func(testbed)) {
	b.t.Run(name, func(t *testing.T) {
		b.t, b.engine = t, engine
		test(b)
	})
}

func gestaBinary(t *testing.T) string {
	if *program != "" {
		return *program
	}
	return testbin.Gesta(t)
}

// selectedEngines returns the engines that -engine selects.
func selectedEngines(t *testing.T) (selected []engine) {
	for name := range strings.SplitSeq(*engineNames, ",") {
		i := slices.IndexFunc(engines, func(e engine) bool { return e.name == name })
		if i < 0 {
			t.Fatalf("unknown engine %q; use postgres, mysql or mariadb", name)
		}
		selected = append(selected, engines[i])
	}
	return selected
}

// run executes the steps that produce passes to it, and then the final check.
func (b testbed) run(produce func(*run)) *run {
	r := newRun(b)
	defer r.close()
	produce(r)
	r.finish()
	return r
}

func (b testbed) replay(s script, grace time.Duration) *run {
	return b.run(func(r *run) {
		r.grace = grace
		for _, step := range s {
			r.do(step)
		}
	})
}

// shrink returns the smallest run that it finds, within the time limit, that has the same verdict as r. The search
// uses a short grace period, so the result is confirmed with the full one.
func (b testbed) shrink(r *run) *run {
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
	b, selected := newTestbed(t), selectedEngines(t)
	summaries, excluded := map[string]*summary{}, map[string][]string{}
	for _, e := range selected {
		summaries[e.name], excluded[e.name] = newSummary(), excludedFeatures(t, e.name)
	}
	var mu sync.Mutex
	var running sync.WaitGroup
	slots := make(chan struct{}, max(*workers, 1))
	for start, seed := time.Now(), first; time.Since(start) < *soak || *soak == 0 && seed-first < *seedCount; seed++ {
		for _, e := range selected {
			slots <- struct{}{}
			running.Go(func() {
				defer func() { <-slots }()
				b.subtest(fmt.Sprint(e.name, "-", seed), e.name, func(b testbed) {
					r := b.run(func(r *run) { generate(e, seed, excluded[e.name], r.do) })
					mu.Lock()
					summaries[e.name].add(seed, r)
					mu.Unlock()
					b.report(r, seed)
				})
			})
		}
	}
	for _, e := range selected { // here, so that they reuse the servers
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			b.subtest(e.name+"-views", e.name, func(b testbed) { b.compareViews(first) })
			b.subtest(e.name+"-history", e.name, func(b testbed) { b.compareHistory(first) })
		})
	}
	running.Wait()
	for _, e := range selected {
		if t.Logf("%s: %s", e.name, summaries[e.name]); !summaries[e.name].sufficient() {
			t.Error("too little was compared: at most half of the sources and of the mirrors may stop, and at most a third of the statements may be rejected")
		}
	}
}

// report logs the outcome of a seed. If it is a failure, report shrinks the script and prints or saves it.
func (b testbed) report(r *run, seed uint64) {
	b.t.Logf("%s, seed %d: %s after %d steps %s", b.engine, seed, r.outcome.verdict, len(r.script), r.outcome.detail)
	if *trace {
		b.t.Logf("script:\n%s", r.script)
	}
	if !r.outcome.failed() {
		return
	}
	b.fail(r, fmt.Sprint(b.engine, "-", seed))
	b.t.Logf("To repeat: go test ./test/cdcoracle -run TestRandomScripts %s", repeatFlags(b.engine, seed))
}

// fail fails the test with the shrunk script of r. With -save, it writes the script to the file name.sql instead.
func (b testbed) fail(r *run, name string) {
	r = b.shrink(r)
	text, file := r.script.String(), "FILE"
	if *saveDir != "" {
		file = filepath.Join(*saveDir, name+".sql")
		if err := errors.Join(os.MkdirAll(*saveDir, 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
			b.t.Error(err)
		} else {
			text = ""
		}
	}
	b.t.Errorf("%s: %s\n%sTo replay the script: go test ./test/cdcoracle -run TestReplay -engine %s -script %s", r.outcome.verdict, r.outcome.detail, text, b.engine, file)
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
	b := newTestbed(t)
	for _, e := range selectedEngines(t) {
		b.subtest(e.name, e.name, func(b testbed) {
			r := b.replay(s, *grace)
			b.t.Logf("%s after %d steps, %d values compared %s", r.outcome.verdict, len(r.script), r.values, r.outcome.detail)
			if r.outcome.failed() {
				b.fail(r, strings.TrimSuffix(filepath.Base(*scriptFile), ".sql")+"-replayed")
			} else if r.capture == nil && !r.ended() {
				b.t.Error("the script applied no source")
			}
		})
	}
}

// TestFaultsAreDetected checks the test itself, with faults that it injects.
func TestFaultsAreDetected(t *testing.T) {
	b := newTestbed(t)
	for name, fault := range map[string]struct {
		want   verdict
		inject func(*run)
	}{
		"unlogged write": {diverged, func(r *run) { r.do(step{sql: "set sql_log_bin = 0; update t1 set n = 1"}) }},
		"wrong value":    {diverged, inTarget("update t1 set n = 1")},
		"wrong type":     {diverged, inTarget("alter table t1 modify n bigint")},
		"wrong key":      {diverged, inTarget("alter table t1 drop primary key")},
		"partial transaction": {torn, func(r *run) {
			r.do(step{sql: "insert into " + debitTable + " values (1, 1)"})
			testkit.Eventually(r.t, "a reader sees the row", func() bool { return r.ledger.violation.Load() != nil })
		}},
	} {
		b.subtest(name, "mariadb", func(b testbed) {
			r := b.run(func(r *run) {
				for _, s := range []step{
					{sql: "create table t1 (id int primary key, n int); insert into t1 values (1, 0); " + createLedger},
					{action: applySource}, {action: mirrorInto, argument: "mariadb"}, {action: checkTargets},
				} {
					if !r.do(s) {
						b.t.Fatalf("%+v: %+v", s, r.outcome)
					}
				}
				fault.inject(r)
				r.grace = 0
			})
			if r.outcome.verdict != fault.want {
				b.t.Errorf("got %+v, want the verdict %s", r.outcome, fault.want)
			}
		})
	}
}

// inTarget returns a function that executes a statement in the target of the first mirror.
func inTarget(statement string) func(*run) {
	return func(r *run) {
		_, err := r.mirrors[0].db.queries().ExecContext(r.t.Context(), statement)
		r.must(err)
	}
}
