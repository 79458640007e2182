package cdc

import (
	"context"
	"iter"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// Streams are those that the log has of a source's rows.
type Streams struct {
	Events  *Events        // nil: rows have no streams of their own
	Written source.Written // nil: nothing is known of the log
	Queue   *Queue
}

// Emptied adds the deletions of the rows that a TRUNCATE takes away, since databases send none: the log says which rows there were. They
// come before the event of the TRUNCATE and in its transaction, whose events so far are pending. Where that comes in parts and is cut off
// between two, the TRUNCATE comes again, and deletes what is left.
func (s *Streams) Emptied(ctx context.Context, of *Relation, pending []source.Event, add func(*Change) error) error {
	t := s.Keyed(of)
	if t == nil {
		return nil
	}
	if err := s.InLog(ctx); err != nil {
		return err
	}
	changed := t.changed(pending)
	for found, err := range s.Written.Streams(ctx, t.topic, t.prefix, math.MaxUint64) {
		if err != nil {
			return err
		}
		if _, later := changed[found.Key]; later || noRow(found) {
			continue
		}
		if err := t.Gone(of, found.Key, add); err != nil {
			return err
		}
	}
	for _, key := range slices.Sorted(maps.Keys(changed)) {
		if changed[key] {
			if err := t.Gone(of, key, add); err != nil {
				return err
			}
		}
	}
	return nil
}

// Keyed gives a table whose rows have streams of their own in a log that can be asked; otherwise nil.
func (s *Streams) Keyed(of *Relation) *Table {
	if s.Events == nil || s.Written == nil {
		return nil
	}
	if t := s.Events.Table(of); len(t.keys) > 0 && t.refused == "" {
		return t
	}
	return nil
}

// InLog waits until the log has all that was given.
func (s *Streams) InLog(ctx context.Context) error {
	return s.Queue.Settle(ctx, source.Batch{Due: true, Moved: Patch{}.Bytes()})
}

// Have reports whether the log has rows of a table.
func (s *Streams) Have(ctx context.Context, of *Relation) (bool, error) {
	t := s.Keyed(of)
	if t == nil {
		return false, nil
	}
	for _, err := range s.Written.Streams(ctx, t.topic, t.prefix, math.MaxUint64) {
		return true, err
	}
	return false, nil
}

// Old lists the rows that are there as far as the log knows, and have had no event since an offset.
func (s *Streams) Old(ctx context.Context, of *Relation, since uint64) iter.Seq2[source.Stream, error] {
	t := s.Keyed(of)
	return func(yield func(source.Stream, error) bool) {
		for found, err := range s.Written.Streams(ctx, t.topic, t.prefix, since) {
			if err == nil && (noRow(found) || t.KeyTexts(found.Key) == nil) {
				continue
			}
			if !yield(found, err) {
				return
			}
		}
	}
}

// noRow reports whether a stream ends without a row. That of the empty key is also the table's own.
func noRow(s source.Stream) bool {
	return s.Type == TypeDeleted || s.Key == "" && resource.NamesNoRow(s.Type)
}

// Drop deletes those rows: they went while nobody listened. One that comes back meanwhile stays.
func (s *Streams) Drop(ctx context.Context, of *Relation, since uint64, to Translator, at Place) error {
	t, b := s.Keyed(of), source.Batch{}
	for found, err := range s.Old(ctx, of, since) {
		if err != nil {
			return err
		}
		err = t.Gone(of, found.Key, func(change *Change) error {
			b.Events = to.Append(b.Events, change, at)
			b.Events[len(b.Events)-1].Revision = found.Revision
			return nil
		})
		if err == nil && len(b.Events) == ReadingEvents {
			_, err = s.Queue.Put(ctx, b, 0)
			b = source.Batch{}
		}
		if err != nil {
			return err
		}
	}
	if len(b.Events) == 0 {
		return nil
	}
	_, err := s.Queue.Put(ctx, b, 0)
	return err
}

// changed gives the rows that events are about, and whether they are there afterwards.
func (t *Table) changed(events []source.Event) map[string]bool {
	rows := map[string]bool{}
	for i := range events {
		if e := &events[i]; e.Topic == t.topic && strings.HasPrefix(e.Key, t.prefix) && !resource.NamesNoRow(e.Type) {
			rows[e.Key] = e.Type != TypeDeleted
		}
	}
	return rows
}

// Gone adds the deletion of a row by the key of its stream.
func (t *Table) Gone(of *Relation, key string, add func(*Change) error) error {
	texts := t.KeyTexts(key)
	if texts == nil {
		return nil
	}
	row := make([]Cell, len(of.Columns))
	for i := range row {
		row[i].Kind = Unchanged
	}
	for n, i := range t.keys {
		row[i] = Cell{Kind: Text, Text: []byte(texts[n])}
	}
	return add(&Change{Op: Delete, Relation: of, Old: row, OldIsKey: true})
}

// KeyTexts takes the key of a row's stream apart; nil: it is none, or of the time when other columns named the rows.
func (t *Table) KeyTexts(key string) []string {
	rest, ok := strings.CutPrefix(key, t.prefix)
	if !ok {
		return nil
	}
	texts := []string{rest}
	if len(t.keys) > 1 {
		texts = strings.Split(rest, "/")
	}
	if len(texts) != len(t.keys) {
		return nil
	}
	for i, column := range t.keys {
		if len(texts) > 1 {
			texts[i] = keyUnescapes.Replace(texts[i])
		}
		if !t.columns[column].codec.CanBe(texts[i]) {
			return nil
		}
	}
	return texts
}

var keyUnescapes = strings.NewReplacer("%2F", "/", "%25", "%")
