package runner

import (
	"context"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Migrations returns the function that migrates a subscription's events in place of the schemas, or nil. actor is who
// applied the subscription. The function runs before each attempt to deliver, and must not modify its argument.
type Migrations func(actor string, spec *resource.Subscription) migrateFunc

type migrateFunc = func(context.Context, []subscription.Event) ([]subscription.Event, error)

// migrator converts events to their latest schema version. A worker keeps the schema view that it started with, so that
// it reads all events with schemas of the same resource version as its subscription.
type migrator struct {
	event.SchemaView
	types [][]byte // the selected event types; empty means all
}

// wants reports whether the event has one of the selected types.
func (l *migrator) wants(v *eventwire.View) bool { return len(l.types) == 0 || l.HasType(v, l.types) }

// migrate returns the event in the form that the subscription's expressions see.
func (l *migrator) migrate(recorded []byte, v *eventwire.View) ([]byte, error) {
	v.JSON = l.DataAsJSON
	return l.Latest(recorded, v)
}

// copyEvents copies the lane's events out of the reader's buffer and migrates them. A migration error is stored in the
// event and reported when it is delivered. before is the log's mark from before the events were read.
func (s *Pipeline) copyEvents(recorded [][]byte, before removalMark, keep func(*eventwire.View) bool) ([]subscription.Event, error) {
	events, err := copyEvents(recorded, keep)
	for i := range events {
		e := &events[i]
		if e.Removal = before.entry; s.migrator != nil {
			e.Stored = e.View.Event
			e.Recorded, e.MigrateErr = s.migrator.migrate(e.Recorded, &e.View)
		}
	}
	return events, err
}

// finishMigration returns the events to deliver, or a failure if any of them cannot be migrated.
func (s *Pipeline) finishMigration(ctx context.Context, events []subscription.Event) ([]subscription.Event, error) {
	if s.migrate != nil && len(events) > 0 {
		return s.migrate(ctx, events)
	}
	for i := range events {
		if reason := events[i].MigrateErr; reason != nil {
			// safe to store: it quotes no event data
			return nil, (&subscription.Failure{Fault: subscription.FaultEvent, Reason: reason.Error()}).CausedBy(reason)
		}
	}
	return events, nil
}
