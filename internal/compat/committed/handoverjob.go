package committed

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/errs/wiretext"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/resource"
)

const handoverInterval = time.Second

var errPositionLost = errors.New("the database no longer had the changes since the fixed position")

// runHandovers finishes the requested handovers while this node is the shard's leader.
func (s *Server) runHandovers(ctx context.Context) {
	own, _ := s.newSession(authz.Server()) // cannot fail after Open
	for retry.Sleep(ctx, handoverInterval) == nil {
		if !own.isLeader(ctx) {
			continue
		}
		c, err := own.loadCatalog(ctx)
		if err != nil {
			continue // every request reports it
		}
		for _, id := range slices.Sorted(maps.Keys(c.handovers)) {
			h := c.handovers[id]
			replaced := h.isOpen() && c.get(document.KindIngestable, id).exists()
			if h.Failure == "" && (h.isFinishing() || replaced) {
				own.leadHandover(ctx, &h)
			}
		}
	}
}

// leadHandover runs a handover until this node stops leading, and records a failure for the importer.
func (s *session) leadHandover(ctx context.Context, h *handover) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.tasks.Go(func() {
		defer cancel()
		_ = poll(ctx, func() (bool, error) { return !s.isLeader(ctx), nil })
	})
	err := errs.Guard(func() error { return s.completeHandover(ctx, h) })
	if err == nil || ctx.Err() != nil || isConcurrentChange(err) || !s.isLeader(ctx) {
		return
	}
	h.Failure = problemOf(err).Message
	if err := errors.Join(s.storeHandover(ctx, h, h.Phase), s.applyTypes(ctx, h)); err != nil {
		s.Logger.Warn("failed to suspend a handover", "ingestable", h.id, "cause", h.Failure, "error", err)
	}
}

// completeHandover performs the remaining steps of a handover. Each can be repeated.
func (s *session) completeHandover(ctx context.Context, h *handover) error {
	if err := s.storeHandover(ctx, h, h.Phase); err != nil { // fences a former leader
		return err
	}
	c, err := s.loadCatalog(ctx)
	if err != nil {
		return err
	}
	if h.Phase == HandoverFinishing && !c.get(document.KindIngestable, h.id).exists() {
		if err := s.writeMissing(ctx, c, h); err != nil {
			return err
		}
	}
	err = s.withConfigLock(ctx, func(c *catalog) error {
		e := c.get(document.KindIngestable, h.id)
		if e.exists() {
			return nil
		}
		// A source that has started from the end takes no snapshot when its topics change.
		if _, err := s.apply(ctx, c, e.with(&h.Version), &gestav1.ApplyResourcesRequest{Force: true}); err != nil {
			return err
		}
		return s.store(ctx, e, &h.Version)
	})
	if err != nil {
		return err
	}
	if err := s.applyTypes(ctx, h); err != nil {
		return err
	}
	if _, err := s.sources().ResumeSource(ctx, &gestav1.ResumeSourceRequest{Name: nameOf(h.id)}); err != nil {
		return err
	}
	return s.closeHandover(ctx, h)
}

// writeMissing brings the types up to the position of the paused source.
func (s *session) writeMissing(ctx context.Context, c *catalog, h *handover) error {
	if err := s.applyTypes(ctx, h); err != nil {
		return err
	}
	w, err := s.newStagedWriter(ctx, h)
	if err != nil {
		return err
	}
	defer w.span.Close(ctx)
	if h.Compared == "" {
		h.Compared, err = s.continueCapture(ctx, h, w)
	}
	inSnapshot := false
	if err == nil && h.Compared != "" {
		inSnapshot, err = s.compareTables(ctx, c, h, w)
	}
	if err != nil {
		return err
	}
	h.Changes = w.progress.Changes
	h.Version.Imported = map[string]uint64{}
	for _, t := range h.types() {
		end, err := s.endOf(ctx, t.topic)
		if err != nil {
			return err
		}
		if end.Offset > 0 && !inSnapshot { // the rest of a snapshot must not cause a sweep
			h.Version.Imported[t.id] = end.Offset
		}
	}
	return s.storeHandover(ctx, h, HandoverWritten)
}

