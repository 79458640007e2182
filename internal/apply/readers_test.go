package apply

import (
	"context"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// topicStore has one topic, which no resource reads.
type topicStore struct {
	Store
	topic resource.Resource
}

func (s topicStore) Resource(string, string) (resource.Resource, bool) { return s.topic, true }

func (topicStore) Resources(string) ([]resource.Resource, uint64, <-chan struct{}) {
	return nil, 0, nil
}

// emptyLog has no event that reveals an entity.
type emptyLog struct{ Log }

func (emptyLog) Read(context.Context, event.ReadSpec) (event.Reader, error) {
	return nil, errs.New(errs.NotFound, "no such topic")
}

func TestLimitsThatReplaceAnEntityDefinitionWarn(t *testing.T) {
	topic := func(spec string) resource.Resource {
		versions := []resource.Version{{Spec: []byte(spec)}}
		return resource.Resource{Kind: resource.KindTopic, Name: "account", Versions: versions}
	}
	for spec, want := range map[string]bool{
		`{"keep":{"state":"account/1"}}`: true,
		`{"writers":"handler"}`:          true,
		`{"keep":{"events":20}}`:         false,
	} {
		old := topic(spec)
		s := New(Options{Store: topicStore{topic: old}, Log: emptyLog{}})
		effect := resource.Effect{Action: resource.Changed, Old: &old, New: topic(`{"keep":{"events":10}}`)}
		readers := s.readersAfter([]resource.Effect{effect}).of(t.Context(), "account")
		notes := strings.Join(new(topicChecker).lossNotes(readers, &resource.RetentionPolicy{Events: 10}), "\n")
		if strings.HasPrefix(notes, resource.EntityExpiryWarning) != want {
			t.Errorf("%s: want a warning: %t, got %q", spec, want, notes)
		}
	}
}

// outboxStore has one outbox source, whose rows select the topic.
type outboxStore struct{ Store }

func (outboxStore) Resource(string, string) (resource.Resource, bool) {
	return resource.Resource{}, false
}

func (outboxStore) Resources(kind string) ([]resource.Resource, uint64, <-chan struct{}) {
	if kind != resource.KindSource {
		return nil, 0, nil
	}
	spec := `{"topic":"{aggregatetype}s","postgres":{"url":"postgres://h/d","outbox":"outbox"}}`
	return []resource.Resource{{Kind: kind, Name: "shop", Versions: []resource.Version{{Spec: []byte(spec)}}}}, 0, nil
}

func TestUsersIncludeOutboxWithTemplate(t *testing.T) {
	s := New(Options{Store: outboxStore{}, Log: emptyLog{}})
	for topic, want := range map[string]string{"orders": "source shop", "account": ""} {
		if got := strings.Join(s.UsersOf(topic), ", "); got != want {
			t.Errorf("%s: got %q, want %q", topic, got, want)
		}
	}
}
