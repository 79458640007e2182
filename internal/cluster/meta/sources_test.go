package meta

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/resource"
)

func source(name string, topics ...string) resource.Item {
	return resource.Item{Kind: "source", Name: name, Spec: json.RawMessage(`{}`), Topics: topics, SingleShard: true}
}

func topic(name, spec string) resource.Item {
	return resource.Item{Kind: "topic", Name: name, Spec: json.RawMessage(spec)}
}

// A source runs on the shard of its topics, and missing topics are created there.
func TestSourceIsColocatedWithItsTopics(t *testing.T) {
	m := open(t, options(crashfs.New(1)))
	defer m.Close()
	member(t, m)
	if err := m.PutShard(t.Context(), Shard{Number: 2}, 0); err != nil {
		t.Fatal(err)
	}
	// The topic follows the source in the same change.
	effects, _ := applyResources(t, m, source("shop", "users", "orders"), topic("orders", `{"shards":[2]}`), topic("wide", `{"shards":[1,2]}`), topic("first", `{}`))
	users, created := m.Topic("users")
	if effects[0].New.Shard != 2 || !created || users.Shard != 2 {
		t.Fatalf("%+v, users on %d", effects[0].New, users.Shard)
	}
	for _, name := range []string{"wide", "first"} {
		_, _, err := m.ApplyResources(t.Context(), resource.ChangeSet{Items: []resource.Item{source("shop", name)}})
		if errs.CodeOf(err) != errs.Conflict || !strings.Contains(err.Error(), "derive "+name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	derived := source("all", "wide")
	derived.SingleShard = false
	if effects, _ := applyResources(t, m, derived); effects[0].New.Shard != 0 {
		t.Errorf("a derived topic's source is bound to shard %d", effects[0].New.Shard)
	}
}

// A new cluster accepts sources even before its first shard is recorded.
func TestSourceInANewCluster(t *testing.T) {
	s := newState()
	if shard, err := s.putSource(&resource.Item{Kind: resource.KindSource, Name: "shop", Topics: []string{"orders"}, SingleShard: true}, 0, &resource.ChangeSet{}); err != nil || shard != firstShard {
		t.Fatal(shard, err)
	}
	if at := s.Topics.At("orders").Shard; at != firstShard {
		t.Errorf("its topic is on shard %d", at)
	}
}

// Two separate changes each add half of a cycle.
func TestSourceCyclesAreRejected(t *testing.T) {
	m := open(t, options(crashfs.New(1)))
	defer m.Close()
	member(t, m)
	derived := func(name, from, to string) resource.Item {
		spec := json.RawMessage(`{"topic":"` + to + `","events":{"topic":"` + from + `"}}`)
		return resource.Item{Kind: "source", Name: name, Spec: spec, Topics: []string{to}}
	}
	applyResources(t, m, derived("there", "a", "b"))
	_, _, err := m.ApplyResources(t.Context(), resource.ChangeSet{Items: []resource.Item{derived("back", "b*", "a")}})
	if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "from topic a to b to a") {
		t.Fatal(err)
	}
	if _, exists := m.Resource("source", "back"); exists {
		t.Error("the rejected source was created")
	}
	applyResources(t, m, derived("on", "b", "c"))
	wantCode(t, m.DeleteTopic(t.Context(), "c"), errs.Conflict)
	if err := m.DeleteResource(t.Context(), "source", "on", nil); err != nil {
		t.Fatal(err)
	}
	if err := m.DeleteTopic(t.Context(), "c"); err != nil {
		t.Errorf("deleting a topic without a writer: %v", err)
	}
}
