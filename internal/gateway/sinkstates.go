package gateway

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/statediff"
	"github.com/gesta-db/gesta/internal/event"
)

// SinkStates provides views and subscriptions with the states of entities, as JSON.
type SinkStates struct {
	Gateway *Gateway
	Caller  Caller
	// Load reads an entity's snapshot and events.
	Load func(context.Context, event.LoadSpec) (event.LoadResult, error)
	// Background makes the computation of states yield to commands.
	Background bool
	// ForExpressions is StateQuery.ForExpressions.
	ForExpressions bool
	// Refold is entity.Config.Refold.
	Refold bool
	// RequiresHandler makes After fail while no handler is attached, instead of using a snapshot.
	RequiresHandler bool
}

// After returns an entity's state at a revision, in the given version. It uses snapshot, the one stored at that
// revision, if it has the version, and otherwise a handler that declares it. Such a handler may return another version,
// so a pinned caller must check the result. A nil version selects the highest attached one, or accepts any if no handler
// is attached.
func (st SinkStates) After(
	ctx context.Context, kind, key string, revision uint64, snapshot *event.State, version *uint32,
) (*event.State, error) {
	version, hasHandler := st.resolveVersion(kind, version)
	if st.RequiresHandler && !hasHandler {
		return nil, errs.New(errs.Unavailable, "no handler is attached for entity kind %s", kind).With("reason", "no_handler")
	}
	if !st.Refold || !hasHandler {
		if s := st.fromSnapshot(kind, snapshot, version); s != nil {
			return s, nil
		}
	}
	return st.compute(ctx, StateQuery{Kind: kind, Key: key, Revision: revision, StateVersion: version, JSON: true})
}

// resolveVersion replaces a nil version with the highest attached one, if any, and reports whether a handler writes the
// result.
func (st SinkStates) resolveVersion(kind string, version *uint32) (_ *uint32, hasHandler bool) {
	attached := st.Gateway.Deployment(kind).StateVersions
	if version == nil && len(attached) > 0 {
		version = new(slices.Max(attached))
	}
	return version, version != nil && slices.Contains(attached, *version)
}

// fromSnapshot returns a snapshot as JSON, or nil if it is nil, has another version or cannot be converted.
func (st SinkStates) fromSnapshot(kind string, snapshot *event.State, version *uint32) *event.State {
	if snapshot == nil || (version != nil && snapshot.Version != *version) {
		return nil
	}
	if s, ok := st.Gateway.StateAsJSON(kind, snapshot, st.ForExpressions); ok {
		return s
	}
	return nil
}

// Fold computes an entity's state at a revision from all its events. stale reports whether the same fold contradicts
// the newest snapshot of that version, on which commands build.
func (st SinkStates) Fold(
	ctx context.Context, kind, key string, revision uint64, version uint32,
) (state *event.State, stale bool, err error) {
	q := StateQuery{Kind: kind, Key: key, Revision: revision, StateVersion: &version, JSON: true, FromEvents: true}
	state, err = st.compute(ctx, q)
	if err != nil || state == nil {
		return nil, false, err
	}
	stale, err = st.contradictsSnapshot(ctx, q, state)
	return state, stale, err
}

// IsDueToConversion implements entity.Dispatcher.IsDueToConversion, for a contradiction that Fold has reported.
func (st SinkStates) IsDueToConversion(ctx context.Context, kind string, at entity.EntityRevision, version uint32) (bool, error) {
	return st.Gateway.entityService.dispatcher.IsDueToConversion(ctx, kind, at, version)
}

// contradictsSnapshot compares the newest snapshot with the fold of the events up to it. folded is the result of q.
func (st SinkStates) contradictsSnapshot(ctx context.Context, q StateQuery, folded *event.State) (bool, error) {
	loaded, err := st.Load(ctx, event.LoadSpec{
		Topic: []byte(q.Kind), Key: []byte(q.Key), MaxRevision: q.Revision, MaxBytes: 1,
		Accept: event.SnapshotSelector{Type: folded.Type, Versions: []uint32{folded.Version}},
	})
	if errs.CodeOf(err) == errs.Trimmed {
		return false, nil
	}
	if err != nil || loaded.Snapshot == nil {
		return false, err
	}
	// The snapshot at the start of an imported stream is loaded regardless of Accept.
	if loaded.Snapshot.Type != folded.Type || loaded.Snapshot.Version != folded.Version {
		return false, nil
	}
	stored, isJSON := st.Gateway.StateAsJSON(q.Kind, loaded.Snapshot, st.ForExpressions)
	if !isJSON { // the entity's owner may have the descriptors, and returns the snapshot for an unverified read
		stored, err = st.compute(ctx, StateQuery{
			Kind: q.Kind, Key: q.Key, Revision: loaded.Base, StateVersion: q.StateVersion, JSON: true, Unverified: true,
		})
		if err != nil || stored == nil {
			return false, err
		}
	}
	if loaded.Base != q.Revision {
		q.Revision = loaded.Base
		folded, err = st.compute(ctx, q)
		if err != nil || folded == nil {
			return false, err
		}
	}
	return statediff.Compare(stored.Payload, folded.Payload, statediff.Exact, nil).Verdict != statediff.Equal, nil
}

func (st SinkStates) compute(ctx context.Context, q StateQuery) (*event.State, error) {
	q.Exact = q.StateVersion != nil
	q.Background = st.Background
	q.ForExpressions = st.ForExpressions
	o, err := st.Gateway.state(ctx, st.Caller, &q)
	if o.State != nil && q.checkVersion(o.State) != nil {
		return o.State, nil // see After
	}
	return o.State, err
}
