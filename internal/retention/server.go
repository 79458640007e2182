package retention

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Server serves retention status and forecasts. A node handles the shards that it leads and asks the other nodes for
// the rest.
type Server struct {
	local *Retention
	// others sends a request to all other nodes, which handle it in AnswerPeer, and returns their responses.
	others func(ctx context.Context, method string, body []byte) [][]byte
}

// NewServer returns a Server.
func NewServer(here *Retention, others func(ctx context.Context, method string, body []byte) [][]byte) *Server {
	return &Server{local: here, others: others}
}

// Methods of the RPCs between nodes.
const (
	methodStatus   = "retention.status"
	methodForecast = "retention.forecast"
)

// forecastRequest is the request of methodForecast.
type forecastRequest struct {
	Topic  string         `json:"topic"`
	Keep   *resource.Keep `json:"keep"`
	Shards []uint32       `json:"shards"`
}

// AnswerPeer serves another node's RPC for the locally led shards. It returns handled == false if the method is not a
// retention method.
func (s *Server) AnswerPeer(ctx context.Context, method string, body []byte) (answer []byte, handled bool, err error) {
	switch method {
	case methodStatus:
		answer, err = json.Marshal(s.local.Status())
	case methodForecast:
		var q forecastRequest
		if err := json.Unmarshal(body, &q); err != nil || q.Keep == nil {
			return nil, true, errs.New(errs.Invalid, "cannot decode peer request: %w", err)
		}
		var all []Forecast
		if all, err = s.local.Forecast(ctx, q.Topic, q.Keep, q.Shards); err == nil {
			answer, err = json.Marshal(all)
		}
	default:
		return nil, false, nil
	}
	return answer, true, err
}

// Status returns the status of every shard that has a policy and whose leader responds.
func (s *Server) Status(ctx context.Context) []Status {
	return collectShards(s, ctx, methodStatus, nil, s.local.Status(), func(a *Status) uint32 { return a.Shard })
}

// Forecast returns the effect of a policy on each of the topic's shards whose leader responds.
func (s *Server) Forecast(ctx context.Context, topic string, keep *resource.Keep, shards []uint32) ([]Forecast, error) {
	here, err := s.local.Forecast(ctx, topic, keep, shards)
	if err != nil || len(here) == len(shards) {
		return here, err
	}
	body, err := json.Marshal(forecastRequest{topic, keep, shards})
	if err != nil {
		return nil, err
	}
	return collectShards(s, ctx, methodForecast, body, here, func(a *Forecast) uint32 { return a.Shard }), nil
}

// collectShards appends the other nodes' responses and returns one result per shard, sorted by shard.
func collectShards[T any](s *Server, ctx context.Context, method string, body []byte, all []T, shard func(*T) uint32) []T {
	for _, b := range s.others(ctx, method, body) {
		var some []T
		if json.Unmarshal(b, &some) == nil {
			all = append(all, some...)
		}
	}
	slices.SortFunc(all, func(a, b T) int { return cmp.Compare(shard(&a), shard(&b)) })
	return slices.CompactFunc(all, func(a, b T) bool { return shard(&a) == shard(&b) })
}
