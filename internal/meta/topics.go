package meta

import (
	"context"

	"github.com/gesta-db/gesta/internal/errs"
)

// Topic returns a topic by name.
func (m *Meta) Topic(name string) (Topic, bool) {
	t, ok := m.state.Load().Topics[name]
	return t, ok
}

// Topics returns a page of topics, sorted by name.
func (m *Meta) Topics(prefix, after string, limit int) ([]Topic, bool) {
	return m.state.Load().list(prefix, after, limit)
}

// Count returns the number of topics.
func (m *Meta) Count() int { return len(m.state.Load().Topics) }

// EnsureTopic creates a topic with the given layout unless it exists. The caller must have validated the name.
func (m *Meta) EnsureTopic(ctx context.Context, name string, l Layout) (created bool, err error) {
	if _, ok := m.Topic(name); ok {
		return false, nil
	}
	t := &Topic{Name: name, Created: m.o.Clock.Now().UTC(), Shard: firstShard}
	c := command{CreateTopic: t, Limit: m.o.Topics, Again: l.Again}
	if l.any() {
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

// Used reports whether a topic is marked as used, which blocks DeleteTopic. While some member does not support marks,
// all topics count as marked, and a deletion relies on its caller's check of the shards.
func (m *Meta) Used(topic []byte) bool {
	s := m.state.Load()
	return s.Topics[string(topic)].Used || s.Feature < FeatureLayouts
}

// Reserved reports whether only a topic's entity handler may append to it. It does not allocate, because every append
// calls it.
func (m *Meta) Reserved(topic []byte) bool {
	s := m.state.Load()
	return len(s.Resources) > 0 && s.Topics[string(topic)].Reserved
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

// Cursor returns a cursor by name.
func (m *Meta) Cursor(name string) (Cursor, bool) {
	c, ok := m.state.Load().Cursors[name]
	return c, ok
}

// Cursors returns a page of the cursors with the given prefix, sorted by name.
func (m *Meta) Cursors(prefix, after string, limit int) ([]Cursor, bool) {
	return page(m.state.Load().Cursors, prefix, after, limit)
}

// SetCursor durably creates or moves a cursor. If expect is not nil, it returns errs.Conflict unless the cursor is at
// that position; empty means that it must not exist. The caller must have validated the name and the position.
func (m *Meta) SetCursor(ctx context.Context, name, position string, expect *string) (Cursor, error) {
	c := Cursor{Name: name, Position: position, Updated: m.o.Clock.Now().UTC()}
	return c, m.propose(ctx, command{SetCursor: &setCursor{Cursor: c, Expect: expect}})
}

// DeleteCursor durably deletes a cursor. It returns errs.NotFound if there is none.
func (m *Meta) DeleteCursor(ctx context.Context, name string) error {
	return m.propose(ctx, command{DeleteCursor: &name})
}
