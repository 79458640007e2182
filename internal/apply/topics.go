package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// topicChecker is the checker of topics.
type topicChecker struct {
	baseChecker
	log             Log
	handlerService  func(kind string) string
	snapshotType    func(kind string) (state string, version uint32)
	estimateRemoval func(ctx context.Context, topic string, k *resource.RetentionPolicy) (Removal, error)
	trySource       tryFunc
}

func (*topicChecker) connection(d *resource.Declaration) *connection {
	if !d.IsExternal() {
		return nil
	}
	return &connection{field: "kafka"}
}

func (tc *topicChecker) try(
	ctx context.Context, r *resource.Resource, by event.SchemaView, timeout time.Duration,
) ([]string, error) {
	return tc.trySource(ctx, r, by, timeout)
}

func (tc *topicChecker) planDeletion(ctx context.Context, r *resource.Resource, p *deletionPlan) {
	p.warnReaders("these readers depend on the topic", p.readers.of(ctx, r.Name))
	for _, name := range p.readers.constraintsOf(r.Name) {
		p.warn(name + " is deleted with the topic")
	}
	for name, events := range tc.log.Topics {
		if name == r.Name && events > 0 { // Log.DeleteTopic would fail
			p.result.Obstacles = append(p.result.Obstacles, fmt.Sprintf("topic %s is not empty; "+
				"to delete it with its events, run `gesta topics delete %s --with-events`", name, name))
		}
	}
}

// delete deletes the topic, which also deletes its resource.
func (tc *topicChecker) delete(ctx context.Context, d *deletion) error {
	if err := d.checkVersion(); err != nil {
		return err
	}
	return tc.log.DeleteTopic(ctx, admin.CallerOf(ctx), d.name)
}

// noteMissingInputs warns if a subscription or derived topic names a topic that does not exist. The name may be
// misspelled, in which case no event would ever arrive.
func noteMissingInputs(_ context.Context, p *plan) {
	sources := sync.OnceValue(p.after.tableSources)
	for _, c := range p.changes {
		spec := readerOf(c.Body)
		if spec == nil || c.isUnchanged() {
			continue
		}
		for _, name := range spec.Patterns() {
			expected := func(in *resource.Source) bool { return in.HasPatterns() && in.MayWrite(name) }
			if !strings.Contains(name, "*") && !p.topics()[name] && !slices.ContainsFunc(sources(), expected) {
				c.note(missingTopicNote(name, p.topics()))
			}
		}
	}
}

// noteMirrors warns about a mirror whose topics no source writes to, or that may miss expired events.
func (*subscriptionChecker) noteMirrors(_ context.Context, p *plan) {
	sources := sync.OnceValue(p.after.tableSources)
	for c, spec := range modified[*resource.Subscription](p) {
		if !spec.IsMirror() {
			continue
		}
		if !slices.ContainsFunc(sources(), spec.MayRead) {
			c.note("warning: no PostgreSQL or MySQL source captures tables into " +
				strings.Join(spec.Patterns(), ", ") + "; a mirror copies only such tables")
		}
		if c.Old == nil {
			c.note(expiryNotes(p.after.store, spec)...)
		}
	}
}

// expiryNotes warns if a new mirror reads a topic whose old events may have expired.
func expiryNotes(store StoreReader, mirror *resource.Subscription) []string {
	topics, _, _ := store.Resources(resource.KindTopic)
	for _, r := range topics {
		if t, err := r.Topic(); err == nil && t.Keep != nil && t.Keep.Limited() && mirror.Reads(r.Name) {
			return []string{"warning: the retention policy of topic " + r.Name + " deletes old events, so the copy may lack " +
				"rows or large values until you run `gesta sources resync`"}
		}
	}
	return nil
}

// missingTopicNote returns the note for a topic that is not among the known ones.
func missingTopicNote(name string, known map[string]bool) string {
	return "topic " + name + " does not exist yet" + suggest.DidYouMean(name, slices.Sorted(maps.Keys(known)))
}

// tableSources returns the sources that capture tables.
func (o overlay) tableSources() (all []*resource.Source) {
	for _, r := range o.resources(resource.KindSource) {
		if in, err := r.Source(); err == nil && in.CapturesTables() {
			all = append(all, in)
		}
	}
	return all
}

// topicsWith returns the set of topics that will exist after the resources are applied.
func topicsWith(log LogReader, all []*resource.Declaration) map[string]bool {
	known := map[string]bool{}
	for name := range log.Topics {
		known[name] = true
	}
	for _, d := range all {
		for _, name := range d.DeclaredTopics() {
			known[name] = true
		}
	}
	return known
}
