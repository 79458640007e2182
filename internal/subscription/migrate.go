package subscription

import (
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// migrator converts events to their latest schema version. A worker keeps the schema view that it started with, so that
// it reads all events with schemas of the same resource version as its subscription.
type migrator struct {
	event.Reading
	types [][]byte // the selected event types; empty means all
}

// wants reports whether the event has one of the selected types.
func (l *migrator) wants(v *eventwire.View) bool { return len(l.types) == 0 || l.Is(v, l.types) }

// migrate returns the event in the form that the subscription's expressions see.
func (l *migrator) migrate(recorded []byte, v *eventwire.View) ([]byte, error) {
	v.JSON = l.Data
	return l.Latest(recorded, v)
}

// take copies the lane's events out of the reader's buffer and migrates them. A migration error is stored in the event
// and reported when it is delivered. before is the log's mark from before the events were read.
func (s *Source) take(recorded [][]byte, before removalMark, keep func(*eventwire.View) bool) (events []Event, last uint64, err error) {
	events, last, err = copyEvents(recorded, keep)
	for i := range events {
		events[i].removal = before.entry
	}
	if err != nil || s.migrator == nil {
		return events, last, err
	}
	for i := range events {
		e := &events[i]
		e.stored = e.View.Event
		e.Recorded, e.migrateErr = s.migrator.migrate(e.Recorded, &e.View)
	}
	return events, last, nil
}

// checkMigrated returns a failure if any of the events could not be migrated.
func checkMigrated(events []Event) error {
	for i := range events {
		if why := events[i].migrateErr; why != nil {
			// safe to store: it quotes no event data
			return (&Failure{Fault: FaultEvent, Reason: why.Error()}).causedBy(why)
		}
	}
	return nil
}
