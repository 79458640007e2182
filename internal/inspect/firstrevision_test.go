package inspect

import (
	"testing"

	"github.com/gesta-db/gesta/internal/index"
)

// TestMissingFirstEventsAreReported checks that a stream without its first events is reported, unless the log records that it starts
// there.
func TestMissingFirstEventsAreReported(t *testing.T) {
	for _, begins := range []bool{true, false} {
		var r Report
		c := newChecker(Options{}, &r, 1)
		if begins {
			c.decoder.StreamStarts = []uint64{1}
		}
		for i := range uint64(2) {
			c.event(&index.Event{Offset: 1 + i, Revision: 57 + i, Topic: []byte("orders"), Key: []byte("a")}, "segment", 0)
		}
		if sound := len(r.Findings) == 0; sound != begins {
			t.Errorf("begins at revision 57: %v; found %+v", begins, r.Findings)
		}
	}
}
