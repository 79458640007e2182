package retention

import (
	"cmp"
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// Server serves retention status and forecasts. A node handles the shards that it leads and asks the other nodes for
// the rest.
type Server struct {
	local     *Retention
	callPeers peer.Broadcaster
}

// NewServer returns a Server.
func NewServer(local *Retention, others peer.Broadcaster) *Server {
	return &Server{local: local, callPeers: others}
}

// Methods of the RPCs between nodes.
var (
	methodStatus   = peer.NewMethod[peer.Empty, []Status]("retention.status")
	methodForecast = peer.NewMethod[forecastRequest, []Forecast]("retention.forecast")
)

// forecastRequest is the request of methodForecast.
type forecastRequest struct {
	Topic  string                    `json:"topic"`
	Keep   *resource.RetentionPolicy `json:"keep"`
	Shards []uint32                  `json:"shards"`
}

// ServePeers registers the handlers for other nodes' requests about the shards that this node leads.
func (s *Server) ServePeers(mux *peer.Mux) {
	methodStatus.Handle(mux, func(context.Context, peer.Empty) ([]Status, error) { return s.local.Status(), nil })
	methodForecast.Handle(mux, func(ctx context.Context, q forecastRequest) ([]Forecast, error) {
		if q.Keep == nil {
			return nil, errs.New(errs.Invalid, "the peer's request for a forecast has no policy")
		}
		return s.local.Forecast(ctx, q.Topic, q.Keep, q.Shards)
	})
}

// Status returns the status of every shard that has a policy and whose leader responds.
func (s *Server) Status(ctx context.Context) []Status {
	return mergeShards(s.local.Status(), methodStatus.Collect(ctx, s.callPeers, peer.Empty{}), func(a *Status) uint32 { return a.Shard })
}

// Forecast returns the effect of a policy on each of the topic's shards whose leader responds. It fails if a leader
// does, whichever node that is.
func (s *Server) Forecast(ctx context.Context, topic string, keep *resource.RetentionPolicy, shards []uint32) ([]Forecast, error) {
	local, err := s.local.Forecast(ctx, topic, keep, shards)
	if err != nil || len(local) == len(shards) {
		return local, err
	}
	var others [][]Forecast
	for _, r := range methodForecast.Broadcast(ctx, s.callPeers, forecastRequest{topic, keep, shards}) {
		if others = append(others, r.Response); !isSilent(r.Err) && ctx.Err() == nil {
			err = cmp.Or(err, r.Err)
		}
	}
	all := mergeShards(local, others, func(a *Forecast) uint32 { return a.Shard })
	if err != nil && len(all) < len(shards) {
		return nil, err
	}
	return all, nil
}

// mergeShards combines this node's results with those of the others, and returns one per shard, sorted by shard.
func mergeShards[T any](local []T, others [][]T, shard func(*T) uint32) []T {
	all := append(local, slices.Concat(others...)...)
	slices.SortFunc(all, func(a, b T) int { return cmp.Compare(shard(&a), shard(&b)) })
	return slices.CompactFunc(all, func(a, b T) bool { return shard(&a) == shard(&b) })
}
