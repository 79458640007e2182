package retention

import (
	"context"
	"crypto/rand"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/action/timers"
	"github.com/gesta-db/gesta/internal/event"
)

// carryForward re-appends the system state (cursors, table definitions and similar) that is stored before a segment, so
// that it survives the trim. The copy of a table definition must omit the metadata, which describes rows that precede
// the original.
func (f *trimmer) carryForward(ctx context.Context, segment uint64) error {
	all, err := f.Shard.StreamsBlockingTrim(segment)
	if err != nil {
		return err
	}
	_, schemas := event.SchemasStream()
	for _, s := range all {
		switch {
		case s.Topic != event.Cursors, s.Key == timers.CheckpointKey:
			err = f.reappend(ctx, s.Topic, s.Key, func(r *eventwire.Recorded) *event.Commit {
				return event.NewSystem(s.Topic, s.Key, event.Expect{}, &event.Event{ID: rand.Text(), Type: r.Type, ContentType: r.ContentType, Data: r.Data}, nil)
			})
		case s.Key == checkpointKey:
			err = f.tracker.write(ctx, f.Log)
		case s.Key == string(schemas):
			err = f.reappend(ctx, s.Topic, s.Key, func(r *eventwire.Recorded) *event.Commit { return event.RewriteSchemaChange(r.ID) })
		case !f.IsOrphanedCursor(s.Key):
			err = f.CarryCursor(ctx, f.Log, s.Key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// reappend appends a copy of a stream's newest event.
func (f *trimmer) reappend(ctx context.Context, topic, key string, build func(*eventwire.Recorded) *event.Commit) error {
	r, err := f.newest(ctx, topic, key)
	if err != nil || r == nil {
		return err
	}
	c := build(r)
	c.Caller = r.Caller
	c.FreesSpace, c.Streams[0].Expect = true, event.Expect{Kind: event.Exact, Revision: r.Revision}
	_, err = f.Log.Append(ctx, c)
	return err
}
