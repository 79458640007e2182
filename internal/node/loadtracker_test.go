package node

import (
	"testing"
	"time"
)

// Load is averaged over the last few seconds, not over the node's lifetime.
func TestLoadCoversRecentWindow(t *testing.T) {
	var b loadTracker
	at := time.Now()
	note := func(after time.Duration, appends uint64, processor time.Duration) {
		b.record(sample{at.Add(after), appends, time.Duration(appends*appends) * time.Millisecond, processor})
	}
	note(0, 5, time.Second)
	if l := b.load(); l.Appends != 0 || l.CPUs != 0 {
		t.Errorf("after one sample: %+v", l)
	}
	note(2*time.Second, 25, 2*time.Second)
	if l := b.load(); l.Appends != 10 || l.CPUs != 0.5 || l.AppendLatency != 30*time.Millisecond {
		t.Errorf("after two seconds: %+v", l)
	}
	for i := range 20 {
		note(time.Duration(3+i)*time.Second, 25, 2*time.Second)
	}
	if l := b.load(); l.Appends != 0 || l.CPUs != 0 || l.AppendLatency != 0 || len(b.samples) > 11 {
		t.Errorf("after twenty idle seconds: %+v of %d samples", l, len(b.samples))
	}
}
