package apply

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// sourceChecker is the checker of sources, including those of derived topics.
type sourceChecker struct {
	baseChecker
	store        StoreReader
	log          LogReader
	starts       startResolver
	trySource    tryFunc
	removeSource func(ctx context.Context, name string) error
}

func (*sourceChecker) affectsWorkers(c *change) bool { return c.Action == resource.Changed }

func (*sourceChecker) usage(d *resource.Declaration, _ string) usage {
	spec := d.Body.(*resource.Source)
	return usage{
		readsData:      true,
		types:          spec.Events.Types,
		readsStored:    spec.Events.Schema == resource.SchemaStored,
		passesData:     spec.Events.Data == "" && spec.Events.Split == "",
		rebuild:        "`gesta sources resync " + d.Name + "` derives all events again in topic " + spec.Topic,
		compactionLoss: unreadEventsLoss,
		expiryLoss: "the derived topic stops if events expire unread after its retention hold, " +
			"and a resync omits expired events",
	}
}

func (*sourceChecker) addEvidence(d *resource.Declaration, all *declaredReaders) {
	if spec := d.Body.(*resource.Source); spec.Events != nil {
		all.isDerived[spec.Topic] = true
	}
}

func (*sourceChecker) checkCaptured(c *change, tables func() []*tabledef.Table) resource.Problems {
	if spec := c.Body.(*resource.Source); spec.Events != nil && spec.From != "end" {
		c.note(staleColumnNotes(tables())...)
	}
	return nil
}

func (*sourceChecker) connection(d *resource.Declaration) *connection {
	return &connection{field: d.Body.(*resource.Source).Kind()}
}

func (sc *sourceChecker) try(
	ctx context.Context, r *resource.Resource, by event.SchemaView, timeout time.Duration,
) ([]string, error) {
	return sc.trySource(ctx, r, by, timeout)
}

func (sc *sourceChecker) planDeletion(_ context.Context, r *resource.Resource, p *deletionPlan) {
	spec, err := r.Source()
	if err != nil {
		return // written by a newer version
	}
	if spec.IsOutbox() {
		p.warn("outbox events that the source has not ingested are lost, because an outbox cannot be resynced")
	}
	for topic := range sc.log.Topics {
		if spec.MayIngest(topic) {
			p.warnReaders("these readers of topic "+topic+" get no more events from the source", p.readers.resourcesOf(topic))
		}
	}
}

// delete first drops the source's upstream objects, unless the deletion is forced or the store will reject it.
func (sc *sourceChecker) delete(ctx context.Context, d *deletion) error {
	if !d.force && d.checkVersion() == nil {
		if err := sc.removeSource(ctx, d.name); err != nil {
			return errs.New(errs.CodeOf(err), "source %s was paused but not deleted: %w. "+
				"Pass --force to delete it anyway and leave its upstream objects in place", d.name, err)
		}
	}
	return d.deleteByName(ctx)
}

func (sc *sourceChecker) completeItem(ctx context.Context, c *change) error {
	spec := c.Body.(*resource.Source)
	switch {
	case c.Action == resource.Created && spec.Events != nil:
		return sc.starts.start(ctx, c)
	case c.Action == resource.Changed:
		return sc.updateSourceStart(ctx, c, spec)
	}
	return nil
}

// updateSourceStart implements completeItem for a changed source.
func (sc *sourceChecker) updateSourceStart(ctx context.Context, c *change, now *resource.Source) error {
	was, err := c.Old.Source()
	switch {
	case err != nil:
		return err
	case was.Kind() != now.Kind():
		return resource.Problems{c.Problem(now.Kind(), "cannot replace %s, because the stored source position is not valid for another type of upstream; "+
			"create a source with another name", was.Kind())}.Err()
	case now.Events == nil:
		return nil
	case was.Topic != now.Topic:
		return sc.starts.restart(ctx, c, "the output topic changed, so the source restarts")
	}
	if err := sc.starts.widen(ctx, c, readerOf(was)); err != nil || c.item.Recreate {
		return err
	}
	c.note("the change applies from the current position; existing derived events are unchanged")
	return nil
}
