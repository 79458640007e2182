package meta

import (
	"context"

	"github.com/gesta-db/gesta/internal/errs"
)

// Topic gives a topic by its name.
func (m *Meta) Topic(name string) (Topic, bool) {
	t, ok := m.state.Load().Topics[name]
	return t, ok
}

// Topics lists topics in the order of their names.
func (m *Meta) Topics(prefix, after string, limit int) ([]Topic, bool) {
	return m.state.Load().list(prefix, after, limit)
}

// Count is how many topics there are.
func (m *Meta) Count() int { return len(m.state.Load().Topics) }

// EnsureTopic creates a topic where the layout says, unless there is one of that name. The name was checked by the caller.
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
	return !ok || made.Created.Equal(t.Created), nil // another node may have made it in between
}

// Used tells that a topic is marked: its deletion is refused from then on. As long as a member of the cluster does not know of marks, all
// count as marked, and a deletion rests on what its caller has seen of the shards.
func (m *Meta) Used(topic []byte) bool {
	s := m.state.Load()
	return s.Topics[string(topic)].Used || s.Feature < FeatureLayouts
}

// Reserved reports whether only the handler of a topic's entities appends to it. It allocates nothing: it is asked with every append.
func (m *Meta) Reserved(topic []byte) bool {
	s := m.state.Load()
	return len(s.Resources) > 0 && s.Topics[string(topic)].Reserved
}

// UseTopics marks topics before their first event is written: unavailable when one was deleted before.
func (m *Meta) UseTopics(ctx context.Context, names []string) error {
	return m.propose(ctx, command{UseTopics: names})
}

// DeleteTopic removes a topic's declaration; one that is marked as used is a conflict.
func (m *Meta) DeleteTopic(ctx context.Context, name string) error {
	if _, ok := m.Topic(name); !ok {
		return errs.New(errs.NotFound, "topic %s not found", name)
	}
	return m.propose(ctx, command{DeleteTopic: &name})
}

// Cursor gives a cursor by its name.
func (m *Meta) Cursor(name string) (Cursor, bool) {
	c, ok := m.state.Load().Cursors[name]
	return c, ok
}

// Cursors lists cursors in the order of their names: those with the prefix, after a name.
func (m *Meta) Cursors(prefix, after string, limit int) ([]Cursor, bool) {
	return page(m.state.Load().Cursors, prefix, after, limit)
}

// SetCursor moves or makes a cursor, durably. Expect is nil, or the position that it must have, empty when it must not be there
// yet; otherwise: conflict. The name and the position were checked by the caller.
func (m *Meta) SetCursor(ctx context.Context, name, position string, expect *string) (Cursor, error) {
	c := Cursor{Name: name, Position: position, Updated: m.o.Clock.Now().UTC()}
	return c, m.propose(ctx, command{SetCursor: &setCursor{Cursor: c, Expect: expect}})
}

// DeleteCursor forgets a cursor, durably. Unknown: not_found.
func (m *Meta) DeleteCursor(ctx context.Context, name string) error {
	return m.propose(ctx, command{DeleteCursor: &name})
}