// applyTypes updates the schemas of a handover's types; see catalog.receivesStaged.
func (s *session) applyTypes(ctx context.Context, h *handover) error {
	return s.withConfigLock(ctx, func(c *catalog) (err error) {
		for _, t := range h.types() {
			_, failed := s.apply(ctx, c, c.get(document.KindType, t.id), &gestav1.ApplyResourcesRequest{Force: true})
			err = cmp.Or(err, failed)
		}
		return err
	})
}

// startStaging replaces the handover's source with one that is paused at the end of the database's log.
func (s *session) startStaging(ctx context.Context, c *catalog, h *handover) error {
	if err := s.claimName(ctx, c.get(document.KindIngestable, h.id)); err != nil {
		return err
	}
	spec, err := s.source(ctx, c, &h.Version)
	if err != nil {
		return err
	}
	for i, t := range h.types() {
		spec.Committed[i].Topic = t.staging
	}
	spec.Topic = spec.Committed[0].Topic
	spec.From = resource.FromEnd
	if spec.Postgres != nil {
		spec.Postgres.OnGap = ""
	}
	q := &gestav1.ApplyResourcesRequest{Files: []*gestav1.ResourceFile{resourceFile(resource.KindSource, h.id, spec)}}
	if _, err := gestav1.NewResourcesClient(s.admin).ApplyResources(ctx, q); err != nil {
		return err
	}
	return s.stageChanges(ctx, h)
}

func (s *session) sources() gestav1.SourcesClient { return gestav1.NewSourcesClient(s.admin) }

// stageChanges runs the handover's source until it has all changes so far, and pauses it again. It returns
// errPositionLost after a gap.
func (s *session) stageChanges(ctx context.Context, h *handover) error {
	const maxAttempts = 12 // outlasts a reconnect
	name := nameOf(h.id)
	backoff := retry.Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}
	for attempt := 1; ; attempt++ {
		_, err := s.sources().ResumeSource(ctx, &gestav1.ResumeSourceRequest{Name: name})
		if errs.CodeOf(err) == errs.NotFound {
			return errPositionLost
		}
		if err == nil {
			_, err = s.sources().PauseSource(ctx, &gestav1.PauseSourceRequest{Name: name, Drain: true})
		}
		if err == nil || backoff.Wait(ctx) != nil {
			return err
		}
		status, _ := s.sourceStatus(ctx, h.id) // nil after an error
		switch stopped := status.GetState() == "stopped"; {
		case stopped && wiretext.NeedsResync(status.GetReason()):
			return errPositionLost
		case stopped || attempt == maxAttempts:
			return errs.New(errs.Unavailable, "cannot capture changes: %s", cmp.Or(status.GetReason(), err.Error()))
		}
	}
}

// closeHandover deletes the staging topics of an open handover, and its source unless that belongs to a document.
func (s *session) closeHandover(ctx context.Context, h *handover) error {
	if !h.isOpen() {
		return nil
	}
	c, err := s.loadCatalog(ctx)
	if err == nil {
		err = s.claimName(ctx, c.get(document.KindIngestable, h.id))
	}
	if err != nil {
		return err
	}
	topics := []string{h.Staging}
	for _, t := range h.types() {
		topics = append(topics, t.staging)
	}
	for _, topic := range topics {
		_, err := gestav1.NewErasuresClient(s.admin).DeleteTopic(ctx, &gestav1.ErasuresDeleteTopicRequest{Topic: topic})
		if err != nil && errs.CodeOf(err) != errs.NotFound {
			return err
		}
	}
	h.Failure = ""
	return s.storeHandover(ctx, h, HandoverDone)
}
