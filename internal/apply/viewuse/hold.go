package viewuse

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Hold is one process's use of its build's views.
type Hold struct {
	tracker *Tracker
	service string
	views   []string
	// mayManage is nil until the process is ready. Tracker.mu guards it.
	mayManage func(topic string) bool
}

// Hold protects some started views from the cleanup until Release. They need not exist yet.
func (t *Tracker) Hold(service string, views []string) *Hold {
	h := &Hold{tracker: t, service: service, views: views}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.holds[h] = struct{}{}
	return h
}

func (h *Hold) state() resource.UseState {
	if h.mayManage == nil {
		return resource.UseStarting
	}
	return resource.UseRunning
}

// mayEndUse reports whether the process can end its service's use of a view. Any caller can claim the name of a service, so
// it must be permitted to manage the view, or have another definition with the same plain name and topic.
func (h *Hold) mayEndUse(view string, topics map[string]string) bool {
	isReplacement := func(own string) bool {
		return topics[own] == topics[view] && resource.PlainViewName(own) == resource.PlainViewName(view)
	}
	return h.state() == resource.UseRunning && (h.mayManage(topics[view]) || slices.ContainsFunc(h.views, isReplacement))
}

// Release ends the hold.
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
// mayManage reports whether the caller may manage the views of a topic. It is called until Release, and must not block.
func (h *Hold) Ready(ctx context.Context, mayManage func(topic string) bool) error {
	h.tracker.mu.Lock()
	h.mayManage = mayManage
	h.tracker.mu.Unlock()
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
