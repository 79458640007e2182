package subscription

import (
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// latest brings events into their newest form. A worker keeps the reading with which it began, so that all it delivers is
// read by the state of the declarations that its subscription is of.
type latest struct {
	event.Reading
	types [][]byte // those that are wanted; empty: all
}

// wants reports whether an event has a type that is wanted.
func (l *latest) wants(v *eventwire.View) bool { return len(l.types) == 0 || l.Is(v, l.types) }

// form gives an event as a subscription's expressions see it.
func (l *latest) form(recorded []byte, v *eventwire.View) ([]byte, error) {
	v.JSON = l.Data
	return l.Latest(recorded, v)
}

// take copies the events that a lane wants of what a reader gave, in the form in which they go out. What cannot be brought
// into it fails when it is to go out.
func (s *Source) take(recorded [][]byte, keep func(*eventwire.View) bool) (events []Event, last uint64, err error) {
	events, last, err = takeEvents(recorded, keep)
	if err != nil || s.latest == nil {
		return events, last, err
	}
	for i := range events {
		e := &events[i]
		e.Recorded, e.unread = s.latest.form(e.Recorded, &e.View)
	}
	return events, last, nil
}

// readable fails for an event that could not be brought into the form in which it is to go out.
func readable(events []Event) error {
	for i := range events {
		if why := events[i].unread; why != nil {
			return (&Failure{Fault: FaultEvent, Reason: why.Error()}).causedBy(why) // it has no value of the event
		}
	}
	return nil
}
