package view

import (
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// minSplitEvents is the size at which a batch is mapped on two cores. Only a view that is catching up has such batches.
const minSplitEvents = 512

// mapEvents returns the changes of events, in order. It fails with errBatchTooLarge once their rows exceed budget.
func (m *mapper) mapEvents(records []*record, budget int) ([]change, error) {
	changes := make([]change, 0, len(records))
	if m.folds() || len(records) < minSplitEvents { // in a fold, a row depends on the earlier events
		return m.appendChanges(changes, records, budget)
	}
	half := len(records) / 2
	second := newMapper(m.plan)
	rest := changes[half:half]
	var restErr error
	var mapping sync.WaitGroup
	mapping.Go(func() {
		defer errs.Recover(&restErr)
		rest, restErr = second.appendChanges(rest, records[half:], budget)
	})
	changes, err := m.appendChanges(changes, records[:half], budget)
	mapping.Wait()

	m.observations.add(&second.observations)
	m.hasErrors = m.hasErrors || second.hasErrors
	m.bytes += second.bytes
	switch {
	case err != nil:
		return nil, err
	case restErr != nil:
		return nil, restErr
	case m.bytes > budget:
		return nil, errBatchTooLarge
	}
	return append(changes, rest...), nil
}

// appendChanges appends at most one change for each event.
func (m *mapper) appendChanges(changes []change, records []*record, budget int) ([]change, error) {
	for _, e := range records {
		if c, ok := m.mapEvent(e); ok {
			changes = append(changes, c)
		}
		if m.bytes > budget {
			return nil, errBatchTooLarge
		}
	}
	return changes, nil
}
