package clustercmd

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
)

func TestUnfinishedMoves(t *testing.T) {
	old := []string{"n1", "n2", "n3"}
	shards := []client.Shard{{Shard: 1, NodeIDs: []string{"n1", "n2", "n4"}}, {Shard: 2, NodeIDs: old}}
	notes := unfinishedMoves(shards, []client.ClusterGroup{{Voters: old}, {Shard: 1, Voters: old, Learners: []string{"n4"}}, {Shard: 2, Voters: old}})
	if len(notes) != 1 || !strings.HasPrefix(notes[0], "shard 1 ") || !strings.HasSuffix(notes[0], "voters n1, n2, n3; learners n4") {
		t.Errorf("got %q", notes)
	}
}
