package cluster

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/cluster/meta"
)

func TestPendingMove(t *testing.T) {
	members := []meta.Member{{Node: "a", Replica: 1}, {Node: "b", Replica: 2}, {Node: "c", Replica: 3}, {Node: "d", Replica: 4}}
	for name, c := range map[string]struct {
		desired []uint64
		voters  string
		want    string // the move, or part of the error
	}{
		"catching up":           {[]uint64{1, 2, 4}, "a b c", "c to d"},
		"only replica":          {[]uint64{4}, "a", "a to d"},
		"complete":              {[]uint64{1, 2, 4}, "a b d", "no move"},
		"destination promoted":  {[]uint64{1, 2, 4}, "a b c d", "no move"},
		"fewer replicas":        {[]uint64{1}, "a b c", "no move"},
		"source left the group": {[]uint64{1, 2, 4}, "a b", "gesta cluster remove d"},
		"source was removed":    {[]uint64{1, 2, 4}, "a b gone", "gesta cluster remove d"},
	} {
		v := GroupView{Voters: strings.Fields(c.voters)}
		source, target, err := v.pendingMove(meta.Shard{Replicas: c.desired}, members)
		got := source.Node + " to " + target.Node
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
