package shard

import (
	"testing"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// TestRejectedPositionReportsKeptOffset reads from positions beyond a fork. The error must report the last shared
// offset, so that a reader can resume there.
func TestRejectedPositionReportsKeptOffset(t *testing.T) {
	r := newRig(t)
	r.o.Lineage = &Lineage{}
	r.open().mustServe()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "1", "2", "3", "4"))
	r.o.Lineage.Set(9, []Fork{{History: 7, Offset: 2}})
	for _, c := range []struct {
		history, offset uint64
		kept            string // empty if the history is unknown
		refused         bool
	}{
		{7, 2, "", false}, {9, 4, "", false}, {7, 3, "2", true}, {9, 5, "4", true}, {8, 1, "", true},
		{0, 0, "", false}, {0, 1, "", true}, // an empty replica has no history
	} {
		at := position.Position{Shard: 1, History: c.history, Offset: c.offset}
		_, err := r.read(event.ReadSpec{Scope: event.ScopeAll, From: event.Point{Kind: event.AtPosition, Position: at}})
		if (err != nil) != c.refused || c.refused && errs.As(err).Details["kept_offset"] != c.kept {
			t.Errorf("offset %d of history %d: %v", c.offset, c.history, err)
		}
	}
}
