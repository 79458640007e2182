package committed

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/event"
)

// withConfigLock runs a change to the documents with an up-to-date catalog. It repeats the change if another node has
// modified the same document concurrently.
func (s *session) withConfigLock(ctx context.Context, change func(*catalog) error) error {
	select {
	case s.configuring <- struct{}{}:
		defer func() { <-s.configuring }()
	case <-ctx.Done():
		return errs.New(errs.Busy, "other configuration changes are in progress; retry")
	}
	for {
		c, err := s.loadCatalog(ctx)
		if err == nil {
			err = change(c)
		}
		if !isConcurrentChange(err) || ctx.Err() != nil {
			return err
		}
	}
}

// isConcurrentChange reports whether err is an unmet expectation about a document's revision or the resource version.
func isConcurrentChange(err error) bool {
	e := errs.As(err)
	return e != nil && e.Code == errs.Conflict && e.Details["actual_revision"]+e.Details["actual"] != ""
}

// postResponse is the response to a new version.
type postResponse struct {
	ID       string   `json:"id"`
	Version  int      `json:"version"`
	Warnings []string `json:"warnings,omitempty"`
}

// configure validates a document, puts it into effect and stores it. If it is invalid, nothing changes.
func (s *session) configure(ctx context.Context, kind document.Kind, id string, v *version) (*postResponse, error) {
	var notes []string
	err := v.parse(kind)
	if err == nil && event.CheckTopic(nameOf(id)) != nil {
		err = document.FieldError("id", "is too long; use at most 128 lowercase letters, digits and hyphens, or fewer other characters")
	}
	if err == nil {
		err = s.withConfigLock(ctx, func(c *catalog) (err error) {
			notes, err = s.replace(ctx, c, c.get(kind, id), v)
			return err
		})
	}
	if errs.CodeOf(err) == errs.Invalid {
		if isProjection(v.Document) {
			err = inProjectionTerms(v.Table, err)
		}
		return nil, withCode(err, http.StatusBadRequest, "invalid_"+string(kind)+"_config")
	}
	if err != nil {
		return nil, err
	}
	if kind == document.KindIngestable && !s.Settings.SafeMode {
		notes = append(notes, s.awaitSnapshot(ctx, id)...)
	}
	return &postResponse{ID: id, Version: v.Number, Warnings: append(v.Warnings, notes...)}, nil
}

// replace makes v the current version of a document.
func (s *session) replace(ctx context.Context, c *catalog, e entry, v *version) (notes []string, err error) {
	if v.Number, err = nextNumber(e, v.Document); err != nil {
		return nil, err
	}
	if err := s.validate(ctx, c, e, v); err != nil {
		return nil, err
	}
	if err := s.claimName(ctx, e); err != nil {
		return nil, err
	}
	if notes, err = s.activate(ctx, c, e.with(v)); err != nil {
		return nil, err
	}
	if err := s.store(ctx, e, v); err != nil {
		return nil, err
	}
	s.updateDependents(ctx, e)
	return notes, nil
}

// validate checks a new version against the other documents, and prepares it.
func (s *session) validate(ctx context.Context, c *catalog, e entry, v *version) error {
	if err := checkReferences(c, v.Document, s.Env); err != nil {
		return err
	}
	if err := checkChange(c, e, v.Document, s.Env); err != nil {
		return err
	}
	return s.prepare(ctx, c, e, v)
}

// prepare runs the checks that need more than the documents, and adds to v what it records of the present state.
func (s *session) prepare(ctx context.Context, c *catalog, e entry, v *version) (err error) {
	switch {
	case v.Type != nil:
		if err = checkDiscriminatorUsers(c, e.with(v)); err == nil {
			err = s.checkType(ctx, e, v)
		}
	case v.Ingestable != nil:
		if e.exists() {
			v.Imported, v.OwnSlot = e.current().Imported, e.current().OwnSlot
		} else if c.handovers[e.id].isFinishing() {
			return errs.New(errs.Conflict, "an import is handing over this ingestable; finish it, or exclude the ingestable")
		}
		if v.Columns, err = s.listColumns(ctx, v.Ingestable); err == nil {
			v.Inherited, err = s.findInherited(ctx, e, v.Ingestable)
		}
		v.ExactFormat = exactFormatTypes(c, v.Ingestable)
	case isProjection(v.Document):
		err = checkProjection(c, e.with(v), s.Env)
	case v.Table != nil:
		v.Converts = true
	}
	return err
}

