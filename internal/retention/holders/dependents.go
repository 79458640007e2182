package holders

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/subscription"
)

// dependent is a retention.Dependent with the topics that it reads.
type dependent struct {
	retention.Dependent
	reads func(topic string) bool
}

// Dependents returns a function that lists the subscriptions, sources and views that currently depend on a topic. The
// topic need not exist.
func (f *Finder) Dependents(ctx context.Context) func(topic string) []retention.Dependent {
	all := f.subscriptionDependents(ctx)
	sources, _, _ := f.meta.Resources(resource.KindSource)
	for _, r := range sources {
		if s, err := r.Source(); err == nil && s.Events != nil {
			d := retention.Dependent{Kind: receipt.HolderSource, Name: r.Name, Residue: derivedResidualData(s)}
			all = append(all, dependent{d, s.Events.Reads})
		}
	}
	views, _, _ := f.meta.Resources(resource.KindView)
	for _, r := range views {
		if v, err := r.View(); err == nil {
			d := retention.Dependent{Kind: receipt.HolderView, Name: r.Name}
			all = append(all, dependent{d, func(topic string) bool { return topic == v.Topic }})
		}
	}
	return func(topic string) (found []retention.Dependent) {
		for _, d := range all {
			if d.reads(topic) {
				found = append(found, d.Dependent)
			}
		}
		return found
	}
}

// subscriptionDependents returns the subscriptions and their earlier destinations.
func (f *Finder) subscriptionDependents(ctx context.Context) (all []dependent) {
	list, unknown := f.o.Consumers.ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{})
	stalled := map[string]bool{}
	for _, l := range list.GetLanes() {
		if l.GetState() != subscription.Running || l.GetReason() != "" || len(l.GetHeld()) > 0 {
			stalled[l.GetSubscription()] = true
		}
	}
	subscriptions, _, _ := f.meta.Resources(resource.KindSubscription)
	for _, r := range subscriptions {
		s, err := r.Subscription()
		if _, deliversActions := action.KindOf(r.Name); err != nil || deliversActions {
			continue
		}
		d := retention.Dependent{
			Kind: receipt.HolderSubscription, Name: r.Name, Residue: residualData(r.Name, s),
			Stalled: r.Paused || stalled[r.Name] || unknown != nil,
		}
		all = append(all, dependent{d, s.Reads})
		for _, former := range formerSinks(&r, []uint32{router.FirstShard}) { // they are the same in every shard
			d := retention.Dependent{Kind: former.Kind, Name: former.Name, Residue: former.Residue}
			all = append(all, dependent{d, former.Reads})
		}
	}
	return all
}
