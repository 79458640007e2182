package runner

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// replayGuard finds the newer events whose rows the replay of a dead letter could overwrite.
type replayGuard struct {
	// byRow is set for upserts. The lane applies a stream's own newer events again, so only other streams matter.
	// Otherwise, the rows are unknown, and any newer event of the same stream counts.
	byRow bool
	// keys are the upsert expressions that depend only on the event.
	keys []*filter.Value
}

// guardFor returns the guard for a table mapping, or nil if a replay needs none. t may be nil.
func guardFor(t *resource.Table, oneTopic bool) *replayGuard {
	switch {
	case t == nil:
		return nil
	case !onlyInserts(t.Statements):
		return &replayGuard{}
	case len(t.Upsert) == 0 || t.Version != "":
		return nil
	}
	g, language := &replayGuard{byRow: true}, filter.NewValues(false)
	for _, name := range slices.Sorted(maps.Keys(t.Upsert)) {
		text := strings.TrimSpace(string(t.Upsert[name].Value))
		if text == "key" && oneTopic {
			return nil
		}
		if key, err := language.Value(text, name); err == nil { // otherwise, it uses state or item
			g.keys = append(g.keys, key)
		}
	}
	return g
}

// onlyInserts reports whether it is certain that the statements change no existing row.
func onlyInserts(all map[string]resource.Statements) bool {
	for _, list := range all {
		for _, s := range list {
			// Words in comments and strings count too, which errs on the safe side in every dialect.
			words := strings.FieldsFunc(strings.ToLower(s.SQL), func(r rune) bool { return r != '_' && !unicode.IsLetter(r) })
			if slices.Index(words, "insert") != 0 || slices.Contains(words, "update") || slices.Contains(words, "replace") {
				return false
			}
		}
	}
	return true
}

// rowOf identifies the row that an event writes. ok is false if it has none.
func (s *Pipeline) rowOf(e subscription.Event) (row string, ok bool) {
	var scope filter.Scope
	e.View.JSON = s.json
	scope.Set(&e.View, nil)
	var text []byte
	for _, key := range s.guard.keys {
		value, err := key.Eval(&scope)
		if err != nil || value.Kind == filter.None {
			return "", false
		}
		text = append(value.AppendJSON(text), ',')
	}
	return string(text), true
}

// findOverwritten returns the offset of an applied event that the replayed events could overwrite, or 0 if there is
// none.
func (w *worker) findOverwritten(ctx context.Context, req lane.StreamRead, replayed []subscription.Event) (found uint64, err error) {
	release, err := w.account.budget.acquireReader(ctx)
	if err != nil {
		return 0, err
	}
	defer release()
	spec := w.pipeline.readSpecFor(math.MaxUint64)
	spec.Stale = true
	if w.pipeline.guard.byRow {
		firstWrite := map[string]uint64{}
		for _, e := range slices.Backward(replayed) {
			if row, ok := w.pipeline.rowOf(e); ok {
				firstWrite[row] = e.View.Offset
			}
		}
		spec.From = event.Point{Kind: event.AtPosition, Position: req.Applied.After}
		return w.findApplied(ctx, spec, req.Applied, func(e subscription.Event) bool {
			row, ok := w.pipeline.rowOf(e)
			first, written := firstWrite[row]
			return ok && written && first < e.View.Offset && (string(e.View.Key) != req.HoldKey.Key || string(e.View.Topic) != req.HoldKey.Topic)
		})
	}
	for i := 0; i < len(replayed) && found == 0 && err == nil; i++ {
		v := &replayed[i].View
		spec.Scope, spec.Topic, spec.Key, spec.KeyPrefix = event.ScopeStream, v.Topic, v.Key, nil
		spec.From = event.Point{Kind: event.Number, Number: v.Revision}
		found, err = w.findApplied(ctx, spec, req.Applied, func(subscription.Event) bool { return true })
	}
	return found, err
}

// findApplied returns the offset of the first event of a read that has been applied and matches, or 0 if there is none.
func (w *worker) findApplied(ctx context.Context, spec event.ReadSpec, applied *lane.AppliedSince, matches func(subscription.Event) bool) (found uint64, err error) {
	err = readBatches(ctx, w.log, spec, func(b *event.Batch) (bool, error) {
		events, err := w.pipeline.copyEvents(b.Events, removalMark{}, nil)
		for _, e := range events {
			if e.View.Offset > applied.UpTo {
				return false, err
			}
			if applied.Contains(&e.View) && matches(e) {
				found = e.View.Offset
				return false, err
			}
		}
		return true, err
	})
	return found, err
}
