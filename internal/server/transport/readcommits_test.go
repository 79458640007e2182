package transport

import (
	"slices"
	"testing"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/event"
)

func TestReadFramesCarryCommits(t *testing.T) {
	want := event.Batch{Events: [][]byte{[]byte("one"), []byte("two")}, Commits: []uint64{7, 1 << 40}}
	want.Position.Shard = 1
	f := batchFrame(&want)
	same(t, f.Bytes(), &peerv1.ReadResponse{Events: want.Events, Place: &peerv1.Place{Shard: 1}, Commits: want.Commits})
	if got, err := decodeBatch(f.Bytes(), nil); err != nil || !slices.Equal(got.Commits, want.Commits) {
		t.Errorf("decoded commits %v, error %v; want %v", got.Commits, err, want.Commits)
	}
}
