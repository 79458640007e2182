package cluster

import (
	"log/slog"
	"testing"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// The newest leader reported by another node wins. This node's own report may describe a closed replica.
func TestRemoteLeaders(t *testing.T) {
	report := func(id uint64, self bool, shards ...ShardHealth) Node {
		return Node{Member: meta.Member{Replica: id}, Self: self, Health: Health{Shards: shards}}
	}
	leads := func(shard uint32, term uint64) ShardHealth {
		return ShardHealth{Shard: shard, Role: "leader", Term: term}
	}
	got := remoteLeaders([]Node{
		report(1, true, leads(1, 9), leads(3, 1)),
		report(2, false, leads(1, 4), leads(2, 2)),
		report(3, false, leads(1, 5), ShardHealth{Shard: 2, Role: "follower", Term: 7}),
	})
	if len(got) != 2 || got[1] != 3 || got[2] != 2 {
		t.Fatalf("leaders = %v", got)
	}
}

// openMeta opens replica 1 of a meta group.
func openMeta(t *testing.T, voters ...uint64) *meta.Meta {
	t.Helper()
	m, err := meta.Open(meta.Options{
		FS: crashfs.New(1), Dir: "meta", Replica: 1, Voters: voters, MaxTopics: 1,
		Clock: clock.System(), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m
}
