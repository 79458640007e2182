package apply

import (
	"context"
	"errors"
	"io"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// findEvent returns the first event of a read that matches, or nil.
func findEvent(
	ctx context.Context, log LogReader, spec event.ReadSpec, match func(*eventwire.View) bool,
) (*eventwire.View, error) {
	r, err := log.Read(ctx, spec)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	for {
		batch, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		for _, recorded := range batch.Events {
			var v eventwire.View
			if eventwire.ViewRecorded(slices.Clone(recorded), &v) == nil && match(&v) {
				return &v, nil
			}
		}
	}
}

// newestTypes adds the types of a topic's recent events to seen. A pattern or a missing topic adds none.
func newestTypes(ctx context.Context, log LogReader, topic string, seen map[string]bool) {
	r, err := log.Read(ctx, event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(topic), From: event.Point{Kind: event.End}, Backwards: true, Limit: trialEvents,
	})
	if err != nil {
		return
	}
	defer r.Close()
	for batch, err := r.Next(ctx); err == nil; batch, err = r.Next(ctx) {
		for _, recorded := range batch.Events {
			var v eventwire.View
			if eventwire.ViewRecorded(recorded, &v) == nil {
				seen[string(v.Type)] = true
			}
		}
	}
}
