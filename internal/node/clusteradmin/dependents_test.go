package clusteradmin

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestDescribeDependents(t *testing.T) {
	var subscriptions []resource.Resource
	for _, s := range [][2]string{
		{"here", `{"sqlite":{"node_id":"n1"}}`}, {"elsewhere", `{"sqlite":{"node_id":"n2"}}`}, {"unassigned", `{"sqlite":{}}`}, {"hook", `{"http":{}}`}, {"group", `null`},
	} {
		subscriptions = append(subscriptions, resource.Resource{Kind: resource.KindSubscription, Name: s[0], Versions: []resource.Version{{Spec: []byte(`{"to":` + s[1] + `}`)}}})
	}
	d := cluster.Dependents{Kinds: []string{"cart"}, Quorums: []uint32{0, 4}, Shards: []cluster.DependentShard{
		{Shard: meta.Shard{Number: 1, Replicas: []uint64{1, 2, 3}}, Replaceable: true},
		{Shard: meta.Shard{Number: 2, Replicas: []uint64{1, 2, 3}}},
		{Shard: meta.Shard{Number: 3, Replicas: []uint64{1}}, Replaceable: true},
		{Shard: meta.Shard{Number: 4, Replicas: []uint64{1, 2, 3}}, Replaceable: true},
	}}
	want := []string{"quorum meta true", "quorum 4 true", "shard 1 false", "shard 2 true", "shard 3 true", "subscription here true", "topic cart true"}
	for _, d.OwnsUnassignedFiles = range []bool{false, true} {
		var got []string
		for _, one := range describeDependents("n1", d, subscriptions) {
			got = append(got, fmt.Sprintf("%s %s %t", one.GetKind(), one.GetName(), one.GetRemedy() != ""))
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		want = slices.Insert(want, 6, "subscription unassigned true")
	}
}
