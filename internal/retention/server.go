package retention

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Server answers what people ask about retention. A node answers for the shards that it leads, and asks the others for theirs.
type Server struct {
	here *Retention
	// others asks all other nodes the same, which answer by AnswerPeer, and gives what came back.
	others func(ctx context.Context, method string, body []byte) [][]byte
}

// NewServer makes one.
func NewServer(here *Retention, others func(ctx context.Context, method string, body []byte) [][]byte) *Server {
	return &Server{here: here, others: others}
}

// What a node asks the others.
const (
	askStatus   = "retention.status"
	askForecast = "retention.forecast"
)

// forecastQuestion is that of askForecast.
type forecastQuestion struct {
	Topic  string         `json:"topic"`
	Keep   *resource.Keep `json:"keep"`
	Shards []uint32       `json:"shards"`
}

// AnswerPeer answers another node for the shards that are led here; handled is false for what is not asked of retention.
func (s *Server) AnswerPeer(ctx context.Context, method string, body []byte) (answer []byte, handled bool, err error) {
	switch method {
	case askStatus:
		answer, err = json.Marshal(s.here.Status())
	case askForecast:
		var q forecastQuestion
		if err := json.Unmarshal(body, &q); err != nil || q.Keep == nil {
			return nil, true, errs.New(errs.Invalid, "cannot decode peer request: %w", err)
		}
		var all []Forecast
		if all, err = s.here.Forecast(ctx, q.Topic, q.Keep, q.Shards); err == nil {
			answer, err = json.Marshal(all)
		}
	default:
		return nil, false, nil
	}
	return answer, true, err
}

// Status says how it stands with all shards that have rules, as far as their leaders answer.
func (s *Server) Status(ctx context.Context) []Status {
	return gatherShards(s, ctx, askStatus, nil, s.here.Status(), func(a *Status) uint32 { return a.Shard })
}

// Forecast says for each shard of a topic what a rule would remove, as far as their leaders answer.
func (s *Server) Forecast(ctx context.Context, topic string, keep *resource.Keep, shards []uint32) ([]Forecast, error) {
	here, err := s.here.Forecast(ctx, topic, keep, shards)
	if err != nil || len(here) == len(shards) {
		return here, err
	}
	body, err := json.Marshal(forecastQuestion{topic, keep, shards})
	if err != nil {
		return nil, err
	}
	return gatherShards(s, ctx, askForecast, body, here, func(a *Forecast) uint32 { return a.Shard }), nil
}

// gatherShards adds what the other nodes answer, in the order of the shards.
func gatherShards[T any](s *Server, ctx context.Context, method string, body []byte, all []T, shard func(*T) uint32) []T {
	for _, b := range s.others(ctx, method, body) {
		var some []T
		if json.Unmarshal(b, &some) == nil {
			all = append(all, some...)
		}
	}
	slices.SortFunc(all, func(a, b T) int { return cmp.Compare(shard(&a), shard(&b)) })
	return slices.CompactFunc(all, func(a, b T) bool { return shard(&a) == shard(&b) })
}
