package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// reader is a resource that reads topics from a starting point.
type reader interface {
	StartingPoint() string
	Patterns() []string
	Reads(topic string) bool
}

// derivation adapts the source of a derived topic to reader.
type derivation struct {
	*resource.EventsSource
	from string // the starting point
}

// StartingPoint returns the starting point.
func (d derivation) StartingPoint() string { return d.from }

// readerOf returns a resource's reader, or nil if it does not read the log.
func readerOf(body any) reader {
	switch b := body.(type) {
	case *resource.Subscription:
		return b
	case *resource.Source:
		if b.Events != nil {
			return derivation{b.Events, b.From}
		}
	}
	return nil
}

// setStart sets the starting positions of a resource that reads the log: for all topics if it is new, and for the added
// topics if it has changed.
func (s *Server) setStart(
	ctx context.Context, e *resource.Effect, item *resource.Item, d *resource.Declaration,
	resp *gestav1.ResourceEffect,
) error {
	if s, is := d.Body.(*resource.Subscription); is {
		item.Paused = s.StartPaused
	}
	if now := readerOf(d.Body); e.Action == resource.Created && now != nil {
		return s.resolveFrom(ctx, d, now.Reads, &item.From, resp)
	}
	if e.Action != resource.Changed {
		return nil
	}
	switch now := d.Body.(type) {
	case *resource.Subscription:
		return s.updateSubscriptionStart(ctx, e, item, d, now, resp)
	case *resource.Source:
		return s.updateSourceStart(ctx, e, item, d, now, resp)
	}
	return nil
}

// updateSourceStart implements setStart for a changed source.
func (s *Server) updateSourceStart(
	ctx context.Context, e *resource.Effect, item *resource.Item, d *resource.Declaration, now *resource.Source,
	resp *gestav1.ResourceEffect,
) error {
	was, err := e.Old.Source()
	switch {
	case err != nil:
		return err
	case was.Kind() != now.Kind():
		return resource.Problems{d.Problem(now.Kind(), "cannot replace %s, because the stored source position is not valid for another type of upstream; "+
			"create a source with another name", was.Kind())}.Err()
	case now.Events == nil:
		return nil
	case was.Topic != now.Topic:
		resp.Notes = append(resp.Notes, "the output topic changed, so the source restarts")
		item.Recreate = true
		return s.resolveFrom(ctx, d, now.Events.Reads, &item.From, resp)
	}
	if err := s.widen(ctx, e.Old, readerOf(was), item, d, resp); err != nil || item.Recreate {
		return err
	}
	resp.Notes = append(resp.Notes, "the change applies from the current position; existing derived events are unchanged")
	return nil
}

// updateSubscriptionStart implements setStart for a changed subscription.
func (s *Server) updateSubscriptionStart(
	ctx context.Context, e *resource.Effect, item *resource.Item, d *resource.Declaration, now *resource.Subscription,
	resp *gestav1.ResourceEffect,
) error {
	was, err := e.Old.Subscription()
	if err != nil {
		return err
	}
	if was.To.Kind() != now.To.Kind() {
		resp.Notes = append(resp.Notes, "the sink type changed, so the subscription restarts")
		item.Recreate = true
		return s.resolveFrom(ctx, d, now.Reads, &item.From, resp)
	}
	if was.Lanes != now.Lanes && was.From != now.From {
		resp.Notes = append(resp.Notes, "the number of lanes changed, so the subscription restarts")
		item.Recreate = true
		return s.resolveFrom(ctx, d, now.Reads, &item.From, resp)
	}
	if was.Lanes != now.Lanes {
		return resource.Problems{d.Problem("lanes", "cannot change to %d from %d, because each lane has its own checkpoint; "+
			"to restart the subscription with the new lanes, also change its \"from\" setting, or use another name", now.Lanes, was.Lanes)}.Err()
	}
	if again := "gesta subscriptions restart " + d.Name + " --from start"; filtersDiffer(resp.Differences) {
		resp.Notes = append(resp.Notes, "the new filter applies from the current checkpoint; to deliver earlier events too, run: "+again)
	} else if columnsDiffer(resp.Differences) {
		resp.Notes = append(resp.Notes, "existing rows are not updated until their next event; to update them all, run: "+again)
	}
	return s.widen(ctx, e.Old, was, item, d, resp)
}

// filtersDiffer reports whether the change selects different events from the same topics.
func filtersDiffer(all []*gestav1.ResourceDifference) bool {
	return slices.ContainsFunc(all, func(d *gestav1.ResourceDifference) bool {
		return slices.Contains([]string{"types", "tags", "key_prefix", "where"}, d.GetField())
	})
}

// columnsDiffer reports whether the change affects a table's column mapping.
func columnsDiffer(all []*gestav1.ResourceDifference) bool {
	return slices.ContainsFunc(all, func(d *gestav1.ResourceDifference) bool { return strings.Contains(d.GetField(), ".columns") })
}

// widen adds a scope for the topics that are new to a reader, so that they start at the configured point rather than at
// the position of its other topics.
func (s *Server) widen(
	ctx context.Context, r *resource.Resource, was reader, item *resource.Item, d *resource.Declaration,
	resp *gestav1.ResourceEffect,
) error {
	now, scopes := readerOf(d.Body), r.Scopes
	if scopes == nil {
		scopes = []resource.Scope{{Topics: was.Patterns(), From: r.From}}
	}
	kept, added := resource.Rescope(scopes, now.Patterns())
	switch {
	case len(added) == 0:
		if r.Scopes != nil {
			item.Scopes = kept
		}
		return nil
	case !slices.ContainsFunc(kept, func(s resource.Scope) bool { return len(s.Topics) > 0 }):
		resp.Notes = append(resp.Notes, "all input topics changed, so it restarts")
		item.Recreate = true
		return s.resolveFrom(ctx, d, now.Reads, &item.From, resp)
	case len(kept) == resource.MaxScopes:
		return resource.Problems{d.Problem("topics", "have already been extended %d times, which is a fixed limit; "+
			"create the %s under another name, or use a topic pattern such as invoices-*", resource.MaxScopes-1, d.Kind)}.Err()
	}
	next := resource.Scope{Topics: added}
	item.Scopes = append(kept, next)
	isNew := func(topic string) bool { return resource.ScopeOf(item.Scopes, topic) == len(kept) }
	if err := s.resolveFrom(ctx, d, isNew, &item.Scopes[len(kept)].From, resp); err != nil {
		return err
	}
	resp.Notes = append(resp.Notes, fmt.Sprintf("%s: added, starting from %s",
		strings.Join(added, ", "), now.StartingPoint()))
	return nil
}

// resolveFrom resolves the starting positions of the topics that reads selects and stores them in *at as a position
// token. It adds the estimated number of events to deliver to resp.
func (s *Server) resolveFrom(
	ctx context.Context, d *resource.Declaration, reads func(topic string) bool, at *string,
	resp *gestav1.ResourceEffect,
) (err error) {
	*at, resp.Events, err = s.resolveStart(ctx, readerOf(d.Body).StartingPoint(), reads)
	if err != nil {
		e := *errs.As(err)
		e.Message = fmt.Sprintf("cannot determine the starting position of %s %s: %s", d.Kind, d.Name, e.Message)
		return &e
	}
	return nil
}
