package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// reader is a resource that reads topics from a starting point.
type reader interface {
	StartingPoint() string
	Patterns() []string
}

// derivation adapts the source of a derived topic to reader.
type derivation struct {
	*resource.EventsSource
	from string // the starting point
}

// StartingPoint returns the starting point.
func (d derivation) StartingPoint() string { return d.from }

// readerOf returns a resource's reader, or nil if it has no starting point.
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

// start sets the starting positions of all topics of a resource.
func (s startResolver) start(ctx context.Context, c *change) error {
	return s.resolveFrom(ctx, c, c.Reads, &c.item.From)
}

// restart is like start for an existing resource, which loses its checkpoints. The note explains why.
func (s startResolver) restart(ctx context.Context, c *change, note string) error {
	c.note(note)
	c.item.Recreate = true
	return s.start(ctx, c)
}

// widen adds a scope for the topics that are new to a reader, so that they start at the configured point rather than at
// the position of its other topics.
func (s startResolver) widen(ctx context.Context, c *change, was reader) error {
	now, scopes := readerOf(c.Body), c.Old.Scopes
	if scopes == nil {
		scopes = []resource.Scope{{Topics: was.Patterns(), From: c.Old.From}}
	}
	kept, added := resource.Rescope(scopes, now.Patterns())
	switch {
	case len(added) == 0:
		if c.Old.Scopes != nil {
			c.item.Scopes = kept
		}
		return nil
	case !slices.ContainsFunc(kept, func(s resource.Scope) bool { return len(s.Topics) > 0 }):
		return s.restart(ctx, c, "all input topics changed, so it restarts")
	case len(kept) == resource.MaxScopes:
		return resource.Problems{c.Problem("topics", "have already been extended %d times, which is a fixed limit; "+
			"create the %s under another name, or use a topic pattern such as invoices-*", resource.MaxScopes-1, c.Kind)}.Err()
	}
	next := resource.Scope{Topics: added}
	c.item.Scopes = append(kept, next)
	isNew := func(topic string) bool { return resource.ScopeOf(c.item.Scopes, topic) == len(kept) }
	if err := s.resolveFrom(ctx, c, isNew, &c.item.Scopes[len(kept)].From); err != nil {
		return err
	}
	c.note(fmt.Sprintf("%s: added, starting from %s", strings.Join(added, ", "), now.StartingPoint()))
	return nil
}

// resolveFrom resolves the starting positions of the topics that reads selects and stores them in *at as a position
// token. It adds the estimated number of events to deliver to the result.
func (s startResolver) resolveFrom(
	ctx context.Context, c *change, reads func(topic string) bool, at *string,
) (err error) {
	*at, c.result.Events, err = s.resolveStart(ctx, readerOf(c.Body).StartingPoint(), reads)
	if err != nil {
		e := *errs.As(err)
		e.Message = fmt.Sprintf("cannot determine the starting position of %s %s: %s", c.Kind, c.Name, e.Message)
		return &e
	}
	return nil
}
