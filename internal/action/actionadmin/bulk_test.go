package actionadmin

import (
	"slices"
	"strconv"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestBulkKeepsOrderAndStops(t *testing.T) {
	const streams, offered = 3, 3 * bulkBatch
	for _, c := range []struct {
		name          string
		limit, fails  int // fails is the index of the change that fails, or -1
		wantApplied   uint64
		wantTruncated bool
	}{
		{"all", offered, -1, offered, false},
		{"limit", bulkBatch + 1, -1, bulkBatch + 1, true},
		{"error", offered, 1, bulkBatch - bulkBatch/streams, false}, // the other streams finish their batch
	} {
		b := bulk{limit: c.limit}
		var applied [streams][]int
		for i := range offered {
			if !b.add(strconv.Itoa(i%streams), func() (bool, error) {
				if i == c.fails {
					return false, errs.New(errs.NoLeader, "no leader")
				}
				applied[i%streams] = append(applied[i%streams], i)
				return true, nil
			}) {
				break
			}
		}
		err := b.partly("changes", b.flush())
		if b.applied != c.wantApplied || b.truncated != c.wantTruncated || (errs.CodeOf(err) == errs.UnknownOutcome) != (c.fails >= 0) {
			t.Errorf("%s: applied %d, truncated %v: %v", c.name, b.applied, b.truncated, err)
		}
		for _, order := range applied {
			if !slices.IsSorted(order) {
				t.Errorf("%s: a stream's changes were applied in the order %v", c.name, order)
			}
		}
	}
}
