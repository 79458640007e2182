package ownership

import (
	"context"
	"errors"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/retention"
)

// maxPreviewTargets limits the streams of one topic in a preview, which holds their keys in memory.
const maxPreviewTargets = 250_000

// preview reports what a request would erase now.
func (s *Service) preview(ctx context.Context, ownership, owner string, all []search) (*gestav1.OwnerErasure, error) {
	p := &report{OwnerErasure: &gestav1.OwnerErasure{Ownership: ownership, Owner: owner}}
	v := s.newSurvey(ctx, owner, false)
	for i := range all {
		q := &all[i]
		totals := &gestav1.OwnerErasureTopic{Topic: q.Topic}
		p.Topics = append(p.Topics, totals)
		targets, err := s.findAll(ctx, owner, q)
		if err != nil {
			return nil, err
		}
		if err := s.previewTargets(ctx, p, totals, q, targets); err != nil {
			return nil, err
		}
		var deletions retention.Deletions
		if !q.isLookup() && q.Positions != nil { // a missing topic has no positions
			deletions, err = s.Erasures.Deletions(ctx, q.Topic)
			if err != nil {
				return nil, err
			}
		}
		if _, err := v.cover(ctx, q, deletions); err != nil {
			return nil, err
		}
		p.describeSearch(totals, q)
		copies := s.unsearchedCopies(ctx, q)
		s.markEventViews(q.Topic, copies)
		p.holders = addHolders(p.holders, s.withoutUpdatedViews(ctx, q.Topic, nil, copies)...)
		p.holders = addHolders(p.holders, s.unattributedCopies(ctx, q)...)
	}
	s.addSinkWarnings(p)
	return p.message(), nil
}

// findAll completes a search.
func (s *Service) findAll(ctx context.Context, owner string, q *search) (map[target]bool, error) {
	targets := map[target]bool{}
	for {
		err := s.find(ctx, owner, q, func(t target) error {
			targets[t] = true
			if len(targets) > maxPreviewTargets {
				return errs.New(errs.TooLarge, "the owner has more than %d streams in topic %s, which is the limit of a "+
					"preview but not of an erasure; check the owner's ID", maxPreviewTargets, q.Topic)
			}
			return nil
		})
		if !errors.Is(err, errPaused) {
			return targets, err
		}
	}
}

// previewTargets counts the events of the targets, and the streams that have other owners too.
func (s *Service) previewTargets(
	ctx context.Context, p *report, totals *gestav1.OwnerErasureTopic, q *search, targets map[target]bool,
) error {
	m, err := s.newMatcher(q.OwnedTopic, s.Schemas())
	if err != nil {
		return err
	}
	topic := []byte(q.Topic)
	hasKeyless := false
	for t := range targets {
		if t.Event != "" {
			hasKeyless = true
			p.count(totals, t, 1)
			continue
		}
		var events uint64
		shared := false
		spec := event.ReadSpec{Scope: event.ScopeStream, Topic: topic, Key: []byte(t.Key)}
		_, err := s.read(ctx, s.Router.ShardOf(topic, spec.Key), spec, func(recorded []byte, v *eventwire.View) error {
			if !event.RemovesHistory(v.Event) {
				events++
			}
			owners, _ := m.owners(recorded, v) // the search has reported any failure
			shared = shared || slices.ContainsFunc(owners, func(id string) bool { return id != p.Owner })
			return nil
		})
		if err != nil {
			return err
		}
		if events > 0 {
			p.count(totals, t, events)
		}
		if shared {
			totals.SharedStreams++
		}
	}
	if !hasKeyless {
		return nil
	}
	newest := event.ReadSpec{Scope: event.ScopeStream, Topic: topic, From: event.Point{Kind: event.End}, Backwards: true, Limit: 1}
	_, err = s.read(ctx, s.Router.ShardOf(topic, nil), newest, func(_ []byte, v *eventwire.View) error {
		if targets[targetOf(v)] {
			p.holders = addHolder(p.holders, refusedEvent(q.Topic, string(v.ID)))
		}
		return nil
	})
	return err
}
