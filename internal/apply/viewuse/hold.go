package viewuse

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Hold is one process's use of its build's views.
type Hold struct {
	tracker *Tracker
	service string
	views   []string
}

// Hold protects some started views from the cleanup until Release. They need not exist yet.
func (t *Tracker) Hold(service string, views []string) *Hold {
	h := &Hold{tracker: t, service: service, views: views}
	h.setState(resource.UseStarting)
	return h
}

func (h *Hold) setState(state resource.UseState) {
	h.tracker.mu.Lock()
	defer h.tracker.mu.Unlock()
	h.tracker.holds[h] = state
}

// Release ends the hold. No other method may be called afterward.
func (h *Hold) Release() {
	h.tracker.mu.Lock()
	defer h.tracker.mu.Unlock()
	delete(h.tracker.holds, h)
}

// Record records that the views, which have been applied, are in use. It returns errs.Unavailable if one has been deleted.
func (h *Hold) Record(ctx context.Context) error {
	return h.record(ctx, func(context.Context) (*survey, bool) { return h.tracker.surveyLocal(), false })
}

// Ready records that the service is running. It thereby gives up the views that none of its processes holds.
func (h *Hold) Ready(ctx context.Context) error {
	h.setState(resource.UseRunning)
	return h.record(ctx, h.tracker.surveyAll)
}

// record stores the outcome of a survey, which it repeats after a concurrent change.
func (h *Hold) record(ctx context.Context, collect func(context.Context) (s *survey, complete bool)) error {
	t := h.tracker
	for {
		if err := t.store.Refresh(ctx); err != nil {
			return err
		}
		views, _ := t.startedViews()
		if err := h.checkExisting(); err != nil || len(views) == 0 {
			return err
		}
		s, complete := collect(ctx)
		err := t.store.ChangeViewUse(ctx, s.changes(views, complete))
		if errs.CodeOf(err) != errs.Conflict {
			return err
		}
	}
}

// Wait blocks until ctx is done, or one of the views is deleted. In that case it returns errs.Unavailable, so that the
// process starts again, which recreates the view.
func (h *Hold) Wait(ctx context.Context) error {
	for {
		_, _, changed := h.tracker.store.Resources(resource.KindView)
		if err := h.checkExisting(); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (h *Hold) checkExisting() error {
	for _, name := range h.views {
		if _, exists := h.tracker.store.Resource(resource.KindView, name); !exists {
			plain := resource.PlainViewName(name)
			return errs.New(errs.Unavailable, "this build's definition of view %s has been deleted; retry to create it again",
				plain).With("view", plain)
		}
	}
	return nil
}
