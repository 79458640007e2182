package apply

import (
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

// creation returns the effect that creates a resource.
func creation(d *resource.Declaration) resource.Effect {
	r := resource.Resource{Kind: d.Kind, Name: d.Name, Versions: []resource.Version{{Spec: d.Spec}}}
	return resource.Effect{Action: resource.Created, New: r}
}

// planOf returns a plan with one effect.
func planOf(t *testing.T, store Store, e resource.Effect) *plan {
	t.Helper()
	d, err := resource.FromSpec(e.New.Kind, e.New.Name, e.New.Version().Spec)
	if err != nil {
		t.Fatal(err)
	}
	set := &resource.ChangeSet{Items: make([]resource.Item, 1)}
	return New(Options{Store: store}).newPlan([]*resource.Declaration{d}, set, []resource.Effect{e}, applyOptions{})
}

func wantInterface[I any](t *testing.T, k checker, want bool) {
	t.Helper()
	if _, got := k.(I); got != want {
		t.Errorf("%T implements %s: %t, want %t according to its kind's description", k, reflect.TypeFor[I](), got, want)
	}
}

func TestEveryKindHasAChecker(t *testing.T) {
	all := New(Options{}).checkers
	got, want := slices.Sorted(maps.Keys(all)), slices.Sorted(slices.Values(resource.Kinds()))
	if !slices.Equal(got, want) {
		t.Fatalf("there are checkers for %q, want %q", got, want)
	}
	for name, k := range all {
		kind := resource.KindOf(name)
		wantInterface[readerChecker](t, k, kind.ReadsTopics())
		wantInterface[consumerChecker](t, k, kind.ConsumesEvents)
		wantInterface[connectorChecker](t, k, kind.MayBeExternal() && name != resource.KindBackup)
		wantInterface[delegatedChecker](t, k, kind.ManagedByTopic)
	}
}
