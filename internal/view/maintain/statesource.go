package maintain

import (
	"errors"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// stateSource describes how a table obtains the states of one batch.
type stateSource struct {
	version    *uint32 // nil accepts any stored snapshot from minVersion on
	minVersion uint32
	profiles   uint64 // see entity.Deployment
	pinned     bool
	hasHandler bool // a handler writes the version
	fromEvents bool
	// started is set for a build's own view.
	started bool
}

// stateSourceOf returns how a table obtains its next states. The caller holds the read lock.
func stateSourceOf(t *tables.Table, states States) stateSource {
	d := t.Def.Deployment(states)
	attached := d.StateVersions
	source := stateSource{version: tables.PreferredVersion(t, attached), profiles: d.Profiles, pinned: t.Def.Spec.StateVersion != nil}
	source.started = resource.IsStartedView(t.Def.Name)
	if source.pinned || t.Def.Successor {
		version := t.Version()
		source.version = &version
	}
	// While the handlers of version 2 restart, any snapshot would do. A build would take those of version 1 that idle
	// entities still have, and replace a table with current rows.
	if source.version == nil && !t.IsBuilt() {
		source.minVersion = t.Def.StateVersion
	}
	source.hasHandler = source.version != nil && slices.Contains(attached, *source.version)
	source.fromEvents = t.AvoidsSnapshots()
	return source
}

// record adds the version of a state from this source to origins. It fails if a pinned table cannot use the state.
func (s stateSource) record(version uint32, origins *rowmap.StateOrigins) error {
	if s.version != nil && version != *s.version {
		if s.pinned {
			return fmt.Errorf("a handler declares state version %d, but returns version %d; "+
				"declare the version that it returns", *s.version, version)
		}
		// A handler declares version 2, but returns 3. Recording 3 would make the table unfit for 2, and so would each
		// table that replaced it.
		origins.Misdeclared = s.profiles
		version = *s.version
	}
	origins.AddVersion(version)
	return nil
}

// withoutData returns the cause of a temporary failure to compute a state. It omits the message, which may quote keys and
// data.
func (s stateSource) withoutData(err error) error {
	e := errs.As(err)
	reason := e.Details["reason"]
	lacksHandler := errors.Is(err, errNoHandler) || reason == "no_handler" || reason == entity.ReasonNoFittingBuild
	switch {
	case lacksHandler && s.pinned:
		return tables.MissingVersionError{Version: *s.version, Started: s.started}
	case lacksHandler:
		return errNoHandler
	case reason == "":
		reason = string(e.Code)
	}
	return errs.New(errs.Unavailable, "cannot get a state from the handler (%s); see gesta status and the handler's log", reason)
}
