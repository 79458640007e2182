package meta

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// EnsureTopic creates a topic with the given layout unless it exists. The caller must have validated the name.
func (m *Meta) EnsureTopic(ctx context.Context, name string, l Layout) (created bool, err error) {
	if _, ok := m.Topic(name); ok {
		return false, nil
	}
	t := &Topic{Name: name, Created: m.o.Clock.Now().UTC(), Shard: firstShard}
	c := command{CreateTopic: t, Limit: m.o.MaxTopics, Recreate: l.AllowRecreate}
	if l.isExplicit() {
		c.Layout = &l
	}
	if err := m.propose(ctx, c); err != nil {
		return false, err
	}
	made, ok := m.Topic(name)
	if err := m.Stopped(); err != nil && !ok {
		return false, errs.New(errs.UnknownOutcome, "topic %s was created but is not visible on this node, whose meta group has stopped; use another node (%w)", name, err)
	}
	return !ok || made.Created.Equal(t.Created), nil // Another node may have created it first.
}

// UseTopics marks topics before their first event is written. It returns errs.Unavailable if one has been deleted.
func (m *Meta) UseTopics(ctx context.Context, names []string) error {
	return m.propose(ctx, command{UseTopics: names})
}

// DeleteTopic deletes an empty topic. It returns errs.Conflict if the topic is marked as used.
func (m *Meta) DeleteTopic(ctx context.Context, name string) error {
	if _, ok := m.Topic(name); !ok {
		return errs.New(errs.NotFound, "topic %s not found", name)
	}
	return m.propose(ctx, command{DeleteTopic: &name})
}

// SetCursor durably creates or moves a cursor. If expect is not nil, it returns errs.Conflict unless the cursor is at
// that position; empty means that it must not exist. The owner is recorded only for a new cursor. The caller must have
// validated the name and the position.
func (m *Meta) SetCursor(ctx context.Context, name, position, owner string, expect *string) (Cursor, error) {
	c := Cursor{Name: name, Position: position, Updated: m.o.Clock.Now().UTC(), Owner: owner}
	return c, m.propose(ctx, command{SetCursor: &setCursor{Cursor: c, Expect: expect}})
}

// DeleteCursor durably deletes a cursor. It returns errs.NotFound if there is none.
func (m *Meta) DeleteCursor(ctx context.Context, name string) error {
	return m.propose(ctx, command{DeleteCursor: &name})
}
