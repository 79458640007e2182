package source

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// CheckTopicDeletion returns a conflict if a source captures an existing table into a topic. The source would not read
// the table again, so the topic would silently lack its earlier rows. The metadata protects only the topics of listed
// tables, because it does not know which tables a pattern selects.
//
// log is the topic's shard.
func (m *Sources) CheckTopicDeletion(ctx context.Context, log StreamLoader, topic string) error {
	writers := map[string]*resource.Source{}
	declared, _, _ := m.opts.Resources(resource.KindSource)
	for i := range declared {
		if s, err := declared[i].Source(); err == nil && s.HasPatterns() && s.MayWrite(topic) {
			writers[declared[i].Name] = s
		}
	}
	if len(writers) == 0 {
		return nil
	}
	return checkTopicDeletion(ctx, log, topic, func(name string) *resource.Source { return writers[name] })
}

// checkTopicDeletion looks up the table of a topic. sourceOf returns a source's definition, or nil if there is none.
func checkTopicDeletion(ctx context.Context, log StreamLoader, topic string, sourceOf func(name string) *resource.Source) error {
	key := []byte((&tabledef.Table{Topic: topic}).StreamKey())
	head, _, err := log.Head(ctx, []byte(event.Tables), key)
	if err != nil || head.Revision == 0 {
		return err
	}
	t, err := loadDefinition(ctx, log, event.StreamHead{Key: key, Head: head})
	if err != nil || t == nil || t.Dropped {
		return err
	}
	s := sourceOf(t.Source)
	if s == nil || !s.HasPatterns() {
		return nil
	}
	defaultDatabase := ""
	if t.DefaultSchema {
		defaultDatabase = t.Schema
	}
	for _, foldCase := range []bool{false, s.MySQL != nil} { // only the connector knows the server's setting
		if selector := s.Selector(defaultDatabase, foldCase); selector.Selects(t.Schema, t.Name) && selector.Routes(t.Schema, t.Name, topic, false) {
			return errs.New(errs.Conflict, "source %s writes table %s to topic %s; first drop the table, add it to the source's "+
				"exclude_tables, or delete the source", t.Source, t.QualifiedName(), topic).With("topic", topic)
		}
	}
	return nil
}
