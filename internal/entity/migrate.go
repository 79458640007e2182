package entity

import (
	"bytes"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Migrations upcasts events to versions that handlers can read, according to one version of the schemas.
// Implementations must be safe for concurrent use. Values must be comparable, and equal only if they migrate events in
// the same way.
type Migrations interface {
	// MigrateFor migrates a recorded event, whose view is v, to the first type and version that reads accepts, and
	// updates v. It returns the event unchanged if reads already accepts it or no migration leads to an accepted
	// version.
	MigrateFor(recorded []byte, v *eventwire.View, reads func(typ []byte, version uint32) bool) ([]byte, error)
	// CanMigrate reports whether a chain of migrations converts events of a type and version to one that reads accepts.
	CanMigrate(topic, typ []byte, version uint32, reads func(typ []byte, version uint32) bool) bool
}

// currentMigrations returns the migrations that apply to the handler's events, or nil. A handler that declares no events
// gets them as stored.
func (k *KindConfig) currentMigrations() Migrations {
	if k.migrations == nil || k.Events == nil {
		return nil
	}
	return k.migrations()
}

// migrate upcasts the loaded events to versions that the handler reads.
func (d *Dispatcher) migrate(l *LoadRequest) error {
	conf := l.binding.conf
	migrations := conf.currentMigrations()
	if migrations == nil {
		return nil
	}
	l.migrations = migrations
	for i, recorded := range l.Result.Events {
		var v eventwire.View
		if eventwire.ViewRecorded(recorded, &v) != nil {
			continue // the handler reports the malformed event
		}
		migrated, err := migrations.MigrateFor(recorded, &v, conf.accepts)
		if err != nil {
			return errs.New(errs.Unavailable, "%w; the command was not executed; fix the migration in the schema", err).
				With("reason", ReasonUnreadable).With("kind", conf.Name)
		}
		l.migrated = l.migrated || !bytes.Equal(migrated, recorded)
		l.Result.Events[i] = migrated
	}
	return nil
}

// dropIfMigrationsChanged ends a session that contains migrated events if the migrations have changed since. Otherwise it
// would keep the result of a wrong migration, and store that in later snapshots.
func (x *executor) dropIfMigrationsChanged(e *entity) {
	if e.migrations == nil || e.migrations == x.cfg.Migrations() {
		return
	}
	e.migrations = nil
	x.entities.dropSession(e)
	x.entities.cacheState(e, nil)
}
