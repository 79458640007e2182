package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

const (
	// trialEvents is the number of recent events on which a subscription's expressions are tested.
	trialEvents = 1000
	// trialStates is the number of those events for which the entity's state is computed, which may call its handler.
	trialStates = 20
	// trialTimeout limits the test, because matching events may be rare.
	trialTimeout = 3 * time.Second
	// applyTrialTimeout limits how long the tests may delay an apply that is not a dry run.
	applyTrialTimeout = time.Second
)

// trial tests a subscription's expressions on stored events.
type trial struct {
	spec            *resource.Subscription
	schemaView      event.SchemaView
	migrationErrors exprResult         // events that cannot be migrated
	where           *filter.Expression // nil if all events match
	filterErrors    exprResult         // events on which the filter fails
	values          []*exprResult
	read, matched   int // events read, and those that passed the filter
	scope           filter.Scope
	// stateValues holds the expressions that read the state, and stateEvents the recorded events to test them on.
	stateValues []*exprResult
	stateEvents [][]byte
}

// exprResult holds an expression and its results in a trial.
type exprResult struct {
	*filter.Value
	kind         string // the event type that it applies to; empty means all
	evaluated    int    // number of events on which it was evaluated
	absent       int    // number of events that lack a field that it reads
	failed       int
	firstFailure string // describes the first failure
}

// runTrial tests a subscription's expressions on its most recent events, and returns notes on the results.
func (sc *subscriptionChecker) runTrial(
	ctx context.Context, d *resource.Declaration, spec *resource.Subscription, by event.SchemaView, dry bool,
) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	t := &trial{spec: spec, schemaView: by}
	language := filter.NewValues(spec.WithState)
	if spec.Where != "" {
		var err error
		if t.where, err = filter.New().Compile(string(spec.Where)); err != nil {
			return nil, err
		}
	}
	d.Expressions(func(field string, x resource.Expression) {
		switch v, err := language.Value(string(x), field); {
		case err != nil, field == "where": // an error here means that the expression uses the item of a list
		case v.Reads("state"):
			t.stateValues = append(t.stateValues, &exprResult{Value: v, kind: statementOf(field)})
		default:
			t.values = append(t.values, &exprResult{Value: v, kind: statementOf(field)})
		}
	})
	misspelled := sc.misspelledTypes(ctx, spec, by)
	misspelled = append(misspelled, sc.unusedStatements(ctx, spec, by)...)
	for _, shard := range sc.log.Shards() {
		if err := t.testShard(ctx, sc.log, shard); err != nil && ctx.Err() == nil {
			return nil, err
		}
	}
	sc.testStates(ctx, t)
	return append(misspelled, t.notes(dry)...), nil
}

// runTrials adds the trial results of each changed subscription to its effect. Outside of a dry run, it reports only
// problems, uses a short timeout and never fails.
func (sc *subscriptionChecker) runTrials(ctx context.Context, p *plan) error {
	if !p.dryRun {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, applyTrialTimeout)
		defer cancel()
	}
	by := p.after.schemaView()
	for c, spec := range modified[*resource.Subscription](p) {
		notes, err := sc.runTrial(ctx, c.Declaration, spec, by, p.dryRun)
		if err != nil && p.dryRun {
			return err
		}
		c.note(notes...)
	}
	return nil
}

// misspelledTypes returns a note for each selected type that no recent event has, if a similar type exists.
func (sc *subscriptionChecker) misspelledTypes(
	ctx context.Context, spec *resource.Subscription, by event.SchemaView,
) (notes []string) {
	if len(spec.Types) == 0 {
		return nil
	}
	seen := map[string]bool{}
	for _, topic := range spec.Patterns() {
		newestTypes(ctx, sc.log, topic, seen)
	}
	return unseenTypeNotes(spec.Types, seen, by)
}

// unseenTypeNotes returns a note for each of the types that is not in seen, if a similar type is.
func unseenTypeNotes(types []string, seen map[string]bool, by event.SchemaView) (notes []string) {
	known := slices.Sorted(maps.Keys(seen))
	for _, name := range types {
		has := slices.ContainsFunc(by.WithAliases(nil, toBytes([]string{name})), func(n []byte) bool { return seen[string(n)] })
		if nearest := suggest.DidYouMean(name, known); !has && nearest != "" {
			notes = append(notes, "none of the latest events has type "+name+nearest)
		}
	}
	return notes
}

// statementOf returns the event type of the custom statement that contains a field, for example OrderPaid for
// to.postgres.statements.OrderPaid[0].args[1].
func statementOf(field string) string {
	_, rest, _ := strings.Cut(field, ".statements.")
	rest = strings.TrimSuffix(rest, ".when")
	if i := strings.LastIndex(rest, ".args["); i >= 0 {
		rest = rest[:i]
	}
	if i := strings.LastIndexByte(rest, '['); i >= 0 {
		rest = rest[:i]
	}
	return rest
}

