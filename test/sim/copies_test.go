package sim

import "testing"

// TestCopies simulates groups in which one node's disk is occasionally restored from a stale copy.
func TestCopies(t *testing.T) {
	var total CopiesStats
	count := max(1, seeds()/3)
	runAll(t, count, metaConfig, RunCopies, total.add)
	t.Logf("%d seeds: %+v", count, total)
	if seeds() >= 250 && (total.Acked == 0 || total.Restored == 0 || total.MissingEntries == 0) {
		t.Fatalf("the runs did not exercise the intended cases: %+v", total)
	}
}

func (s *CopiesStats) add(o CopiesStats) {
	s.Stats.add(o.Stats)
	s.Created += o.Created
	s.Restored += o.Restored
	s.MissingEntries += o.MissingEntries
}

// TestHistories simulates groups whose history a stale copy can fork while the only up-to-date node is offline.
func TestHistories(t *testing.T) {
	var total HistoriesStats
	count := max(1, seeds()/10)
	runAll(t, count, metaConfig, RunHistories, total.add)
	t.Logf("%d seeds: %+v", count, total)
	if seeds() >= 250 && (total.Acked == 0 || total.Recognized == 0 || total.Split == 0 || total.OpsAfterFork == 0) {
		t.Fatalf("the runs did not exercise the intended cases: %+v", total)
	}
}

func (s *HistoriesStats) add(o HistoriesStats) {
	s.Stats.add(o.Stats)
	s.Recognized += o.Recognized
	s.Split += o.Split
	s.OpsAfterFork += o.OpsAfterFork
}
