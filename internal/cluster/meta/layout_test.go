package meta

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// create applies a command that creates a topic.
func create(t *testing.T, s *state, name string, l Layout) (*state, error) {
	t.Helper()
	payload, err := json.Marshal(command{CreateTopic: &Topic{Name: name, Shard: firstShard}, Layout: &l})
	if err != nil {
		t.Fatal(err)
	}
	next, rejection, err := s.apply(s.Index+1, payload)
	if err != nil {
		t.Fatal(err)
	}
	return next, rejection
}

func withShards(n uint32) *state {
	s := newState()
	s.Shards = map[uint32]Shard{}
	for i := range n {
		s.Shards[i+1] = Shard{Number: i + 1}
	}
	return s
}

func TestLayouts(t *testing.T) {
	s := withShards(4)
	for _, c := range []struct {
		name string
		l    Layout
		want []uint32
	}{
		{"plain", Layout{}, []uint32{1}},
		{"one", Layout{Shards: []uint32{3}}, []uint32{3}},
		{"named", Layout{Shards: []uint32{4, 2}}, []uint32{4, 2}}, // the given order is preserved
		{"chosen", Layout{Partitions: 1}, []uint32{1}},
		{"two", Layout{Partitions: 2}, []uint32{2, 3}}, // shard 1 has two topics, the others one
		{"beside", Layout{Partitions: 2}, []uint32{1, 4}},
		{"all", Layout{Partitions: 4}, []uint32{1, 2, 3, 4}},
		{"with", Layout{Colocate: "named"}, []uint32{4, 2}},
		{"with-one", Layout{Colocate: "one"}, []uint32{3}},
	} {
		next, err := create(t, s, c.name, c.l)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		s = next
		created := s.Topics.At(c.name)
		if got := created.shards(); !slices.Equal(got, c.want) || created.Shard != c.want[0] {
			t.Errorf("%s is on shards %v, first %d, want %v", c.name, got, created.Shard, c.want)
		}
	}
}

func TestInvalidLayouts(t *testing.T) {
	s := withShards(3)
	for _, c := range []struct {
		l       Layout
		code    errs.Code
		field   string
		message string
	}{
		{Layout{Shards: []uint32{1, 9}}, errs.NotFound, "shards", "shard 9 not found (existing shards: 1, 2 and 3)"},
		{Layout{Shards: []uint32{2, 2}}, errs.Invalid, "shards", "more than once"},
		{Layout{Partitions: 4}, errs.Invalid, "partitions", "cluster has 3"},
		{Layout{Colocate: "nope"}, errs.NotFound, "colocate", "topic nope not found"},
	} {
		next, err := create(t, s, "a", c.l)
		if e := errs.As(err); err == nil || e.Code != c.code || e.Details["field"] != c.field || !strings.Contains(err.Error(), c.message) {
			t.Errorf("%+v: %v", c.l, err)
		}
		if next.Topics.Len() != 0 {
			t.Errorf("%+v made a topic", c.l)
		}
	}
}

// Older versions stored only the shard, and a single-shard topic still uses that format.
func TestSingleShardTopicEncodingIsStable(t *testing.T) {
	s, err := create(t, withShards(2), "a", Layout{Shards: []uint32{2}})
	if err != nil {
		t.Fatal(err)
	}
	b, err := json.Marshal(s.Topics.At("a"))
	if err != nil || string(b) != `{"name":"a","created":"0001-01-01T00:00:00Z","shard":2}` {
		t.Errorf("%s %v", b, err)
	}
}

// Only the refusal for a topic without events may advise deleting it.
func TestWrongLayoutAdvisesDeletingAnUnusedTopic(t *testing.T) {
	for _, item := range []resource.Item{
		{Kind: resource.KindTopic, Name: "a", Spec: []byte(`{"partitions":1}`)},
		{Kind: resource.KindTopic, Name: "a", Spec: []byte(`{"kafka":{"topic":"k"}}`)},
		source("shop", "a"),
	} {
		for _, used := range []bool{false, true} {
			s := withShards(2)
			s.Topics.Set("a", Topic{Name: "a", Shard: 1, Partitions: []uint32{1, 2}, Used: used})
			_, err := s.applyResources(&resource.ChangeSet{Items: []resource.Item{item}})
			if errs.CodeOf(err) != errs.Conflict || strings.Contains(err.Error(), "gesta topics delete a") == used {
				t.Errorf("%s %s, used %t: %v", item.Kind, item.Spec, used, err)
			}
		}
	}
}