// exactFormatTypes returns version.ExactFormat for an ingestable. A type keeps the format in which it was first
// captured, even under another ingestable, because its consumers have stored the keys.
func exactFormatTypes(c *catalog, in *document.Ingestable) (types []string) {
	for _, t := range in.Topics {
		if !c.get(document.KindType, t.Rows.Topic).formerFormat {
			types = append(types, t.Rows.Topic)
		}
	}
	return types
}

// claimName prepares the name of a new ingestable or syncable. It removes a resource that an interrupted request has
// left behind, and refuses to replace one that an operator has applied.
func (s *session) claimName(ctx context.Context, e entry) error {
	kind := resourceKinds[e.kind]
	if e.exists() || kind == "" {
		return nil
	}
	found, err := gestav1.NewResourcesClient(s.admin).GetResource(ctx, &gestav1.GetResourceRequest{Kind: kind, Name: nameOf(e.id)})
	switch {
	case errs.CodeOf(err) == errs.NotFound:
		return nil
	case err != nil:
		return err
	case found.GetResource().GetActor() != actor:
		return document.FieldError("id", "is the name of an existing Gesta %s; choose another ID", kind)
	}
	q := &gestav1.DeleteResourceRequest{Kind: kind, Name: nameOf(e.id)}
	if err := s.deleteResource(ctx, q); err == nil {
		return nil
	}
	q.Force = true // the former database may no longer exist
	return s.deleteResource(ctx, q)
}

// deleteResource deletes a resource if it exists. It retries long enough to outlast an election, because the reconciler
// takes minutes to make up for a failure.
func (s *session) deleteResource(ctx context.Context, q *gestav1.DeleteResourceRequest) error {
	err := retryTransient(ctx, func() error {
		_, err := gestav1.NewResourcesClient(s.admin).DeleteResource(ctx, q)
		return err
	})
	if errs.CodeOf(err) == errs.NotFound {
		return nil
	}
	return err
}

// retryTransient repeats an idempotent call for up to requestTimeout while its error is transient.
func retryTransient(ctx context.Context, call func() error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	_ = poll(ctx, func() (bool, error) {
		err = call()
		return !slices.Contains([]errs.Code{errs.Busy, errs.NoLeader, errs.Unavailable, errs.UnknownOutcome}, errs.CodeOf(err)), nil
	})
	return err
}

// forgetDelivered pauses and rewinds the subscription of a syncable whose table is about to be dropped. Its checkpoint
// stays in the database, and would otherwise keep a successor from inserting the same rows.
func (s *session) forgetDelivered(ctx context.Context, id string) error {
	subscriptions := gestav1.NewSubscriptionsClient(s.admin)
	return retryTransient(ctx, func() error {
		_, err := subscriptions.PauseSubscription(ctx, &gestav1.PauseSubscriptionRequest{Name: nameOf(id), Paused: true})
		if err == nil {
			_, err = subscriptions.RestartSubscription(ctx, &gestav1.RestartSubscriptionRequest{Name: nameOf(id), Emptied: true})
		}
		return err
	})
}

// activate checks a document against the systems that it names, creates its table and applies its resources.
func (s *session) activate(ctx context.Context, c *catalog, e entry) (notes []string, err error) {
	switch d := e.current(); {
	case d.Database != nil:
		conn, err := s.connect(ctx, d.Database, d.Database.Connection.Field)
		if err == nil {
			conn.close()
		}
		return nil, err
	case d.Table != nil:
		return nil, s.activateTable(ctx, c, e)
	}
	return s.apply(ctx, c, e, &gestav1.ApplyResourcesRequest{})
}

