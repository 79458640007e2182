package entity

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// A handler is rejected if it cannot load entities from a compacted topic, and the error names the topic.
func TestCheckCompaction(t *testing.T) {
	k := &KindConfig{Name: "orders", States: event.SnapshotSelector{Type: "order", Versions: []uint32{4, 3}}}
	for _, c := range []struct {
		kept    Compaction
		refused string
	}{
		{Compaction{}, ""},
		{Compaction{State: "order", Version: 3}, ""},
		{Compaction{State: "order", Version: 2}, "topic orders is compacted to snapshots of type order/2"},
		{Compaction{State: "cart", Version: 3}, "cannot read"},
		{Compaction{NewestOnly: true}, "topic orders is compacted to the newest event"},
	} {
		d := &Dispatcher{cfg: Config{Compaction: func(kind string) Compaction {
			if kind != "orders" {
				t.Errorf("Kept was called for %s", kind)
			}
			return c.kept
		}}}
		err := d.checkCompaction(k, &Hello{Service: "shop", Build: "7"})
		if c.refused == "" && err == nil {
			continue
		}
		if errs.CodeOf(err) != errs.Unsupported || c.refused == "" || !strings.Contains(err.Error(), c.refused) {
			t.Errorf("%+v: %v", c.kept, err)
		}
	}
}
