package viewuse

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	surveyInterval = 5 * time.Second
	// gracePeriod is how long a service must run without a view before it is deleted. A rollback within it rebuilds nothing.
	gracePeriod = time.Hour
	// reconnectTime is how long the processes of an unreachable node have to connect to another before they count as stopped.
	reconnectTime = 30 * time.Second
	// maxUnused limits the unused definitions with one plain name, because every node maintains a table for each.
	maxUnused = 8
)

// RunCleanup keeps the records current and deletes unused views, until ctx is done. One node at a time runs it.
func (t *Tracker) RunCleanup(ctx context.Context) {
	c := &cleaner{Tracker: t}
	job := background.NewJob(ctx, "deleting unused views")
	for job.Retry(ctx, func() error { return c.step(ctx) }) {
		views, changed := t.startedViews()
		if len(views) > 0 {
			_ = retry.Sleep(ctx, surveyInterval) // the loop checks ctx
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// cleaner holds what RunCleanup has observed. Each survey adds surveyInterval to its durations.
type cleaner struct {
	*Tracker
	absences    map[absence]time.Duration
	unreachable time.Duration // how long surveys have been incomplete
}

// absence identifies a period in which a service runs without a view. Any change of the record starts a new one.
type absence struct {
	viewID, service string
	index           uint64
}

func (c *cleaner) step(ctx context.Context) error {
	views, _ := c.startedViews()
	if len(views) == 0 {
		return nil
	}
	s, complete := c.surveyAll(ctx)
	c.unreachable += surveyInterval
	if complete {
		c.unreachable = 0
	}
	changes := s.changes(views, complete || c.unreachable > reconnectTime)
	if complete && len(changes) == 0 {
		changes = c.expire(views, s)
	}
	err := c.store.ChangeViewUse(ctx, changes)
	if errs.CodeOf(err) == errs.Conflict { // the next survey includes the concurrent change
		return nil
	}
	return err
}

// expire counts a complete survey that agrees with the records. It returns the changes that delete views, or forget the
// services that have run without them for gracePeriod.
func (c *cleaner) expire(views []*resource.Resource, s *survey) (changes []resource.ViewUseChange) {
	earlier := c.absences
	c.absences = map[absence]time.Duration{}
	unused := map[string]int{} // by plain name
	for _, view := range slices.SortedFunc(slices.Values(views), resource.CompareViews) {
		countAbsence := func(service string, isRunning bool) (expired bool) {
			key := absence{view.ID, service, view.Use.Index}
			c.absences[key] = earlier[key]
			if isRunning {
				c.absences[key] += surveyInterval
			}
			return c.absences[key] > gracePeriod
		}
		change := resource.ViewUseChange{Name: view.Name, Expect: view.Use.Index, Services: maps.Clone(view.Use.Services)}
		maps.DeleteFunc(change.Services, func(service string, state resource.UseState) bool {
			return state == resource.UseEnded && countAbsence(service, s.isRunning(view.Name, service))
		})
		change.Delete = len(change.Services) == 0
		if len(view.Use.Services) == 0 { // an operator has applied it, or its start was interrupted
			change.Delete = countAbsence("", true)
		}
		if view.IsUnusedView() {
			plain := resource.PlainViewName(view.Name)
			unused[plain]++
			change.Delete = change.Delete || unused[plain] > maxUnused || c.losesHistory(view)
		}
		if change.Delete || len(change.Services) < len(view.Use.Services) {
			changes = append(changes, change)
		}
	}
	return changes
}

// losesHistory reports whether a view keeps the history of a topic with a retention policy. Only an unused view can, since
// it does not prevent the policy.
func (c *cleaner) losesHistory(view *resource.Resource) bool {
	v, err := view.View()
	if err != nil || !v.History {
		return false
	}
	r, exists := c.store.Resource(resource.KindTopic, v.Topic)
	if !exists {
		return false
	}
	topic, err := r.Topic()
	return err == nil && topic.Keep != nil
}