func (s *session) activateTable(ctx context.Context, c *catalog, e entry) error {
	table := e.current().Table
	conn, err := s.connectTable(ctx, c, table)
	if err != nil {
		return err
	}
	defer conn.close()
	created := false
	if table.Projection == nil || len(e.versions) == 1 { // only a rebuild may recreate the tables of a running projection
		created, err = conn.ensureTable(ctx, table)
	}
	if err == nil {
		_, err = s.apply(ctx, c, e, &gestav1.ApplyResourcesRequest{})
	}
	if created && errs.CodeOf(err) == errs.Invalid {
		_ = conn.dropTable(ctx, table) // best effort; the table is empty
	}
	return err
}

// updateDependents applies a changed type or database to the documents that refer to it, even if their own systems are
// unavailable. The reconciler makes up for a failure.
func (s *session) updateDependents(ctx context.Context, changed entry) {
	c, err := s.loadCatalog(ctx)
	if err == nil {
		for _, e := range dependents(c, changed) {
			_, failed := s.apply(ctx, c, e, &gestav1.ApplyResourcesRequest{Force: true})
			err = cmp.Or(err, failed)
		}
	}
	if err != nil {
		s.Logger.Warn("failed to update the resources that depend on a document; retrying later", "document", changed.key(), "error", err)
	}
}

// snapshotTimeout is how long the response to an ingestable waits for the initial snapshot. Clients assume that it is
// complete once the source streams, whereas Gesta streams during the snapshot.
const snapshotTimeout = 5 * time.Second

// awaitSnapshot waits for an ingestable's snapshot. It returns a warning if the source stops instead.
func (s *session) awaitSnapshot(ctx context.Context, id string) (warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	_ = poll(ctx, func() (bool, error) { // the document is stored whatever the status
		status, err := s.ingestableStatus(ctx, id)
		if err == nil && status.WorkerState == workerParked {
			warnings = []string{"the ingestable is parked: " + status.Message}
		}
		return err == nil && (status.Phase == phaseStreaming || warnings != nil), err
	})
	return warnings
}

// remove deletes an ingestable or a syncable, and optionally the syncable's table. It succeeds if there is none.
func (s *session) remove(ctx context.Context, kind document.Kind, id string, dropTable bool) error {
	return s.withConfigLock(ctx, func(c *catalog) (err error) {
		e := c.get(kind, id)
		if !e.exists() {
			return nil
		}
		var conn *connection
		table := e.current().Table
		if table != nil && dropTable {
			if err := checkSoleUser(c, e, s.Env, "pass keepData=true to delete only the syncable"); err != nil {
				return err
			}
			if conn, err = s.connectTable(ctx, c, table); err != nil {
				return errs.New(errs.Unavailable, "%s; nothing was deleted, so retry, or pass keepData=true", errs.As(err).Message)
			}
			defer conn.close()
		}
		if err := s.store(ctx, e, nil); err != nil {
			return err
		}
		if conn != nil && usesRowStatements(table) && !s.Settings.SafeMode {
			if err := s.forgetDelivered(ctx, id); err != nil {
				s.Logger.Warn("failed to reset the checkpoint of a deleted syncable; if you post it again, rebuild it", "document", e.key(), "error", err)
			}
		}
		if err := s.deleteResource(ctx, &gestav1.DeleteResourceRequest{Kind: resourceKinds[kind], Name: nameOf(id)}); err != nil {
			s.Logger.Warn("failed to delete the resource of a deleted document; retrying later", "document", e.key(), "error", err)
		}
		if conn == nil {
			return nil
		}
		if err := conn.dropTable(ctx, table); err != nil {
			return errs.New(errs.Internal, "the syncable was deleted, but its table %s must be dropped manually: %w", table.Name, err)
		}
		return nil
	})
}
