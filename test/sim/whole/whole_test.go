package whole

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gesta-db/gesta/test/testkit"
)

var (
	seedsFlag     = flag.Int("seeds", 0, "number of seeds to run (default 8, or a tenth with -short)")
	first         = flag.Uint64("seed", 1, "the first seed")
	soak          = flag.Duration("soak", 0, "how long TestSoak runs with new seeds")
	faultDuration = flag.Duration("lasts", 40*time.Second, "duration of a run's fault phase, in virtual time")
)

// TestWhole simulates complete clusters.
func TestWhole(t *testing.T) {
	var total Stats
	for seed := *first; seed < *first+uint64(seeds()); seed++ {
		total.add(runSeed(t, seed, "TestWhole"))
	}
	t.Logf("%d seeds: %+v", seeds(), total)
	if seeds() > 5 && (total.Acked == 0 || total.Duplicates == 0 || total.Conflicts == 0 || total.Unknown == 0 || total.Reads == 0 || total.Followed == 0 || total.Crashes == 0 || total.Doomed == 0 ||
		total.PowerCuts == 0 || total.Restarts == 0 || total.Cuts == 0 || total.Resets == 0 || total.Transfers == 0 || total.Shards == 0 || total.Joined == 0 || total.Removed == 0) {
		t.Fatalf("the runs did not exercise the intended cases: %+v", total)
	}
}

// TestBank checks that transfers between accounts on two shards conserve their sum.
func TestBank(t *testing.T) {
	testkit.Slow(t, "simulates clusters")
	var total Stats
	for seed := *first; seed < *first+uint64(cmp.Or(*seedsFlag, 2)); seed++ {
		total.add(runSeed(t, seed, "TestBank"))
	}
	if t.Logf("%+v", total); total.Deposits == 0 || total.Refunds == 0 {
		t.Fatalf("the runs did not exercise the intended cases: %+v", total)
	}
}

// TestLedger checks that transactions are atomic and serializable.
func TestLedger(t *testing.T) {
	testkit.Slow(t, "simulates clusters")
	var total Stats
	for seed := *first; seed < *first+uint64(cmp.Or(*seedsFlag, 2)); seed++ {
		total.add(runSeed(t, seed, "TestLedger"))
	}
	if t.Logf("%+v", total); total.Acked == 0 || total.Rejected == 0 || total.Followed == 0 {
		t.Fatalf("the runs did not exercise the intended cases: %+v", total)
	}
}

// TestSoak runs seeds for the requested duration.
func TestSoak(t *testing.T) {
	if *soak == 0 {
		t.Skip("run by make soak")
	}
	from, began := uint64(time.Now().UnixMicro()), time.Now()
	seed := from
	for ; time.Since(began) < *soak; seed++ {
		runSeed(t, seed, []string{"TestBank", "TestWhole", "TestLedger", "TestWhole"}[seed%4])
	}
	t.Logf("seeds %d to %d: nothing found", from, seed-1)
}

// runSeed runs one seed with the workload of a test, and saves the trace if it fails.
func runSeed(t *testing.T, seed uint64, test string) (stats Stats) {
	t.Helper()
	var trace bytes.Buffer
	var err error
	cfg := Config{Seed: seed, Duration: *faultDuration, Bank: test == "TestBank", Ledger: test == "TestLedger", Trace: &trace}
	testkit.Bubble(t, func(*testing.T) { stats, err = Run(cfg) })
	if err == nil {
		return stats
	}
	name := filepath.Join(os.TempDir(), fmt.Sprintf("whole-%d.trace", seed))
	_ = os.WriteFile(name, trace.Bytes(), 0o600)
	t.Fatalf("%v\nthe full trace is in %s; to reproduce, possibly in several attempts: go test ./test/sim/whole -run %s -seed %d -seeds 1", err, name, test, seed)
	return stats
}

func (s *Stats) add(o Stats) {
	s.Acked += o.Acked
	s.Duplicates += o.Duplicates
	s.Conflicts += o.Conflicts
	s.Unknown += o.Unknown
	s.Rejected += o.Rejected
	s.Reads += o.Reads
	s.Followed += o.Followed
	s.Crashes += o.Crashes
	s.Doomed += o.Doomed
	s.PowerCuts += o.PowerCuts
	s.Restarts += o.Restarts
	s.Cuts += o.Cuts
	s.Resets += o.Resets
	s.Jumps += o.Jumps
	s.Transfers += o.Transfers
	s.Moves += o.Moves
	s.Replicated += o.Replicated
	s.Drains += o.Drains
	s.Shards += o.Shards
	s.Joined += o.Joined
	s.Removed += o.Removed
	s.Lost += o.Lost
	s.Deposits += o.Deposits
	s.Refunds += o.Refunds
}

// seeds returns the number of seeds to run for each scenario.
func seeds() int { return cmp.Or(*seedsFlag, testkit.Scale(8)) }
