package committed

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/compat/committed/jq"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// migrationError records that a type's programs failed on an entity. It quotes no data, so a scrub need not erase it.
type migrationError struct {
	Index       uint64    `json:"index"`
	FromVersion int       `json:"fromVersion"`
	ToVersion   int       `json:"toVersion"`
	Timestamp   time.Time `json:"timestamp"`
	Message     string    `json:"message"`
	// First is the offset of the entity. Index is that of its dead letter, which may end the commit.
	First uint64 `json:"first,omitempty"`

	full string // the message with the program's own error
}

func (m *migrationError) Error() string { return m.full }

func migrationErrors(typ entry) records[migrationError] {
	return records[migrationError]("migration-errors/" + typ.id)
}

// migrate converts an upsert to the current version of its type. The failure of a program is a *migrationError.
func (s *session) migrate(ctx context.Context, typ entry, e *eventwire.Event) (err error) {
	for _, v := range typ.versions[min(max(int(e.SchemaVersion), 1), len(typ.versions)):] {
		if e.SchemaVersion = uint32(v.Number); v.Type.Transform == "" {
			continue
		}
		if len(e.Data) == 0 {
			e.Data = []byte("null")
		}
		e.Data, err = s.programs.Run(ctx, v.Type.Transform, e.Data)
		if f, is := errors.AsType[*jq.Failure](err); is {
			program := fmt.Sprintf("the transform to version %d of type %.80s ", v.Number, typ.id)
			return &migrationError{FromVersion: v.Number - 1, ToVersion: v.Number, Timestamp: time.Now().UTC(), Message: program + f.Reason, full: program + f.Error()}
		} else if err != nil {
			return err
		}
	}
	return nil
}

// Migrations returns the function that migrates the entities of an always-current syncable, or nil for any other
// subscription.
func (s *Server) Migrations(appliedBy string, spec *resource.Subscription) func(context.Context, []subscription.Event) ([]subscription.Event, error) {
	if appliedBy != actor || spec.Schema == resource.SchemaStored {
		return nil
	}
	table := spec.To.TableMapping()
	wholeCommits := table == nil || table.CommittedProjection
	return func(ctx context.Context, events []subscription.Event) ([]subscription.Event, error) {
		own, err := s.newSession(authz.Server())
		if err == nil {
			events, err = own.migrateDelivery(ctx, slices.Clone(events), wholeCommits)
		}
		if failed, is := errors.AsType[*migrationError](err); is {
			return nil, &subscription.Failure{Fault: subscription.FaultPark, Code: "migration_failed", Message: failed.full}
		} else if err != nil {
			return nil, &subscription.Failure{Fault: subscription.FaultSink, Message: "cannot migrate entities: " + err.Error()}
		}
		return events, nil
	}
}

// migrateDelivery migrates events in place, and records a failure for the type. wholeCommits is set if a dead letter
// is a commit, not a single event.
func (s *session) migrateDelivery(ctx context.Context, events []subscription.Event, wholeCommits bool) ([]subscription.Event, error) {
	c, err := s.loadCatalog(ctx)
	if err != nil {
		return nil, err
	}
	types := map[string]entry{}
	for _, typ := range c.list(document.KindType) {
		types[nameOf(typ.id)] = typ
	}
	for i := range events {
		v := &events[i].View
		typ := types[string(v.Topic)]
		var e eventwire.Event
		if err := eventwire.AliasEvent(v.Event, &e); err != nil {
			return nil, err
		}
		if e.Type != resource.TypeUpsert || int(e.SchemaVersion) >= len(typ.versions) {
			continue
		}
		err := s.migrate(ctx, typ, &e)
		if failed, is := errors.AsType[*migrationError](err); is {
			failed.First, failed.Index = v.Offset, v.Offset
			for j := i + 1; wholeCommits && j < len(events) && events[j].Commit == events[i].Commit; j++ {
				failed.Index = events[j].View.Offset
			}
			if err := s.recordMigrationError(ctx, typ, failed); err != nil {
				return nil, err
			}
		}
		if err != nil {
			return nil, err
		}
		events[i].Recorded = eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &e), v.Offset, v.Revision, v.Topic, v.Key, v.Recorded)
		events[i].Recorded = eventwire.AppendCaller(events[i].Recorded, v.Caller())
		if err := eventwire.ViewRecorded(events[i].Recorded, v); err != nil {
			return nil, err
		}
	}
	return events, nil
}

func (s *session) recordMigrationError(ctx context.Context, typ entry, failed *migrationError) error {
	all, err := migrationErrors(typ).load(ctx, s)
	if err != nil || all[failed.Index].Message == failed.Message {
		return err
	}
	return migrationErrors(typ).put(ctx, s, failed.Index, *failed)
}

// findMigrationErrors returns the request's type and its records.
func (r *request) findMigrationErrors() (entry, map[uint64]migrationError, error) {
	typ, err := r.find(r.ctx, document.KindType, r.id(), "type_not_found")
	if err != nil {
		return typ, nil, err
	}
	all, err := migrationErrors(typ).load(r.ctx, r.session)
	return typ, all, err
}

func listMigrationErrors(r *request) (any, error) {
	since, limit, err := r.page()
	if err != nil {
		return nil, err
	}
	_, all, err := r.findMigrationErrors()
	page := []migrationError{}
	for _, index := range slices.Sorted(maps.Keys(all)) {
		if m := all[index]; index > since && uint64(len(page)) < limit {
			m.First = 0
			page = append(page, m)
		}
	}
	return page, err
}

// retryMigration runs the programs on the entities of a record again, and removes the record if they succeed.
func retryMigration(r *request) (any, error) {
	index, err := r.index()
	if err != nil {
		return nil, err
	}
	typ, all, err := r.findMigrationErrors()
	record, found := all[index]
	switch {
	case err != nil:
		return nil, err
	case !found:
		return nil, newProblem(http.StatusNotFound, "not_dead_lettered", "type %.80q has no migration error at index %d", typ.id, index)
	}
	from, err := r.endOf(r.ctx, nameOf(typ.id))
	if err != nil {
		return nil, err
	}
	from.Offset = min(from.Offset, record.First-1)
	var failure error
	err = r.scan(r.ctx, entitiesAfter(nameOf(typ.id), from), func(e *eventwire.Recorded, _ position.Position) bool {
		if e.Offset <= index && e.Type == resource.TypeUpsert {
			failure = r.migrate(r.ctx, typ, &e.Event)
		}
		return e.Offset < index && failure == nil
	})
	if failed, is := errors.AsType[*migrationError](failure); is {
		return nil, newProblem(http.StatusBadGateway, "migration_retry_failed", "%s", failed.full)
	}
	if err = errors.Join(err, failure); err != nil {
		return nil, err
	}
	return nil, migrationErrors(typ).change(r.ctx, r.session, recordChange[migrationError]{Number: index})
}
