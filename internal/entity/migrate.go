package entity

import (
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
)

// Migrations bring events into versions that handlers read, as the schemas have it that are declared at one time. They are
// safe for concurrent use. Values must be comparable, and equal only if they migrate events in the same way.
type Migrations interface {
	// For gives a recorded event, of which v is the view, in the first version on its way of whose type and version reads is
	// true, and v is the view of that. One that reads is true of, or that has no way there, is returned as it is.
	For(recorded []byte, v *eventwire.View, reads func(typ []byte, version uint32) bool) ([]byte, error)
	// Leads reports whether For finds a version for events of a type and version that are none themselves.
	Leads(topic, typ []byte, version uint32, reads func(typ []byte, version uint32) bool) bool
}

// migrate brings what was loaded into versions that the handler reads. A handler that declares no events gets them as
// they are stored.
func (d *Dispatcher) migrate(l *Loading) error {
	conf := l.seat.conf
	if conf.migrations == nil || conf.Events == nil {
		return nil
	}
	by := conf.migrations()
	l.migrations = by
	for i, recorded := range l.Got.Events {
		var v eventwire.View
		if eventwire.ViewRecorded(recorded, &v) != nil {
			continue // whoever folds it finds that
		}
		made, err := by.For(recorded, &v, conf.takes)
		if err != nil {
			return errs.New(errs.Unavailable, "%w; the command was not executed; fix the migration in the schema", err).
				With("reason", "unreadable").With("kind", conf.Name)
		}
		l.Got.Events[i] = made
	}
	return nil
}
