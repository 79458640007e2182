package gateway

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// A sample consists of windows of consecutive events: the newest, the oldest, and some at random times. Sampling events
// rather than keys favors the long histories, which have snapshots.
const (
	randomSampleWindows = 14
	sampleWindowEvents  = 16
)

// eventSample collects a sample of a topic's events.
type eventSample struct {
	events []entity.EntityRevision
	// oldest and newest are recorded times in Unix nanoseconds.
	oldest, newest int64
}

// sampleEvents implements entity.Config.SampleEvents.
func (l *entityLog) sampleEvents(ctx context.Context, kind string) ([]entity.EntityRevision, error) {
	s := &eventSample{}
	err := l.readWindow(ctx, kind, event.Point{Kind: event.End}, s)
	if err != nil || len(s.events) < sampleWindowEvents {
		return s.events, err
	}
	err = l.readWindow(ctx, kind, event.Point{Kind: event.Start}, s)
	for i := 0; i < randomSampleWindows && err == nil; i++ {
		at := time.Unix(0, s.oldest+rand.Int64N(s.newest-s.oldest+1)).UTC()
		err = l.readWindow(ctx, kind, event.Point{Kind: event.AtTime, Time: at}, s)
	}
	return s.events, err
}

// readWindow adds the events of a topic from a starting point to a sample. From the end, it reads backward.
func (l *entityLog) readWindow(ctx context.Context, topic string, from event.Point, s *eventSample) error {
	spec := event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(topic), From: from, Backwards: from.Kind == event.End,
		Limit: sampleWindowEvents, Order: event.ByRecorded, // or the fastest shard would fill the window
	}
	for e, err := range logscan.Events(ctx, l.Read, spec) {
		if err != nil {
			return err
		}
		s.add(&e.View)
	}
	return nil
}

// add adds an event to the sample.
func (s *eventSample) add(v *eventwire.View) {
	if len(s.events) == 0 || v.Recorded < s.oldest {
		s.oldest = v.Recorded
	}
	s.newest = max(s.newest, v.Recorded)
	s.events = append(s.events, entity.EntityRevision{Key: string(v.Key), Revision: v.Revision})
}

// StaleStates returns the stale states that this node's audits have found. Entities must be enabled.
func (er *entityRouter) StaleStates() []entity.StaleState { return er.dispatcher.StaleStates() }
