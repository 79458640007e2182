package runner

import (
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"unicode"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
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
	// keys are the upsert expressions that depend only on the event. exact is set if there are no others.
	keys  []*filter.Value
	exact bool
	// inLane and allLanes are set if the search includes the shard's other lanes. allLanes selects the events.
	inLane   func(key []byte) bool
	allLanes *condition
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
	g.exact = len(g.keys) == len(t.Upsert)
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
// none. For a parked stream, safe is then the number of leading events that overwrite nothing.
func (w *worker) findOverwritten(ctx context.Context, req lane.StreamRead, replayed []subscription.Event) (found uint64, safe int, err error) {
	g, isStream := w.pipeline.guard, req.HoldKey.EventRevision == 0
	if isStream && !g.exact { // its rows are unknown, and its own events are in order
		return 0, 0, nil
	}
	release, err := w.account.budget.acquireReader(ctx)
	if err != nil {
		return 0, 0, err
	}
	defer release()
	spec := w.pipeline.readSpecFor(math.MaxUint64)
	if spec.Stale = true; g.allLanes != nil {
		spec.Where = g.allLanes
	}
	if g.byRow {
		firstWrite := map[string]int{}
		for i, e := range slices.Backward(replayed) {
			if row, ok := w.pipeline.rowOf(e); ok {
				firstWrite[row] = i
			}
		}
		spec.From = event.Point{Kind: event.AtPosition, Position: req.Applied.After}
		_, err = w.findApplied(ctx, spec, req.Applied, func(e subscription.Event) bool {
			row, ok := w.pipeline.rowOf(e)
			i, written := firstWrite[row]
			other := string(e.View.Key) != req.HoldKey.Key || string(e.View.Topic) != req.HoldKey.Topic
			if ok && written && other && replayed[i].View.Offset < e.View.Offset && (found == 0 || i < safe) {
				if found = e.View.Offset; isStream {
					safe = i
				}
			}
			return found != 0 && safe == 0
		})
		return found, safe, err
	}
	for i := 0; i < len(replayed) && found == 0 && err == nil; i++ {
		v := &replayed[i].View
		spec.Scope, spec.Topic, spec.Key, spec.KeyPrefix = event.ScopeStream, v.Topic, v.Key, nil
		spec.From = event.Point{Kind: event.Number, Number: v.Revision}
		found, err = w.findApplied(ctx, spec, req.Applied, func(subscription.Event) bool { return true })
	}
	return found, 0, err
}

// findApplied returns the offset of the first event of a read that has been applied and matches, or 0 if there is none.
// The progress of other lanes is unknown, so all of their events count as applied.
func (w *worker) findApplied(ctx context.Context, spec event.ReadSpec, applied *lane.AppliedSince, matches func(subscription.Event) bool) (found uint64, err error) {
	inLane := w.pipeline.guard.inLane
	for b, err := range logscan.Batches(ctx, w.log.Read, spec) {
		if err != nil {
			return 0, err
		}
		events, err := w.pipeline.copyEvents(b.Events, removalMark{}, nil)
		for _, e := range events {
			if e.View.Offset > applied.UpTo && inLane == nil {
				return 0, err
			}
			if (e.View.Offset <= applied.UpTo && applied.Contains(&e.View) || inLane != nil && !inLane(e.View.Key)) && matches(e) {
				return e.View.Offset, err
			}
		}
		if err != nil {
			return 0, err
		}
	}
	return 0, nil
}
