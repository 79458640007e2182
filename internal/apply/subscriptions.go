package apply

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/rowscope"
)

// subscriptionChecker is the checker of subscriptions.
type subscriptionChecker struct {
	baseChecker
	log        LogReader
	starts     startResolver
	stateAfter stateFunc
	lanes      func(context.Context, *gestav1.ListSubscriptionsRequest) (*gestav1.ListSubscriptionsResponse, error)
	trySink    func(ctx context.Context, s *resource.Subscription, timeout time.Duration) ([]string, error)
}

func (*subscriptionChecker) checkExpression(c *compiler, d *resource.Declaration, field, text string) error {
	_, err := c.compile(d.Environment(field), field, text)
	if err == nil || field != "where" || !d.Body.(*resource.Subscription).WithState {
		return err
	}
	if c.accepts(resource.Environment{Language: resource.LanguageValue, State: true, IsCondition: true}, text) {
		return errors.New("state is not available in where, because it is loaded only for matching events; " +
			"filter on state in the sink instead, for example in a table sink's delete condition")
	}
	return err
}

func (*subscriptionChecker) affectsWorkers(c *change) bool { return c.Action == resource.Changed }

func (*subscriptionChecker) usage(d *resource.Declaration, _ string) usage {
	spec := d.Body.(*resource.Subscription)
	u := usage{
		readsData:      true,
		types:          spec.Types,
		readsStored:    spec.Schema == resource.SchemaStored,
		passesData:     !mapsColumns(d, spec),
		compactionLoss: unreadEventsLoss,
		expiryLoss: "delivery stops if events expire undelivered after the retention hold, " +
			"and a restart or rebuild omits expired events",
	}
	if spec.To.TableMapping() != nil {
		u.rebuild = "`gesta subscriptions rebuild " + d.Name + "` rebuilds its table"
	}
	return u
}

func (*subscriptionChecker) addEvidence(d *resource.Declaration, all *declaredReaders) {
	spec := d.Body.(*resource.Subscription)
	if spec.To.Entity != nil {
		all.markEntities(spec.To.Entity.Kind, "subscription "+d.Name+" sends them commands")
	}
	if spec.WithState {
		for _, topic := range spec.Patterns() {
			all.markEntities(topic, "subscription "+d.Name+" reads their states")
		}
	}
}

func (*subscriptionChecker) checkCaptured(c *change, tables func() []*tabledef.Table) resource.Problems {
	spec := c.Body.(*resource.Subscription)
	if spec.IsMirror() {
		c.note(unknownTableNotes(spec.To.TableMapping().Tables, tables())...)
	} else if spec.StartingPoint() != "end" {
		c.note(staleColumnNotes(tables())...)
	}
	return nil
}

func (*subscriptionChecker) connection(d *resource.Declaration) *connection {
	to := d.Body.(*resource.Subscription).To
	conn := &connection{field: "to." + to.Kind()}
	if to.SQLite != nil {
		conn.fileNode = &to.SQLite.NodeID
	}
	return conn
}

func (sc *subscriptionChecker) try(
	ctx context.Context, r *resource.Resource, _ event.SchemaView, timeout time.Duration,
) ([]string, error) {
	spec, err := r.Subscription()
	if err != nil {
		return nil, err
	}
	return sc.trySink(ctx, spec, timeout)
}

func (sc *subscriptionChecker) completeItem(ctx context.Context, c *change) error {
	spec := c.Body.(*resource.Subscription)
	c.item.Paused = spec.StartPaused
	switch c.Action {
	case resource.Created:
		return sc.starts.start(ctx, c)
	case resource.Changed:
		return sc.updateSubscriptionStart(ctx, c, spec)
	}
	return nil
}

// updateSubscriptionStart implements completeItem for a changed subscription.
func (sc *subscriptionChecker) updateSubscriptionStart(
	ctx context.Context, c *change, now *resource.Subscription,
) error {
	was, err := c.Old.Subscription()
	if err != nil {
		return err
	}
	if was.To.Kind() != now.To.Kind() {
		return sc.starts.restart(ctx, c, "the sink type changed, so the subscription restarts")
	}
	if was.Lanes != now.Lanes && was.From != now.From {
		return sc.starts.restart(ctx, c, "the number of lanes changed, so the subscription restarts")
	}
	if was.Lanes != now.Lanes {
		return resource.Problems{c.Problem("lanes", "cannot change to %d from %d, because each lane has its own checkpoint; "+
			"to restart the subscription with the new lanes, also change its \"from\" setting, or use another name", now.Lanes, was.Lanes)}.Err()
	}
	if again := "gesta subscriptions restart " + c.Name + " --from start"; filtersDiffer(c.result.Differences) {
		c.note("the new filter applies from the current checkpoint; to deliver earlier events too, run: " + again)
	} else if columnsDiffer(c.result.Differences) {
		c.note("existing rows are not updated until their next event; to update them all, run: " + again)
	}
	return sc.starts.widen(ctx, c, was)
}

// filtersDiffer reports whether the change selects different events from the same topics.
func filtersDiffer(all []*gestav1.ResourceDifference) bool {
	return slices.ContainsFunc(all, func(d *gestav1.ResourceDifference) bool {
		return slices.Contains([]string{"types", "tags", "key_prefix", "where"}, d.GetField())
	})
}

// columnsDiffer reports whether the change affects a table's column mapping.
func columnsDiffer(all []*gestav1.ResourceDifference) bool {
	return slices.ContainsFunc(all, func(d *gestav1.ResourceDifference) bool { return strings.Contains(d.GetField(), ".columns") })
}

// mapsColumns reports whether expressions define what a subscription writes to a table.
func mapsColumns(d *resource.Declaration, s *resource.Subscription) (found bool) {
	d.Expressions(func(path string, _ resource.Expression) { found = found || strings.HasPrefix(path, "to.") })
	return found && s.To.TableMapping() != nil
}

// noteDeletions warns about a sink in which a tombstone can delete the rows of other streams.
func (*subscriptionChecker) noteDeletions(_ context.Context, p *plan) {
	sinks := sync.OnceValue(func() []rowscope.Sink { return rowscope.Sinks(p.after.resources(resource.KindSubscription)) })
	for c, spec := range modified[*resource.Subscription](p) {
		if warning := rowscope.Warning(c.Name, spec, sinks()); warning != "" {
			c.note("warning: " + warning)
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
