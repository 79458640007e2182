package apply

import (
	"context"
	"errors"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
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
