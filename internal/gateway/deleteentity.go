package gateway

import (
	"context"
	"strconv"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Deletion is a request to delete an entity.
type Deletion struct {
	Kind, Key string
	// ID is the optional idempotency key. A retry with the same ID returns the first outcome.
	ID string
	// Expected is the revision that the entity must have. It applies only if HasExpected is set.
	Expected    uint64
	HasExpected bool
	// Metadata is stored with the tombstone.
	Metadata []event.Pair

	caller event.Caller
}

// maxDeleteAttempts is how many times a deletion is attempted when it conflicts with concurrent writes.
const maxDeleteAttempts = 16

// DeleteEntity appends a tombstone. It returns a Gone error if the entity is already deleted, and NotFound if it has no
// events.
func (es *entityService) DeleteEntity(ctx context.Context, caller Caller, d *Deletion) (o event.Outcome, err error) {
	if es.dispatcher == nil {
		return o, errNoEntities()
	}
	if err := es.auth.Authorize(caller, authz.Execute, []byte(d.Kind)); err != nil {
		return o, err
	}
	if err := es.checkNames(d.Kind, d.Key); err != nil {
		return o, err
	}
	if err := event.CheckCommand(d.Key, event.Tombstone, d.ID, &event.Payload{}, es.limits); err != nil {
		return o, err
	}
	if err := event.CheckMetadata(d.Metadata, es.limits); err != nil {
		return o, err
	}
	if o, ok, err := es.findPriorDeletion(ctx, d); ok || err != nil {
		return o, err
	}
	d.caller = es.appender.eventCaller(&caller, event.Caller{})
	o, err = es.deleteWithRetry(ctx, d)
	if code := errs.CodeOf(err); code == errs.Gone || code == errs.Conflict {
		// An earlier attempt with the same ID may have been committed since the first check. If so, return its outcome.
		if o, ok, err := es.findPriorDeletion(ctx, d); ok || err != nil {
			return o, err
		}
	}
	return o, err
}

// deleteWithRetry retries the deletion on conflicts, unless the caller set an expected revision.
func (es *entityService) deleteWithRetry(ctx context.Context, d *Deletion) (o event.Outcome, err error) {
	for range maxDeleteAttempts {
		if o, err = es.deleteOnce(ctx, d); errs.CodeOf(err) != errs.Conflict || d.HasExpected {
			return o, err
		}
	}
	return o, errs.New(errs.Busy, "cannot delete %s/%s because of concurrent writes; nothing was written, retry later", d.Kind, d.Key)
}

// findPriorDeletion returns the outcome of an earlier deletion with the same ID, if there is one.
func (es *entityService) findPriorDeletion(ctx context.Context, d *Deletion) (o event.Outcome, ok bool, err error) {
	if d.ID == "" {
		return o, false, nil
	}
	lookup := event.Lookup{Topic: []byte(d.Kind), Key: []byte(d.Key), IDs: []string{d.ID}}
	if err := es.log.Lookup(ctx, es.log.ShardOf(lookup.Topic, lookup.Key), []*event.Lookup{&lookup}); err != nil || len(lookup.Results) == 0 {
		return o, false, err
	}
	if lookup.Results[0].Digest != event.RequestDigest(event.Tombstone, &event.Payload{}) {
		return o, false, errs.New(errs.Invalid, "ID %q was already used for a different request; use a new ID", d.ID).With("field", "id")
	}
	return lookup.Results[0].Outcome, true, nil
}

// deleteOnce appends a tombstone at the entity's current revision. It returns a Conflict error if that is not the
// expected revision, or if another write comes first.
func (es *entityService) deleteOnce(ctx context.Context, d *Deletion) (o event.Outcome, err error) {
	h, _, err := es.log.Head(ctx, []byte(d.Kind), []byte(d.Key))
	switch {
	case err != nil:
		return o, err
	case h.Revision == 0:
		return o, errs.New(errs.NotFound, "entity %s/%s has no events", d.Kind, d.Key)
	case d.HasExpected && d.Expected != h.Revision:
		return o, errs.New(errs.Conflict, "entity %s/%s is at revision %d, expected revision %d; reload it and retry", d.Kind, d.Key, h.Revision, d.Expected).
			With("topic", d.Kind).With("key", d.Key).With("actual_revision", strconv.FormatUint(h.Revision, 10))
	}
	l, err := es.log.Load(ctx, event.LoadSpec{Topic: []byte(d.Kind), Key: []byte(d.Key), MaxRevision: h.Revision, After: h.Revision - 1, MaxBytes: 1})
	if err != nil {
		return o, err
	}
	if l.Deleted {
		return o, errs.New(errs.Gone, "entity %s/%s was deleted at revision %d", d.Kind, d.Key, h.Revision).With("revision", strconv.FormatUint(h.Revision, 10))
	}
	commit, err := es.tombstone(d, h.Revision)
	if err != nil {
		return o, err
	}
	// Execute permission suffices; Append is not required
	o, _, err = es.appender.Append(ctx, Relay(), commit)
	return o, err
}

// releasesClaims reports whether a commit is a DeleteEntity in a topic with unique constraints. Such a topic must be
// reserved for its handler, which would otherwise rule out this way to release a value. No client can set Request.
func (a *appender) releasesClaims(commit *event.Commit) bool {
	s := &commit.Streams[0]
	return commit.Request != nil && s.Deletes() && a.constraintsOf != nil && a.constraintsOf(string(s.Topic)) != nil
}

// tombstone returns the commit that deletes an entity, provided that the entity is still at revision.
func (es *entityService) tombstone(d *Deletion, revision uint64) (*event.Commit, error) {
	id := d.ID
	if id == "" {
		id = es.router.ids.next()
	}
	var s event.Stamper
	events, size, err := s.Prepare(&event.Stamp{ID: id, Time: es.clock.Now(), Metadata: d.Metadata, CausationID: id}, nil, true, nil, es.limits)
	if err != nil {
		return nil, err
	}
	digest := event.RequestDigest(event.Tombstone, &event.Payload{})
	return &event.Commit{
		Streams:   []event.Append{{Topic: []byte(d.Kind), Key: []byte(d.Key), Expect: event.Expect{Kind: event.Exact, Revision: revision}, State: &event.State{Payload: event.Payload{Type: event.Tombstone}}, Events: events}},
		CommandID: []byte(d.ID), Request: &digest, Bytes: size, Caller: d.caller,
	}, nil
}
