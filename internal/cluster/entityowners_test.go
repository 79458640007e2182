package cluster

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// TestCommonReadableStates checks the state versions that all builds of a service can read across nodes.
func TestCommonReadableStates(t *testing.T) {
	node := func(id uint64, serving ...ServiceHandlers) Node {
		n := Node{Member: meta.Member{Replica: id}}
		reported, err := json.Marshal(Health{Serving: serving})
		if err == nil {
			err = json.Unmarshal(reported, &n.Health)
		}
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	at := time.Unix(1, 0)
	newer := ServiceHandlers{Kind: "order", Service: "orders", Processes: 1, Since: at, State: "order", Version: 4, ReadableVersions: []uint32{4, 3}}
	older := ServiceHandlers{Kind: "order", Service: "orders", Since: at, State: "order", Version: 3, ReadableVersions: []uint32{3}}
	// its builds have no version in common
	apart := ServiceHandlers{Kind: "order", Service: "orders", Processes: 2, Since: at, State: "order", Version: 4, ReadableVersions: []uint32{}}
	other := ServiceHandlers{Kind: "order", Service: "others", Since: at.Add(time.Hour), State: "other", Version: 1}
	for _, c := range []struct {
		nodes []Node
		want  []uint32
	}{
		{[]Node{node(1, newer)}, []uint32{4, 3}},
		{[]Node{node(1, newer), node(2, older), node(3, other)}, []uint32{3}},
		{[]Node{node(1, older), node(2, newer)}, []uint32{3}},
		{[]Node{node(1, newer), node(2, apart)}, nil},
	} {
		serving := handlersByKind(c.nodes)
		if got := serving["order"].reads; got == nil || got.Type != "order" || !slices.Equal(got.Versions, c.want) {
			t.Errorf("readable states = %+v, want %v", got, c.want)
		}
	}
	if got := handlersByKind(nil)["order"].reads; got != nil {
		t.Errorf("readable states without handlers = %+v, want nil", got)
	}
}
