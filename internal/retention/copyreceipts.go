package retention

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// A source propagates deletions and erasures alike, so the record of a copy does not show whether it has replaced a
// request. A derived stream's receipt therefore describes the same tombstone as the receipt of its input.

// maxEarlierRecords limits the search for the replaced records of a stream.
const maxEarlierRecords = 64

// earlierCopies returns the complete records that a copy's record has replaced and that the log retains, newest first.
func (w *Worker) earlierCopies(ctx context.Context, e *event.Erasure) (all []event.Erasure, err error) {
	if e.Cause != event.CauseCopy || e.Rewritten.Removal == 0 {
		return nil, nil
	}
	spec := streamSpec(event.Erasures, e.Name())
	spec.From = event.Point{Kind: event.End}
	spec.Backwards = true
	spec.Limit = maxEarlierRecords
	log := Lineage{Read: w.Log.Read}
	err = log.each(ctx, spec, func(r *eventwire.Recorded) error {
		earlier, err := event.ParseErasure(r.Key, r.Data)
		if earlier.Removal > 0 && earlier.End != e.End {
			all = append(all, earlier)
		}
		return err
	})
	return all, ignoreTrimmed(err)
}

// selectReported replaces each of a topic's records with the erasure that its receipt describes. outputs has the topics
// through which the call has reached this one.
func (s *Erasures) selectReported(ctx context.Context, topic string, all []eraseResult, outputs []string) {
	var keys []string
	copies := map[string]*eraseResult{}
	for i := range all {
		all[i] = all[i].reported()
		if len(all[i].Earlier) > 0 {
			keys = append(keys, all[i].Key)
			copies[all[i].Key] = &all[i]
		}
	}
	if len(keys) == 0 || slices.Contains(outputs, topic) {
		return
	}
	inputs := s.o.Lineage.appendInputs(nil, topic)
	if len(inputs) != 1 { // another input may have a newer request
		return
	}
	q := listRequest{Topic: inputs[0], Keys: keys, Limit: len(keys), Coverage: true, Earlier: true}
	originals, _, err := s.listPage(ctx, q)
	if err != nil { // the newest record never overstates the progress
		return
	}
	s.selectReported(ctx, q.Topic, originals, append(outputs, topic))
	for _, original := range originals {
		f := copies[original.Key]
		i := slices.IndexFunc(f.Earlier, original.isInputOf)
		if i >= 0 && !original.isInputOf(f.Erasure) {
			f.Erasure = f.Earlier[i]
		}
	}
}

// isInputOf reports whether a source wrote a record for this erasure's tombstone.
func (f *eraseResult) isInputOf(copied event.Erasure) bool {
	input, derived := event.InputOf(copied.Tombstone)
	return derived && input.Shard == f.Shard && input.Offset == f.Offset
}
