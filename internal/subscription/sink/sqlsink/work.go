package sqlsink

import (
	"context"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Work is the result of mapping a batch of events with one plan: changes to its table, calls of its custom statements,
// or neither.
type Work struct {
	// Subscription is the ID of the subscription.
	Subscription string
	// Events is the number of events.
	Events int
	// Batch is nil if no event affects a row.
	Batch *Batch
	Calls []Call
}

func (w *Work) mapEvents(p *Plan, lane subscription.Lane, events []subscription.Event) (err error) {
	switch {
	case len(events) == 0:
	case p.Custom():
		w.Calls, err = p.Calls(events)
	default:
		var b *Batch
		if b, err = p.Touches(lane, events); err == nil && !b.Empty() {
			w.Batch = b
		}
	}
	return err
}

// prepare runs the DDL that the work needs, and returns a function that writes the work. If ended is true, the caller
// must first begin a new transaction. All targets of a transaction must be prepared before any of them is written.
func prepare[C Conn](ctx context.Context, c C, t Target[C], p *Plan, w *Work) (write func() error, ended bool, err error) {
	switch {
	case w.Batch != nil:
		to, ended, err := t.Prepare(ctx, c, w.Batch)
		return func() error { return w.Batch.write(ctx, p, to) }, ended, err
	case len(w.Calls) > 0:
		run, ended, err := t.PrepareCalls(ctx, c)
		return func() error { return run(ctx, w) }, ended, err
	}
	return func() error { return nil }, false, nil
}

// write merges the batch into one change per row and applies the result.
func (b *Batch) write(ctx context.Context, p *Plan, to Writer) error {
	encode := to.KeyEncoder(p.KeyNames())
	keys, err := b.Key(encode)
	if err != nil {
		return err
	}
	if p.split != nil {
		var parents []Parent
		if keys, parents, err = b.mergeLists(p, keys, encode); err != nil {
			return err
		}
		if err := p.deleteUnlisted(ctx, to, parents); err != nil {
			return err
		}
	}
	var known map[string]*Version
	if p.Version != "" {
		if known, err = to.Versions(ctx, distinct(keys)); err != nil {
			return err
		}
	}
	changes, err := b.Changes(keys, p.Version, known)
	if err != nil {
		return err
	}
	if deleted := b.DeletedStreamKeys(to.KeyEncoder(b.StreamColumns)); len(deleted) > 0 {
		if err := to.DeleteMatching(ctx, b.StreamColumns, deleted); err != nil {
			return err
		}
	}
	return to.Apply(ctx, changes)
}

func distinct(keys [][]string) (once [][]string) {
	seen := make(map[string]bool, len(keys))
	for _, key := range keys {
		if name := MapKey(key); !seen[name] {
			seen[name], once = true, append(once, key)
		}
	}
	return once
}

// Shape is a group of changes that set the same columns and can be written by one statement.
type Shape struct {
	// Columns holds indexes into Batch.Columns.
	Columns []int
	Changes []*Change
}

// Shapes returns the keys of the rows to delete, and groups the rows to write by the columns that they set. It leaves
// out the values for which omit returns true.
func Shapes(changes []*Change, omit func(column int, value filter.Result) bool) (deleted [][]string, shapes []*Shape) {
	byColumns := map[string]*Shape{}
	var set []int
	var name []byte
	for _, c := range changes {
		if c.Clear {
			deleted = append(deleted, c.Key)
		}
		if !c.Write {
			continue
		}
		set, name = set[:0], name[:0]
		for i, v := range c.Values {
			if v.Kind != filter.None && !omit(i, v) {
				set, name = append(set, i), append(name, byte(i), byte(i>>8), byte(i>>16), byte(i>>24))
			}
		}
		s := byColumns[string(name)]
		if s == nil {
			s = &Shape{Columns: append([]int(nil), set...)}
			byColumns[string(name)], shapes = s, append(shapes, s)
		}
		s.Changes = append(s.Changes, c)
	}
	return deleted, shapes
}
