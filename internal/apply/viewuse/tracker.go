// Package viewuse records which services use each started view, and deletes the views that are no longer needed.
//
// A connected process has a [Hold] in the memory of its node. A survey collects the holds of all nodes, and the meta group
// stores the outcome as each view's resource.ViewUse, so all nodes agree on it. The first shard's leader surveys
// periodically, and any node does when one of its processes becomes ready.
//
// Three rules keep the cleanup away from the views in use:
//
//   - Time is a count of surveys in the leader's memory. A survey counts only if every node answers and the service is
//     running, so an outage, a partition, a restore or a jump of the clock can only delay a deletion.
//   - Only a view that was recorded as unused before a survey can be deleted after it.
//   - Each change expects the record that preceded its survey. If a start revives a view meanwhile, either the deletion or
//     [Hold.Record] fails.
package viewuse

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// surveyTimeout limits the wait for a node that hangs.
const surveyTimeout = 2 * time.Second

// Store holds the resources. The meta group implements it.
type Store interface {
	Refresh(ctx context.Context) error
	Resources(kind string) (all []resource.Resource, version uint64, changed <-chan struct{})
	Resource(kind, name string) (resource.Resource, bool)
	// ChangeViewUse makes all changes, or fails with errs.Conflict if one is outdated.
	ChangeViewUse(ctx context.Context, changes []resource.ViewUseChange) error
}

// Tracker tracks the holds of one node. It is safe for concurrent use.
type Tracker struct {
	store Store
	peers peer.Broadcaster

	mu    sync.Mutex
	holds map[*Hold]struct{}
}

// New returns a Tracker. peers must report an error for every other member that it cannot reach.
func New(store Store, peers peer.Broadcaster) *Tracker {
	return &Tracker{store: store, peers: peers, holds: map[*Hold]struct{}{}}
}

var methodSurvey = peer.NewMethod[struct{}, *survey]("views/use")

// ServePeers registers the handler for other nodes' surveys.
func (t *Tracker) ServePeers(mux *peer.Mux) {
	methodSurvey.Handle(mux, func(context.Context, struct{}) (*survey, error) { return t.surveyLocal(), nil })
}

// Holders returns the services that hold a view on any reachable node, in order.
func (t *Tracker) Holders(ctx context.Context, view string) []string {
	s, _ := t.surveyAll(ctx)
	return slices.Sorted(maps.Keys(s.Holders[view]))
}

func (t *Tracker) surveyLocal() *survey {
	views, _ := t.startedViews()
	topics := map[string]string{}
	recorded := map[string][]string{} // the views of each service
	for _, view := range views {
		topics[view.Name] = resource.ViewTopic(view.Kind, view.Version().Spec)
		for service := range view.Use.Services {
			recorded[service] = append(recorded[service], view.Name)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s := &survey{Running: servicesByView{}, Holders: servicesByView{}}
	for h := range t.holds {
		for _, view := range h.views {
			s.Holders.add(view, h.service, h.state())
		}
		for _, view := range recorded[h.service] {
			if !s.isRunning(view, h.service) && h.mayEndUse(view, topics) {
				s.Running.add(view, h.service, resource.UseRunning)
			}
		}
	}
	return s
}

// surveyAll collects the holds of the nodes, and reports whether all have answered.
func (t *Tracker) surveyAll(ctx context.Context) (s *survey, complete bool) {
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	results := methodSurvey.Broadcast(ctx, t.peers, struct{}{})
	s = t.surveyLocal()
	complete = true
	for _, r := range results {
		if r.Err != nil {
			complete = false
			continue
		}
		s.Running.merge(r.Response.Running)
		s.Holders.merge(r.Response.Holders)
	}
	return s, complete
}

// startedViews returns the started views on this node, and a channel that is closed when any resource changes.
func (t *Tracker) startedViews() (views []*resource.Resource, changed <-chan struct{}) {
	all, _, changed := t.store.Resources(resource.KindView)
	for i := range all {
		if resource.IsStartedView(all[i].Name) {
			views = append(views, &all[i])
		}
	}
	return views, changed
}
