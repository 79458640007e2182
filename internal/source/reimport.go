package source

import (
	"context"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
)

// catchUpTimeout limits how long an erasure waits for a source that may import its stream again.
const catchUpTimeout = 3 * time.Second

// PendingReimports returns the sources that ingest a topic from an external system and that a recovery or restore has
// paused. It also returns those among earlier that have not caught up with that system.
func (s *Server) PendingReimports(ctx context.Context, topic string, earlier []string) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	declared, _, _ := s.store.Resources(resource.KindSource)
	for i := range declared {
		r := &declared[i]
		if spec, err := r.Source(); err != nil || spec.Events != nil || !spec.MayIngest(topic) {
			continue
		}
		if r.AutoPaused || slices.Contains(earlier, r.Name) && !s.hasCaughtUp(ctx, r.Name) {
			names = append(names, r.Name)
		}
	}
	return names
}

// hasCaughtUp reports whether a source has ingested all upstream changes, and has no snapshot in progress.
func (s *Server) hasCaughtUp(ctx context.Context, name string) bool {
	if s.Drain(ctx, name) != nil {
		return false
	}
	list, err := s.ListSources(ctx, &gestav1.ListSourcesRequest{Name: name})
	return err == nil && !slices.ContainsFunc(list.GetSources(), func(s *gestav1.SourceStatus) bool { return s.GetPhase() == "reading" })
}
