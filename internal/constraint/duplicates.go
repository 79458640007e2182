package constraint

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/claim"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

const (
	// maxListed limits the keys and the groups of keys in a status.
	maxListed = 20
	// maxResolvedTags limits the tags that a search remembers as unique.
	maxResolvedTags = 4096
)

// duplicates is the result of a search for one constraint's duplicates.
type duplicates struct {
	groups [][]string // the keys that share each value
	// from follows the shared claims whose duplicates are resolved. A new duplicate would add a later one.
	from event.Point
	// resolvedUpTo is like from, but advances only with shared claims, so that it rarely needs to be stored.
	resolvedUpTo position.Position
}

// isViolated searches for the duplicates of the topic's constraints, and reports whether it found any. It does not
// search until the checkpoint is loaded.
func (b *backfill) isViolated(ctx context.Context) (violated bool, failure error) {
	set, _, loaded := b.target()
	if !loaded {
		return false, nil
	}
	for _, c := range set.all() {
		groups, err := b.findDuplicates(ctx, c.prefix)
		violated = violated || len(groups) > 0
		if err != nil {
			failure = err
		}
	}
	return violated, failure
}

// saveResolved stores the progress of the searches, so that a new leader skips the resolved duplicates.
func (b *backfill) saveResolved(ctx context.Context) {
	set, c, _ := b.target()
	resolved := map[string]position.Position{}
	b.mu.Lock()
	for _, u := range set.all() {
		if at := b.duplicates[u.prefix].resolvedUpTo; at.Offset > 0 {
			resolved[u.prefix] = at
		}
	}
	b.mu.Unlock()
	if c.isComplete() && !maps.Equal(resolved, c.Resolved) {
		c.Resolved = resolved
		_ = b.publish(ctx, c) // the earlier positions remain valid
	}
}

// findDuplicates returns the first groups of entities that share a tag with a constraint's prefix.
func (b *backfill) findDuplicates(ctx context.Context, prefix string) (_ [][]string, err error) {
	defer errs.Recover(&err)
	b.mu.Lock()
	previous := b.duplicates[prefix]
	b.mu.Unlock()
	found, err := b.search(ctx, prefix, previous)
	if code := errs.CodeOf(err); code == errs.Trimmed || code == errs.Invalid { // after retention or a restore
		found, err = b.search(ctx, prefix, duplicates{})
	}
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.duplicates[prefix] = found
	return found.groups, nil
}

// search reads the shared claims that a previous search has not resolved, and looks up the holders of their tags.
func (b *backfill) search(ctx context.Context, prefix string, previous duplicates) (duplicates, error) {
	previous.groups = nil
	s := duplicateSearch{duplicates: previous, leader: b.Leader, prefix: prefix, resolved: map[string]bool{}}
	spec := event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(event.Unique), Types: [][]byte{[]byte(claim.Shared)}, From: s.from, ReportEnd: true,
	}
	for batch, err := range logscan.Batches(ctx, b.Log.Read, spec) {
		if err != nil {
			return duplicates{}, err
		}
		b.searching.Advance()
		for e, err := range logscan.EventsOf(batch) {
			if err != nil {
				return duplicates{}, err
			}
			if err := s.examine(&e.View); err != nil {
				return duplicates{}, err
			}
			if len(s.groups) >= maxListed {
				return s.duplicates, nil
			}
		}
		if len(s.groups) > 0 {
			continue
		}
		s.from = event.Point{Kind: event.AtPosition, Position: batch.Position}
		if len(batch.Events) > 0 {
			s.resolvedUpTo = batch.Position
		}
	}
	return s.duplicates, nil
}

// duplicateSearch is one call of backfill.search.
type duplicateSearch struct {
	duplicates
	leader   *Leader
	prefix   string
	listed   []string        // the tag of each group
	resolved map[string]bool // tags that have at most one holder
}

// examine adds a group if several entities still have the constraint's tag in a recorded event.
func (s *duplicateSearch) examine(v *eventwire.View) error {
	for _, tag := range claim.Tags(v) {
		if !strings.HasPrefix(tag, s.prefix) || s.resolved[tag] || slices.Contains(s.listed, tag) {
			continue
		}
		keys, err := s.leader.Holders(tag, maxListed)
		if err != nil {
			return err
		}
		if len(keys) > 1 {
			s.groups = append(s.groups, keys)
			s.listed = append(s.listed, tag)
			continue
		}
		if len(s.resolved) == maxResolvedTags {
			clear(s.resolved)
		}
		s.resolved[tag] = true
	}
	return nil
}
