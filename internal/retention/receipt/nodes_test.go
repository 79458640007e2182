package receipt

import (
	"testing"

	"github.com/gesta-db/gesta/internal/event"
)

func TestReceiptAwaitsCheckOfFiles(t *testing.T) {
	e := Record{Erasure: event.Erasure{Removal: 5}, Shard: 1, Recorded: 20}
	upTo := map[uint32]uint64{1: 5}
	nodes := map[string]NodeReport{
		"behind":          {UpTo: upTo, Checked: map[uint32]uint64{1: 19}},
		"current":         {UpTo: upTo, Checked: map[uint32]uint64{1: 20}},
		"earlier release": {UpTo: upTo},
	}
	for name := range nodes {
		if reason := e.nodeCopyReason(name, nodes); (reason != "") != (name == "behind") {
			t.Errorf("%s: %q", name, reason)
		}
	}
}
