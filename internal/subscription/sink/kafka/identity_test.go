package kafka

import (
	"context"
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/subscription"
)

// redirected is a cluster whose bootstrap brokers give another answer about topics.
type redirected struct {
	Cluster
	topic *kafka.Topic
	err   error
}

func (r redirected) Topic(context.Context, string) (*kafka.Topic, error) { return r.topic, r.err }

func TestChangedBootstrapAddress(t *testing.T) {
	s := sharedBroker(t).open("topic: " + uniqueTopic())
	original := s.cluster
	for name, c := range map[string]struct {
		cluster Cluster
		want    error
	}{
		"the same cluster": {original, nil},
		"no answer":        {redirected{original, nil, context.DeadlineExceeded}, nil},
		"an empty cluster": {redirected{original, nil, nil}, subscription.ErrCheckpointConflict},
		"a copy":           {redirected{original, &kafka.Topic{ID: [16]byte{1}}, nil}, subscription.ErrCheckpointConflict},
	} {
		s.cluster = c.cluster
		known := s.TxSink.lane(s.lane).cluster.Load()
		known.checked = known.checked.Add(-subscription.MaxConnAge)
		idle := s.Verify(t.Context(), s.lane, s.row)
		busy := s.try(testEvent{"Paid", "a", "{}"})
		if !errors.Is(idle, c.want) || !errors.Is(busy, c.want) {
			t.Errorf("with %s, Verify returned %v and Commit %v", name, idle, busy)
		}
	}
}
