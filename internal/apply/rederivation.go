package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkRederivations rejects a derived topic that would start over on input events whose results it already has. That
// happens after a rollback, when an input topic is added again, and when the source is deleted and applied again.
func (sc *sourceChecker) checkRederivations(ctx context.Context, p *plan) error {
	var problems resource.Problems
	for c, spec := range declared[*resource.Source](p) {
		if spec.Events == nil {
			continue
		}
		start := freshStartOf(&c.Effect, c.item, spec)
		if start == nil {
			continue
		}
		topic, until, err := sc.findRederived(ctx, start)
		if err != nil {
			return err
		}
		if topic == "" {
			continue
		}
		repeats := fmt.Sprintf("topic %s already has results for events of %s, which would be derived twice", spec.Topic, topic)
		if p.isForcedByCaller() {
			c.note("warning: " + repeats)
			continue
		}
		problems.Add(c.Problem("from", "is too early: %s; to continue after them, apply the source with from: time:%s; "+
			"otherwise, write to a new topic, or apply it with --force", repeats, until.UTC().Format(time.RFC3339Nano)))
	}
	return problems.Err()
}

// freshStart describes the input that a derived topic begins to read without a checkpoint.
type freshStart struct {
	output string
	reads  func(topic string) bool
	from   string // a position token, or "" for the start
	// previous is the source before the change, or nil. If recreated is set, it loses its checkpoint.
	previous  *resource.Resource
	recreated bool
}

// freshStartOf returns nil if the source continues from its checkpoint for all topics.
func freshStartOf(e *resource.Effect, item *resource.Item, spec *resource.Source) *freshStart {
	f := &freshStart{output: spec.Topic, reads: spec.Events.Reads, from: item.From, previous: e.Old, recreated: item.Recreate}
	if e.Old == nil || item.Recreate {
		return f
	}
	added := len(item.Scopes) - 1
	if added < max(len(e.Old.Scopes), 1) {
		return nil
	}
	f.from, f.reads = item.Scopes[added].From, func(topic string) bool { return resource.ScopeOf(item.Scopes, topic) == added }
	return f
}

// findRederived returns an input topic with events that would be derived twice, or "". until is the recorded time from
// which events have not been derived.
func (sc *sourceChecker) findRederived(ctx context.Context, f *freshStart) (topic string, until time.Time, err error) {
	var inputs []string
	filled := false
	for name, events := range sc.log.Topics {
		if filled = filled || name == f.output && events > 0; f.reads(name) {
			inputs = append(inputs, name)
		}
	}
	if !filled {
		return "", until, nil
	}
	orphaned, err := sc.orphanedInputs(ctx, f, inputs)
	if err != nil {
		return "", until, err
	}
	for _, input := range inputs {
		before := cmp.Or(orphaned[input], f.derivedUntil(input))
		if before.IsZero() {
			continue
		}
		repeats, err := sc.hasEventBefore(ctx, input, f.from, before)
		if err != nil {
			return "", until, err
		}
		if repeats && before.After(until) {
			topic, until = input, before
		}
	}
	return topic, until, nil
}

// derivedUntil returns when the last retained version that derived the output from an input topic was replaced, or the
// zero time if there is no such version.
func (f *freshStart) derivedUntil(input string) time.Time {
	if f.previous == nil {
		return time.Time{}
	}
	replaced := time.Now()
	for _, v := range slices.Backward(f.previous.Versions) {
		body, _ := resource.Parse(resource.KindSource, v.Spec)
		if spec, is := body.(*resource.Source); is && spec.Topic == f.output && spec.Events != nil && spec.Events.Reads(input) {
			return replaced
		}
		replaced = v.Time
	}
	return time.Time{}
}

// orphanedInputs finds the recent output events whose source has lost its checkpoint. For each of the given topics from
// which some were derived, it returns the time just after the last such input event.
func (sc *sourceChecker) orphanedInputs(
	ctx context.Context, f *freshStart, topics []string,
) (map[string]time.Time, error) {
	running := map[string]bool{}
	sources, _, _ := sc.store.Resources(resource.KindSource)
	for i := range sources {
		r := &sources[i]
		if spec, err := r.Source(); err == nil && spec.Topic == f.output && !(f.recreated && r.ID == f.previous.ID) {
			running[r.ID[strings.LastIndexByte(r.ID, '_')+1:]] = true
		}
	}
	var inputs []position.Position
	newest := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(f.output), From: event.Point{Kind: event.End}, Backwards: true, Limit: trialEvents}
	_, err := findEvent(ctx, sc.log, newest, func(v *eventwire.View) bool {
		// The ID of a derived event begins with the end of its source's ID and the input's position.
		source, rest, _ := strings.Cut(string(v.ID), "-")
		if at := leadingPosition(rest); !running[source] && at.Offset > 0 {
			inputs = append(inputs, at)
		}
		return false
	})
	if err != nil {
		return nil, err
	}
	until := map[string]time.Time{}
	for _, at := range slices.Compact(inputs) {
		if len(until) == len(topics) {
			break
		}
		at.Offset--
		next := event.ReadSpec{Scope: event.ScopeAll, Shard: at.Shard, From: event.Point{Kind: event.AtPosition, Position: at}, Limit: 1}
		input, err := findEvent(ctx, sc.log, next, func(v *eventwire.View) bool { return v.Offset == at.Offset+1 })
		switch code := errs.CodeOf(err); {
		case code == errs.Invalid, code == errs.Trimmed, code == errs.NotFound:
			// the input has been deleted, or the output was imported from another cluster
		case err != nil:
			return nil, err
		case input != nil && slices.Contains(topics, string(input.Topic)) && until[string(input.Topic)].IsZero():
			until[string(input.Topic)] = time.Unix(0, input.Recorded+1)
		}
	}
	return until, nil
}

// leadingPosition parses a position token that ends with the text or at a hyphen. A token can itself contain hyphens.
// It returns the zero position if there is none.
func leadingPosition(text string) position.Position {
	for end := len(text); end > 0; end = strings.LastIndexByte(text[:end], '-') {
		if at, err := position.Parse(text[:end]); err == nil {
			return at
		}
	}
	return position.Position{}
}

// hasEventBefore reports whether a topic may have an event after the position token from that was recorded before a
// time. A token spans all shards, so it is checked against the next event of any topic in each.
func (sc *sourceChecker) hasEventBefore(ctx context.Context, topic, from string, before time.Time) (bool, error) {
	earlier := func(v *eventwire.View) bool { return v.Recorded < before.UnixNano() }
	found, err := findEvent(ctx, sc.log, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic), Limit: 1}, earlier)
	if found == nil || from == "" {
		return found != nil, err
	}
	starts, err := position.ParseList(from)
	if err != nil {
		return false, err
	}
	for _, at := range starts {
		next := event.ReadSpec{Scope: event.ScopeAll, Shard: at.Shard, Limit: 1}
		if at.Offset > 0 {
			next.From = event.Point{Kind: event.AtPosition, Position: at}
		}
		if found, err := findEvent(ctx, sc.log, next, earlier); found != nil || err != nil {
			return found != nil, err
		}
	}
	return false, nil
}
