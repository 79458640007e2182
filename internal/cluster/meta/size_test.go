package meta

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testkit"
)

// applyCommand applies a command as if it came from the log.
func applyCommand(t *testing.T, s *state, c command) (*state, error) {
	t.Helper()
	payload, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	next, rejection, err := s.apply(s.Index+1, payload)
	if err != nil {
		t.Fatal(err)
	}
	return next, rejection
}

// TestStateFitsInAMessage fills the meta group to its limit. The state must always fit in one message, and existing
// items must still be updatable and deletable.
func TestStateFitsInAMessage(t *testing.T) {
	testkit.Slow(t, "fills the metadata to its limit")
	s := newState()
	s.Feature = MaxFeatureLevel
	s.Shards = map[uint32]Shard{1: {Number: 1}}
	position := strings.Repeat("p", 30_000)
	for i := range 1000 {
		name := fmt.Sprintf("cursor-%04d", i)
		s.Cursors.Set(name, Cursor{Name: name, Position: position, Updated: time.Now()})
	}
	name := func(i int) string { return fmt.Sprintf("t%05d%s", i, strings.Repeat("t", 120)) }
	for i := 0; ; i += 500 {
		a := &resource.ChangeSet{Time: time.Now(), Actor: "ann"}
		for n := range 500 {
			a.Items = append(a.Items, resource.Item{Kind: "topic", Name: name(i + n), Spec: json.RawMessage(`{}`)})
		}
		next, rejection := applyCommand(t, s, command{ApplyResources: a})
		if rejection != nil {
			wantCode(t, rejection, errs.TooLarge)
			if next.Topics.Len() != s.Topics.Len() || next.ResourceVersion != s.ResourceVersion {
				t.Fatal("a rejected change was partly applied")
			}
			break
		}
		s = next
	}
	body, err := json.Marshal(s)
	if err != nil || len(body) > maxStateBytes || len(body) < limits.GroupBytes/2 {
		t.Fatalf("%d bytes: %v", len(body), err)
	}
	for i := 0; ; i++ {
		next, rejection := applyCommand(t, s, command{CreateTopic: &Topic{Name: fmt.Sprintf("%s-single-%d", strings.Repeat("t", 100), i)}})
		if s = next; rejection != nil {
			wantCode(t, rejection, errs.TooLarge)
			break
		}
	}
	longer := &setCursor{Cursor: Cursor{Name: "cursor-0001", Position: position + position}}
	next, rejection := applyCommand(t, s, command{SetCursor: longer})
	if wantCode(t, rejection, errs.TooLarge); next.Cursors.At("cursor-0001").Position != position {
		t.Error("the cursor moved")
	}
	moved := strings.Repeat("q", 30_000)
	next, rejection = applyCommand(t, s, command{SetCursor: &setCursor{Cursor: Cursor{Name: "cursor-0001", Position: moved}}})
	if rejection != nil || next.Cursors.At("cursor-0001").Position != moved {
		t.Error(rejection)
	}
	gone := "cursor-0002"
	next, _ = applyCommand(t, next, command{DeleteCursor: &gone})
	if next, rejection = applyCommand(t, next, command{CreateTopic: &Topic{Name: "one-more"}}); rejection != nil || next.Topics.At("one-more").Name == "" {
		t.Error(rejection)
	}
}

// TestResourceCountLimit checks the limits on the number of resources, each of which costs more than its text.
func TestResourceCountLimit(t *testing.T) {
	testkit.Slow(t, "fills the metadata to its limit")
	a := resource.ChangeSet{Items: make([]resource.Item, resource.MaxApplyResources+1)}
	wantCode(t, a.CheckSize(), errs.TooLarge)
	a.Items = a.Items[:2]
	a.Items[1].From = strings.Repeat("p", resource.MaxApplyBytes+1)
	wantCode(t, a.CheckSize(), errs.TooLarge)
	s := newState()
	for i := 0; i <= maxResources; i += resource.MaxApplyResources {
		a := resource.ChangeSet{}
		for n := range resource.MaxApplyResources {
			a.Items = append(a.Items, subscription(fmt.Sprint(i+n), `{}`))
		}
		if _, err := s.applyResources(&a); i < maxResources && err != nil {
			t.Fatal(err)
		} else if i == maxResources {
			wantCode(t, err, errs.TooLarge)
		}
	}
}