// testShard tests the expressions on a shard's newest matching events, until the trial has read trialEvents.
func (t *trial) testShard(ctx context.Context, log LogReader, shard uint32) error {
	if t.read == trialEvents {
		return nil
	}
	types := toBytes(t.spec.Types)
	newest := event.ReadSpec{
		Scope: event.ScopeAll, Shard: shard, From: event.Point{Kind: event.End}, Backwards: true, Limit: trialEvents,
		Types: t.schemaView.WithAliases(nil, types), Tags: toBytes(t.spec.Tags), KeyPrefix: []byte(t.spec.KeyPrefix),
	}
	for e, err := range logscan.Events(ctx, log.Read, newest) {
		if err != nil {
			return err
		}
		t.testEvent(e.Encoded, e.View, types)
		if t.read == trialEvents {
			break
		}
	}
	return nil
}

func toBytes(all []string) (out [][]byte) {
	for _, t := range all {
		out = append(out, []byte(t))
	}
	return out
}

// testEvent tests the expressions on one recorded event.
func (t *trial) testEvent(recorded []byte, v eventwire.View, types [][]byte) {
	if !t.spec.Reads(string(v.Topic)) || len(types) > 0 && !t.schemaView.HasType(&v, types) {
		return
	}
	t.read++
	v.JSON = t.schemaView.DataAsJSON
	if t.spec.Schema != resource.SchemaStored {
		var err error
		if recorded, err = t.schemaView.Latest(recorded, &v); err != nil {
			t.migrationErrors.fail(&v, err)
			return
		}
	}
	t.scope.Set(&v, nil)
	defer t.scope.Reset()
	if t.where != nil {
		wanted, err := t.where.MatchStrict(recorded, &v)
		if err != nil {
			t.filterErrors.fail(&v, err)
		}
		if err != nil || !wanted {
			return
		}
	}
	t.matched++
	if len(t.stateValues) > 0 && len(t.stateEvents) < trialStates && string(v.Type) != event.Tombstone {
		t.stateEvents = append(t.stateEvents, slices.Clone(recorded))
	}
	t.evaluate(t.values, &v)
}

// testStates tests the expressions that read the state. It stops at the first state that is not available, for example
// because no handler is connected yet.
func (sc *subscriptionChecker) testStates(ctx context.Context, t *trial) {
	if deadline, limited := ctx.Deadline(); limited { // leave time for the trials of other subscriptions
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	for _, recorded := range t.stateEvents {
		var v eventwire.View
		if sc.stateAfter == nil || eventwire.ViewRecorded(recorded, &v) != nil {
			return
		}
		state, err := sc.stateAfter(ctx, string(v.Topic), string(v.Key), v.Revision, t.spec.StateVersion)
		if err != nil || state == nil {
			return
		}
		v.JSON = t.schemaView.DataAsJSON
		t.scope.Set(&v, state.Data)
		t.evaluate(t.stateValues, &v)
	}
}

// evaluate records the results of expressions for event v, which must be in the scope.
func (t *trial) evaluate(values []*exprResult, v *eventwire.View) {
	for _, x := range values {
		if x.kind != "" && x.kind != statementKey(t.spec, string(v.Type)) {
			continue
		}
		x.evaluated++
		switch result, err := x.Eval(&t.scope); {
		case err != nil:
			x.fail(v, err)
		case result.Kind == filter.None:
			x.absent++
		}
	}
}

// fail records that the expression failed on event v.
func (x *exprResult) fail(v *eventwire.View, err error) {
	if x.failed++; x.firstFailure == "" {
		x.firstFailure = fmt.Sprintf("%s at offset %d: %s", v.Type, v.Offset, err)
	}
}

// notes describes the results for the operator. Outside of a dry run, it reports only problems.
func (t *trial) notes(dry bool) (notes []string) {
	if t.read == 0 {
		return nil
	}
	if dry || t.matched == 0 {
		notes = append(notes, fmt.Sprintf("of the latest %d events in its topics, %d match", t.read, t.matched))
	}
	if u := &t.migrationErrors; u.failed > 0 {
		notes = append(notes, fmt.Sprintf("%d of them cannot be migrated and would not be delivered, for example %s", u.failed, u.firstFailure))
	}
	if u := &t.filterErrors; u.failed > 0 {
		notes = append(notes, fmt.Sprintf("the filter in where cannot be evaluated for %d of them, which would be skipped, for example %s", u.failed, u.firstFailure))
	}
	for _, x := range slices.Concat(t.values, t.stateValues) {
		if x.failed > 0 {
			notes = append(notes, fmt.Sprintf("%s cannot be evaluated for %d of them, for example %s", x.Field(), x.failed, x.firstFailure))
		}
		if x.absent > 0 && x.absent == x.evaluated {
			note := fmt.Sprintf("%s is %s, which is missing from all of them", x.Field(), x)
			if x.Reads("state") && x.evaluated < t.matched {
				note += fmt.Sprintf(" whose state was checked (%d)", x.evaluated)
			}
			notes = append(notes, note)
		}
	}
	return notes
}
