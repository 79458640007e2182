package meta

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/resource"
)

// A topic counts as viewed after its view has changed topics or been deleted, and after a restore that adds the view.
func TestViewedTopics(t *testing.T) {
	at := time.Unix(1000, 0)
	view := func(topic string) command {
		item := resource.Item{Kind: resource.KindView, Name: "v", Spec: []byte(`{"topic":"` + topic + `"}`)}
		return command{ApplyResources: &resource.ChangeSet{Items: []resource.Item{item}, Time: at}}
	}
	first, _ := applyCommand(t, newState(), view("a"))
	changed, _ := applyCommand(t, first, view("b"))
	deleted, _ := applyCommand(t, changed, command{DeleteResource: &resourceDeletion{Ref: ref{resource.KindView, "v"}}})
	if first.ViewedTopics.Has("b") || deleted.Resources.Len() > 0 {
		t.Fatalf("the states are %s and %s", encoded(t, first), encoded(t, deleted))
	}
	for _, states := range []BackupStates{
		{Before: []byte(encoded(t, deleted))},
		{Before: []byte(encoded(t, first)), Next: []byte(encoded(t, changed)), Time: at},
	} {
		r, err := NewRestoredState(states)
		if err != nil {
			t.Fatal(err)
		}
		if !r.HasHadView("a") || !r.HasHadView("b") || r.HasHadView("c") {
			t.Errorf("the restored state is %s", encoded(t, r.state.Load()))
		}
	}
}
