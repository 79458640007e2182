package gateway

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// An entity.Report can be larger than a health report may be, so health reports carry only its revision. A node that
// has an older one fetches it. An attachment is also pushed, so that all nodes know a handler before its process does.
var (
	methodFetchReport = peer.NewMethod[peer.Empty, entity.Report]("entity.report")
	methodPushReport  = peer.NewMethod[entity.Report, peer.Empty]("entity.push_report")
)

const (
	fetchReportTimeout = 2 * time.Second
	// pushReportTimeout limits how long an unresponsive node delays an attachment.
	pushReportTimeout = 250 * time.Millisecond
)

// PeerHealth is what the health report of another live node states about its handlers.
type PeerHealth struct {
	Node uint64 // its replica ID
	// Name is its node ID, and Address its advertised gRPC address.
	Name, Address string
	// Origin and Revision identify its entity.Report.
	Origin   string
	Revision uint64
	// StateVersions has the state version of each kind that it serves.
	StateVersions map[string]uint32
}

// reportExchange keeps the dispatcher informed about the handlers of other nodes. It is safe for concurrent use.
type reportExchange struct {
	dispatcher *entity.Dispatcher
	nodes      Nodes
	livePeers  func() []PeerHealth
	clock      clock.Clock

	mu       sync.Mutex
	reports  map[string]*entity.Report // by origin
	fetching map[uint64]bool           // by node
	peers    []entity.Peer             // as last passed to the dispatcher
	applied  <-chan struct{}           // closed once the dispatcher uses peers
}

func newReportExchange(d *entity.Dispatcher, nodes Nodes, livePeers func() []PeerHealth, c clock.Clock) *reportExchange {
	return &reportExchange{
		dispatcher: d, nodes: nodes, livePeers: livePeers, clock: c,
		reports: map[string]*entity.Report{}, fetching: map[uint64]bool{}, applied: d.SetPeers(nil),
	}
}

// refresh passes any changes to the dispatcher, and starts to fetch the outdated reports. The returned channel is closed
// once the changes have taken effect.
func (x *reportExchange) refresh() <-chan struct{} {
	x.mu.Lock()
	defer x.mu.Unlock()
	live := x.livePeers()
	maps.DeleteFunc(x.reports, func(origin string, _ *entity.Report) bool {
		return !slices.ContainsFunc(live, func(h PeerHealth) bool { return h.Origin == origin })
	})
	var peers []entity.Peer
	for _, h := range live {
		p := entity.Peer{
			Node: h.Node, Name: h.Name, Address: h.Address,
			Report: x.reports[h.Origin], StateVersions: h.StateVersions,
		}
		peers = append(peers, p)
		outdated := p.Report == nil || p.Report.Revision < h.Revision
		if outdated && !x.fetching[h.Node] {
			x.fetching[h.Node] = true
			go x.fetch(h.Node, h.Origin)
		}
	}
	if !reflect.DeepEqual(peers, x.peers) {
		x.peers = peers
		x.applied = x.dispatcher.SetPeers(peers)
	}
	return x.applied
}

// fetch requests a node's report. After a failure, the next health report causes another attempt.
func (x *reportExchange) fetch(node uint64, origin string) {
	r, err := methodFetchReport.Send(context.Background(), peer.To(x.nodes, node).WithTimeout(fetchReportTimeout), peer.Empty{})
	x.mu.Lock()
	delete(x.fetching, node)
	x.mu.Unlock()
	if err == nil && r.Origin == origin {
		x.receive(&r)
	}
}

// receive stores a report unless a newer one has arrived, and calls refresh.
func (x *reportExchange) receive(r *entity.Report) <-chan struct{} {
	r.Localize(x.clock.Now())
	x.mu.Lock()
	if old := x.reports[r.Origin]; old == nil || old.Revision < r.Revision {
		x.reports[r.Origin] = r
	}
	x.mu.Unlock()
	return x.refresh()
}

// push sends this node's report to the other nodes, and waits until they use it. A node that misses it fetches it.
func (x *reportExchange) push(ctx context.Context) {
	report := x.dispatcher.Report()
	var calls sync.WaitGroup
	for _, h := range x.livePeers() {
		calls.Go(func() {
			_, _ = methodPushReport.Send(ctx, peer.To(x.nodes, h.Node).WithTimeout(pushReportTimeout), report)
		})
	}
	calls.Wait()
}

// servePeers registers the handlers for the requests of fetch and push.
func (x *reportExchange) servePeers(mux *peer.Mux) {
	methodFetchReport.Handle(mux, func(context.Context, peer.Empty) (entity.Report, error) {
		return x.dispatcher.Report(), nil
	})
	methodPushReport.Handle(mux, func(_ context.Context, r entity.Report) (peer.Empty, error) {
		<-x.receive(&r)
		return peer.Empty{}, nil
	})
}

// RefreshPeers must be called when the result of EntityOptions.LivePeers may have changed. It does not block.
func (er *entityRouter) RefreshPeers() {
	if er.reports != nil {
		er.reports.refresh()
	}
}

// HandlerRevision identifies this node's current entity.Report, for its health report. Entities must be enabled.
func (er *entityRouter) HandlerRevision() (origin string, revision uint64) {
	r := er.dispatcher.Report()
	return r.Origin, r.Revision
}

// Deployment returns a summary of the builds that are attached for a kind in the whole cluster.
func (er *entityRouter) Deployment(kind string) entity.Deployment {
	if er.dispatcher == nil {
		return entity.Deployment{}
	}
	return er.dispatcher.Deployment(kind)
}

// DeploymentChanged returns a channel that is closed when the Deployment of any kind may have changed. Entities must be
// enabled.
func (er *entityRouter) DeploymentChanged() <-chan struct{} { return er.dispatcher.DeploymentChanged() }

// RollbackLimits describes what prevents a rollback to an attached build, by kind. Entities must be enabled.
func (er *entityRouter) RollbackLimits() map[string][]string { return er.dispatcher.RollbackLimits() }

// Builds returns the builds of a kind that are attached to any node. Entities must be enabled.
func (er *entityRouter) Builds(kind string) []declared.Build { return er.dispatcher.Builds(kind) }

// AttachedKinds returns the kinds that have a handler on any node. Entities must be enabled.
func (er *entityRouter) AttachedKinds() []string { return er.dispatcher.AttachedKinds() }

// EventFieldConflicts describes the fields of events that attached builds ignore, by kind. Entities must be enabled.
func (er *entityRouter) EventFieldConflicts() map[string][]string {
	return er.dispatcher.EventFieldConflicts()
}
