package sqlite

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

// residentMiB returns the process's anonymous resident memory.
func residentMiB(t *testing.T) int {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	var kib int
	if _, err := fmt.Sscan(rest, &kib); err != nil {
		t.Fatal(err)
	}
	return kib >> 10
}

func TestMemoryLimitBoundsResidentMemory(t *testing.T) {
	// The slack covers the Go runtime, and the small blocks that libc retains.
	const limitMiB, slackMiB = 128, 40
	const endless = "with recursive n(i) as (select 1 union all select i + 1 from n) "
	for name, sql := range map[string]string{
		"one growing block": endless + "select json_group_array(printf('%.*c', 100000 + i, 'x')) from n",
		"rounded blocks":    "create table t as " + endless + "select zeroblob(100000) from n",
	} {
		counted := sandboxMemory.Load()
		c, err := OpenSandbox(Memory, Limits{ValueBytes: 1 << 20, Memory: limitMiB << 20})
		if err != nil {
			t.Fatal(err)
		}
		before := residentMiB(t)
		peak := before
		c.OnProgress(func() { peak = max(peak, residentMiB(t)) })
		if err := errors.Join(c.Exec(sql), c.Close()); !errors.Is(err, ErrMemory) {
			t.Errorf("%s: got %v, want a lack of memory", name, err)
		}
		if kept := residentMiB(t) - before; peak-before > limitMiB+slackMiB || kept > slackMiB {
			t.Errorf("%s: the process grew by %d MiB, and kept %d MiB", name, peak-before, kept)
		}
		if leaked := sandboxMemory.Load() - counted; leaked != 0 {
			t.Errorf("%s: %d bytes are still counted", name, leaked)
		}
	}
}
