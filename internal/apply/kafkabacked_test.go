package apply

import (
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

// countedLog is a Log with the given number of events per topic.
type countedLog struct {
	Log
	events map[string]uint64
}

func (l countedLog) Topics(yield func(string, uint64) bool) {
	for name, n := range l.events {
		if !yield(name, n) {
			return
		}
	}
}

func TestTopicWithEventsCannotBecomeBacked(t *testing.T) {
	const ordinary, backed = `{}`, `{"kafka":{"brokers":["k:9092"],"topic":"t"}}`
	s := topicChecker{log: countedLog{events: map[string]uint64{"used": 1, "empty": 0}}}
	for _, c := range []struct {
		name, was, now string
		rejected       bool
	}{
		{"used", "", backed, true}, {"used", ordinary, backed, true},
		{"used", backed, backed, false}, {"used", "", ordinary, false}, {"empty", "", backed, false},
	} {
		topic := func(spec string) *resource.Resource {
			if spec == "" {
				return nil
			}
			return &resource.Resource{Kind: resource.KindTopic, Name: c.name, Versions: []resource.Version{{Spec: []byte(spec)}}}
		}
		p := planOf(t, nil, resource.Effect{Old: topic(c.was), New: *topic(c.now)})
		if err := s.checkBackedTopicsEmpty(t.Context(), p); (err != nil) != c.rejected {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
