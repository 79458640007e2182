package sim

import (
	"bytes"
	"testing"
)

func backupConfig(seed uint64) Config {
	return Config{Seed: seed, Nodes: 3, Steps: 2 * *steps, Removals: true, Backup: true}
}

// TestBackup simulates the backup of groups whose leaders remove events.
func TestBackup(t *testing.T) {
	var total BackupStats
	count := max(1, seeds()/100)
	runAll(t, count, backupConfig, Run, func(s Stats) {
		total.Restores += s.Backup.Restores
		total.Rewritten += s.Backup.Rewritten
		total.Checkpoints += s.Backup.Checkpoints
		total.Fenced += s.Backup.Fenced
		total.Gaps += s.Backup.Gaps
		total.Damaged += s.Backup.Damaged
		total.Clones += s.Backup.Clones
	})
	t.Logf("%d seeds: %+v", count, total)
	if count >= 10 && min(total.Restores, total.Rewritten, total.Checkpoints, total.Fenced, total.Gaps, total.Damaged, total.Clones) == 0 {
		t.Fatalf("the runs did not exercise the intended cases: %+v", total)
	}
}

// In this seed, a corrupt chunk starts in a rewritten segment, and has the only copy of an unsealed entry.
func TestBackupRepairsThePartOfAChunkThatTheLogHas(t *testing.T) {
	if _, err := Run(Config{Seed: 1798861678147711, Nodes: 3, Steps: 16000, Removals: true, Backup: true}); err != nil {
		t.Fatal(err)
	}
}

func TestBackupIsDeterministic(t *testing.T) {
	var a, b bytes.Buffer
	for _, w := range []*bytes.Buffer{&a, &b} {
		if _, err := Run(Config{Seed: 42, Nodes: 3, Steps: *steps / 2, Backup: true, Trace: w}); err != nil {
			t.Fatal(err)
		}
	}
	if !bytes.Equal(a.Bytes(), b.Bytes()) {
		t.Fatal("two runs of one seed differ")
	}
}
