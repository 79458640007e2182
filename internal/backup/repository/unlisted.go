package repository

import (
	"context"
	"strings"
)

// CheckTimelines returns errs.Corrupt if a timeline has checkpoints but Timelines does not return it, because its
// object is missing. It lists the whole repository.
func (r *Repository) CheckTimelines(ctx context.Context) error {
	listed, err := r.store.List(ctx, "", "")
	if err != nil {
		return err
	}
	known := map[string]bool{}
	for _, o := range listed {
		for _, prefix := range []string{timelinePrefix, erasurePrefix} { // the second marks a deleted timeline
			if id, found := strings.CutPrefix(o.Key, prefix); found {
				known[id] = true
			}
		}
	}
	for _, o := range listed {
		if id, _, _ := strings.Cut(o.Key, "/"); !known[id] && strings.HasPrefix(o.Key, checkpointPrefix(id)) && checkTimelineID(id) == nil {
			return errDamaged(timelinePrefix+id, "is missing, but its timeline has checkpoints; recover the object or create an empty one, and select a timeline with --timeline")
		}
	}
	return nil
}
