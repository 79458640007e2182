package sqlsink

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Work is the result of mapping a batch of events: changes to the plan's table, calls of its custom statements, or
// neither.
type Work struct {
	Lane subscription.Lane
	// Events is the number of events.
	Events int
	// Batch is nil if no event affects a row.
	Batch *Batch
	Calls []Call
	// Table is the description of the target that the work relies on. It is nil if there is nothing to write.
	Table *Table

	// mapped is like Batch, but may be empty.
	mapped *Batch
	resets resetMode
	// hasResets is set if the next mode would write something else.
	hasResets bool
	// readsSpellings is set if the recorded spellings must be read after the commit.
	readsSpellings bool
}

func (s *Sink[S]) mapEvents(w *Work, events []subscription.Event) (err error) {
	if s.plan.Custom() {
		w.Calls, err = s.plan.Calls(events)
		return err
	} else if len(events) == 0 {
		return nil
	}
	b, err := s.plan.Touches(w.Lane, events)
	w.mapped = b
	if err != nil || b.Empty() {
		return err
	}
	if name, err := s.syntax.checkColumnNames(b.Columns[len(s.plan.Columns):]); err != nil {
		return MappingFailure(name, fmt.Errorf("field %.80q cannot be used as a column: it %w", name, err))
	}
	w.Batch = b
	return nil
}

// write applies the work to the target.
func (s *Sink[S]) write(ctx context.Context, c S, w *Work) error {
	if len(w.Calls) > 0 {
		return s.dialect.Call(ctx, c, w)
	} else if w.Batch == nil {
		return nil
	}
	r := NewRows(s.plan, w.Table, w.Batch.Columns)
	if err := w.Batch.resolveCopies(r.Columns); err != nil {
		return err
	}
	to, err := s.dialect.Writer(ctx, c, r)
	if err != nil {
		return err
	}
	if s.plan.replacesFields() {
		if r.replaced, err = s.ownColumns(ctx, c, w); err != nil {
			return err
		}
	}
	var recorded []string
	if s.plan.hasStateMembers() { // even without a StateCopy, which the subscription may get later
		recorded, err = s.recordNewColumns(ctx, c, w)
		if err != nil {
			return err
		}
	}
	if err := s.recordSpellings(ctx, c, w); err != nil {
		return err
	}
	if len(w.Batch.clearing.copies) > 0 {
		to = s.newResetWriter(c, w, r, to, recorded)
	}
	if err := w.Batch.write(ctx, r, to); err != nil || !s.plan.DynamicColumns || s.shadow == nil && s.plan.split == nil {
		return err
	}
	return c.Exec(ctx, s.recordColumns(w.Lane, w.Batch.Columns))
}

// encoderOf returns the function that encodes values of the given columns.
func encoderOf(to Writer, columns []*Field) keyEncoder {
	return func(i int, value filter.Result) (string, error) { return to.EncodeKey(columns[i], value) }
}

// write merges the batch into one change per row and applies the result. The table may be missing if the types of its
// keys are not known yet. It then has no rows to delete, and any other change reports it.
func (b *Batch) write(ctx context.Context, r *Rows, to Writer) error {
	p, exists, encode := r.Plan, r.Table.Exists, encoderOf(to, r.Keys)
	keys, err := b.Key(encode)
	if err != nil {
		return err
	}
	if p.split != nil {
		var parents []Parent
		if keys, parents, err = b.mergeLists(p, keys, encode); err == nil && exists {
			err = deleteUnlisted(ctx, to, r.Keys[:p.split.parentKeys], parents)
		}
	}
	var known map[string]*Version
	if err == nil && p.Version != "" && exists && len(keys) > 0 {
		known, err = to.Versions(ctx, distinct(keys))
	}
	if err != nil {
		return err
	}
	changes, err := b.Changes(keys, p.Version, known)
	if err != nil {
		return err
	}
	stream := r.Table.named(b.StreamColumns)
	if deleted := b.DeletedStreamKeys(encoderOf(to, stream)); len(deleted) > 0 && exists {
		if err := to.DeleteMatching(ctx, stream, deleted); err != nil {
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
