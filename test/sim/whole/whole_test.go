package whole

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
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
	runSeeds(t, testkit.Scale(8), func(s *Stats) int {
		return min(s.Acked, s.Duplicates, s.Conflicts, s.Unknown, s.Reads, s.Followed, s.Crashes, s.Doomed, s.PowerCuts, s.Restarts, s.Cuts,
			s.Resets, s.Transfers, s.Shards, s.Joined, s.Removed)
	})
}

// TestBank checks that transfers between accounts on two shards conserve their sum.
func TestBank(t *testing.T) {
	testkit.Slow(t, "simulates clusters")
	runSeeds(t, 2, func(s *Stats) int { return min(s.Deposits, s.Refunds) })
}

// TestLedger checks that transactions are atomic and serializable.
func TestLedger(t *testing.T) {
	testkit.Slow(t, "simulates clusters")
	runSeeds(t, 2, func(s *Stats) int { return min(s.Acked, s.Rejected, s.Followed) })
}

// runSeeds runs n seeds. rarest returns the count of the least frequent intended case. A seed does not determine which
// cases occur, so more seeds follow while that count is 0, unless the run is short or -seeds is given.
func runSeeds(t *testing.T, n int, rarest func(*Stats) int) {
	var total Stats
	ran, fixed := 0, *seedsFlag > 0 || testing.Short()
	for n = cmp.Or(*seedsFlag, n); ran < n || !fixed && rarest(&total) == 0; ran++ {
		if ran == 5*n {
			t.Fatalf("the runs did not exercise the intended cases: %+v", total)
		}
		total.add(runSeed(t, *first+uint64(ran), t.Name()))
	}
	t.Logf("%d seeds: %+v", ran, total)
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
	synctest.Test(t, func(*testing.T) { stats, err = Run(cfg) })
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
