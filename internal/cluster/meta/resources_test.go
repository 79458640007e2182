package meta

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/resource"
)

// member registers a sole member, and raises the feature level as a starting node does.
func member(t *testing.T, m *Meta) {
	t.Helper()
	if err := m.PutMember(t.Context(), Member{Node: "n1", Replica: 1, Feature: MaxFeatureLevel}); err != nil {
		t.Fatal(err)
	}
	if err := m.RaiseFeatureLevel(t.Context(), MaxFeatureLevel); err != nil {
		t.Fatal(err)
	}
	if err := m.PutShard(t.Context(), Shard{Number: 1}, 0); err != nil {
		t.Fatal(err)
	}
}

func subscription(name, spec string) resource.Item {
	return resource.Item{Kind: "subscription", Name: name, Spec: json.RawMessage(spec)}
}

func applyResources(t *testing.T, m *Meta, all ...resource.Item) ([]resource.Effect, uint64) {
	t.Helper()
	effects, change, err := m.ApplyResources(t.Context(), resource.ChangeSet{Items: all, Actor: "ann", Salt: "k3x9"})
	if err != nil {
		t.Fatal(err)
	}
	return effects, change
}

// Resources and their versions survive a power failure. Applying unchanged resources writes nothing.
func TestResourcesSurviveRestart(t *testing.T) {
	disk := crashfs.New(1)
	m := open(t, options(disk))
	member(t, m)
	_, _, changed := m.Resources("")
	effects, change := applyResources(t, m, subscription("order-table", `{"topic":"orders"}`), subscription("mails", `{"topic":"orders"}`))
	if change != 1 || effects[0].Action != resource.Created || effects[0].New.ID != "order_table_1_k3x9" {
		t.Fatalf("%d %+v", change, effects)
	}
	<-changed
	if err := m.Pause(t.Context(), "subscription", "mails", true); err != nil {
		t.Fatal(err)
	}
	entries := m.Status().Commit
	if effects, change := applyResources(t, m, subscription("mails", `{"topic":"orders"}`)); change != 1 || effects[0].Action != resource.Unchanged || m.Status().Commit != entries {
		t.Fatalf("%d %+v, %d entries, then %d", change, effects, entries, m.Status().Commit)
	}
	if effects, change := applyResources(t, m, subscription("mails", `{"topic":"all"}`)); change != 2 || effects[0].Action != resource.Changed {
		t.Fatalf("%d %+v", change, effects)
	}
	cut := disk.CrashKeepSynced()
	_ = m.Close()
	m = open(t, options(cut))
	defer m.Close()
	all, change, _ := m.Resources("subscription")
	if len(all) != 2 || change != 2 || all[0].Name != "mails" || !all[0].Paused || len(all[0].Versions) != 2 || string(all[0].Version().Spec) != `{"topic":"all"}` ||
		all[0].ID != "mails_1_k3x9" || all[1].Paused {
		t.Fatalf("%d %+v", change, all)
	}
}

func TestApplyResourcesIsAtomic(t *testing.T) {
	m := open(t, options(crashfs.New(1)))
	defer m.Close()
	member(t, m)
	applyResources(t, m, subscription("a", `{}`), subscription("b", `{}`))
	two, none := uint64(2), uint64(0)
	renamed := func(name, was string) resource.Item { d := subscription(name, `{}`); d.PreviousName = was; return d }
	for _, c := range []struct {
		a    resource.ChangeSet
		code errs.Code
	}{
		{resource.ChangeSet{Items: []resource.Item{subscription("new", `{}`), renamed("c", "nope")}}, errs.NotFound},
		{resource.ChangeSet{Items: []resource.Item{subscription("new", `{}`), renamed("a", "b")}}, errs.Exists},
		{resource.ChangeSet{Items: []resource.Item{subscription("new", `{}`)}, Expect: &two}, errs.Conflict},
		{resource.ChangeSet{Items: []resource.Item{subscription("new", `{}`)}, Expect: &none}, errs.Conflict},
		{resource.ChangeSet{Items: []resource.Item{subscription("new", `{}`), {Kind: "topic", Name: "t", Spec: json.RawMessage(`{"shards":[9]}`)}}}, errs.NotFound},
		{resource.ChangeSet{Items: []resource.Item{subscription("new", `"`+strings.Repeat("x", resource.MaxApplyBytes)+`"`)}}, errs.TooLarge},
	} {
		_, _, err := m.ApplyResources(t.Context(), c.a)
		wantCode(t, err, c.code)
		if all, change, _ := m.Resources(""); len(all) != 2 || change != 1 {
			t.Fatalf("after %v: %d, %+v", err, change, all)
		}
	}
	effects, _ := applyResources(t, m, renamed("c", "a"))
	if effects[0].Action != resource.Renamed || effects[0].New.ID != "a_1_k3x9" {
		t.Fatalf("%+v", effects)
	}
	if _, exists := m.Resource("subscription", "a"); exists {
		t.Fatal("the old name is still there")
	}
	if effects, change := applyResources(t, m, renamed("c", "a")); effects[0].Action != resource.Unchanged || change != 2 {
		t.Fatalf("%d %+v", change, effects)
	}
}

