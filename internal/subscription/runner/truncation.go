package runner

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/rowscope"
)

// For a TRUNCATE, a source writes a deletion for each row that has events in the log. A sink with upsert applies those,
// and would silently keep all other rows. It must not delete them, because they may belong to another writer. The lane
// therefore stops at a TableTruncated event if the table has a row that no event of the topic refers to. This test does
// not depend on which deletions and later insertions have been applied, so it also holds with several lanes.

// checkTruncation returns a FaultStop failure if a batch contains a TRUNCATE that would leave rows in the sink's table.
func (w *worker) checkTruncation(ctx context.Context, batch []subscription.Event) error {
	matcher, ok := w.pipeline.TxSink.(subscription.RowMatcher)
	if !ok || w.pipeline.copiesOnly == nil {
		return nil
	}
	i := slices.IndexFunc(batch, func(e subscription.Event) bool {
		// In a table without a key, the event also starts each snapshot, and no deletions accompany it.
		return string(e.View.Type) == tabledef.TableTruncated && (e.Table == nil || len(e.Table.Key) > 0)
	})
	if i < 0 || !w.pipeline.copiesOnly(string(batch[i].View.Topic)) {
		return nil
	}
	v := &batch[i].View
	n, err := matcher.UnmatchedRows(ctx, func(yield func([]subscription.Event, error) bool) {
		if yield(batch, nil) { // with one lane, the batch usually matches all rows
			w.readNewestFirst(ctx, v.Topic, yield)
		}
	})
	if err != nil || n == 0 {
		return err
	}
	name, at := w.set.Name, subscription.HoldKey{Topic: string(v.Topic), Key: string(v.Key), EventRevision: v.Revision}
	return &subscription.Failure{Fault: subscription.FaultStop, NamesCommand: true, Event: at, Message: fmt.Sprintf(
		"cannot follow a TRUNCATE in %s: the target table has "+
			"rows (at least %d) without events in the log, and the source writes no deletions for those; delete the truncated rows "+
			"from the target and run `gesta subscriptions resume %s`, or keep them with %s; a sink with `mirror: true` does not "+
			"have this limitation", at.Topic, n, name, lane.SkipCommand(name, at))}
}

// readNewestFirst yields the events that all lanes read from a topic, before any filter on their contents.
func (w *worker) readNewestFirst(ctx context.Context, topic []byte, yield func([]subscription.Event, error) bool) {
	spec := event.ReadSpec{
		Scope: event.ScopeTopic, Topic: topic, KeyPrefix: w.pipeline.Spec.KeyPrefix, From: event.Point{Kind: event.End}, Backwards: true,
	}
	for b, err := range logscan.Batches(ctx, w.log.Read, spec) {
		var events []subscription.Event
		if err == nil {
			events, err = copyEvents(b.Events, nil)
		}
		if err != nil {
			message := "cannot read the log to check a TRUNCATE: " + err.Error()
			yield(nil, &subscription.Failure{Fault: subscription.FaultTransient, Message: message})
			return
		}
		for i := range events {
			events[i].View.JSON = w.pipeline.json
		}
		if !yield(events, nil) {
			return
		}
	}
}

// isOnlyInput reports whether a topic is on one shard, and is the only one that any subscription writes to the table of
// a SQL sink.
func (m *Subscriptions) isOnlyInput(topic string, to *resource.To) bool {
	existing, _ := m.topics()
	declared, _, _ := m.opts.Resources("subscription")
	for _, s := range m.subscriptions(declared) {
		if !rowscope.SameTable(s.spec.To, to) {
			continue
		}
		if slices.ContainsFunc(s.spec.Patterns(), func(p string) bool { return p != topic && !strings.Contains(p, "*") }) {
			return false
		}
		for _, topics := range existing {
			if slices.ContainsFunc(topics.Keys(), func(other string) bool { return other != topic && s.spec.Reads(other) }) {
				return false
			}
		}
	}
	return existing.partitions(topic) <= 1
}
