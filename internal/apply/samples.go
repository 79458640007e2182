package apply

import (
	"context"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// findEvent returns the first event of a read that matches, or nil. match must not retain its argument.
func findEvent(
	ctx context.Context, log LogReader, spec event.ReadSpec, match func(*eventwire.View) bool,
) (*eventwire.View, error) {
	for e, err := range logscan.Events(ctx, log.Read, spec) {
		if err != nil {
			return nil, err
		}
		if match(&e.View) {
			return &e.Clone().View, nil
		}
	}
	return nil, nil
}

// newestTypes adds the types of a topic's recent events to seen. A pattern or a missing topic adds none.
func newestTypes(ctx context.Context, log LogReader, topic string, seen map[string]bool) {
	newest := event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(topic), From: event.Point{Kind: event.End}, Backwards: true, Limit: trialEvents,
	}
	for e, err := range logscan.Events(ctx, log.Read, newest) {
		if err != nil {
			return
		}
		seen[string(e.Type)] = true
	}
}