// A deleted and recreated resource has a new identity.
func TestDeleteResource(t *testing.T) {
	m := open(t, options(crashfs.New(1)))
	defer m.Close()
	member(t, m)
	applyResources(t, m, subscription("a", `{}`))
	five := uint64(5)
	wantCode(t, m.DeleteResource(t.Context(), "subscription", "b", nil), errs.NotFound)
	wantCode(t, m.DeleteResource(t.Context(), "subscription", "a", &five), errs.Conflict)
	if err := m.DeleteResource(t.Context(), "subscription", "a", nil); err != nil {
		t.Fatal(err)
	}
	if effects, _ := applyResources(t, m, subscription("a", `{}`)); effects[0].New.ID != "a_3_k3x9" {
		t.Fatalf("%+v", effects)
	}
}

func TestTopicResources(t *testing.T) {
	m := open(t, options(crashfs.New(1)))
	defer m.Close()
	member(t, m)
	topic := func(spec string) resource.Item {
		return resource.Item{Kind: "topic", Name: "orders", Spec: json.RawMessage(spec)}
	}
	applyResources(t, m, topic(`{}`))
	applyResources(t, m, topic(`{"writers":"handler"}`))
	if found, ok := m.Topic("orders"); !ok || !found.Reserved || found.Shard != 1 {
		t.Fatalf("%+v", found)
	}
	_, _, err := m.ApplyResources(t.Context(), resource.ChangeSet{Items: []resource.Item{topic(`{"partitions":2}`)}})
	wantCode(t, err, errs.Conflict)
	if err := m.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	if all, _, _ := m.Resources(""); len(all) != 0 {
		t.Fatalf("%+v", all)
	}
}

// The oldest versions are dropped first, and current versions never are.
func TestOldVersionsAreDropped(t *testing.T) {
	s := newState()
	spec := func(i int) json.RawMessage { return json.RawMessage(fmt.Sprintf(`"%0*d"`, 60<<10, i)) }
	for i := range 30 {
		var all []resource.Item
		for n := range 4 {
			all = append(all, resource.Item{Kind: "subscription", Name: fmt.Sprint(n), Spec: spec(i)})
		}
		if _, err := s.applyResources(&resource.ChangeSet{Items: all}); err != nil {
			t.Fatal(err)
		}
	}
	total := 0
	for _, r := range s.Resources.All() {
		if n := len(r.Versions); n > maxVersions || n < 15 || string(r.Version().Spec) != string(spec(29)) {
			t.Errorf("%s has %d versions", r.Name, n)
		}
		for _, v := range r.Versions {
			total += len(v.Spec)
		}
	}
	if total > maxResourceBytes {
		t.Errorf("%d bytes are kept", total)
	}
	var all []resource.Item
	for n := range 80 {
		all = append(all, resource.Item{Kind: "subscription", Name: fmt.Sprint("x", n), Spec: spec(1)})
	}
	_, err := s.applyResources(&resource.ChangeSet{Items: all})
	wantCode(t, err, errs.TooLarge)
	if s.Resources.Len() != 4 {
		t.Errorf("%d resources", s.Resources.Len())
	}
}

// Until a resource is applied, releases without resources can still read the stored state.
func TestStateWithoutResourcesIsBackwardCompatible(t *testing.T) {
	b, err := json.Marshal(newState())
	if err != nil || string(b) != `{"index":0,"topics":{}}` {
		t.Errorf("%s %v", b, err)
	}
}

func TestResourceIDsWithACommonPrefix(t *testing.T) {
	s, prefix := newState(), strings.Repeat("a", 32)
	for i, want := range []string{"_0_salt", "_0_2_salt", "_0_3_salt"} {
		name := fmt.Sprint(prefix, i)
		id := s.newResourceID(name, "salt")
		if id != prefix+want {
			t.Errorf("the ID of %s is %s, want %s", name, id, prefix+want)
		}
		s.setResource(resource.Resource{Kind: "subscription", Name: name, ID: id})
	}
}
