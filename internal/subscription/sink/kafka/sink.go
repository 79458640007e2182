package kafka

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/kafka"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Sink is a subscription's way to brokers without transactions: an event may come twice, and none passes one before it.
// Deliveries take turns.
type Sink struct {
	common
	turn   chan struct{}
	writer *kafka.Writer // nil: there is none yet, or the last one has failed
}

var _ subscription.Sink = (*Sink)(nil)

// Deliver writes the records of events.
func (s *Sink) Deliver(ctx context.Context, events []subscription.Event) error {
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return s.failure(s.deliver(ctx, events))
}

func (s *Sink) deliver(ctx context.Context, events []subscription.Event) (err error) {
	records, err := s.maker.records(events, 0, time.Now())
	if err != nil {
		return err
	}
	if err := s.topics.need(ctx, records); err != nil {
		return err
	}
	if s.writer == nil {
		if s.writer, err = s.at.Write(s.at.options...); err != nil {
			return err
		}
	}
	if err = s.writer.Write(ctx, records); err != nil { // what it still has must not come after the next attempt
		s.topics.forget()
		s.Close()
	}
	return err
}

// Close lets go of the connections.
func (s *Sink) Close() {
	if s.writer != nil {
		s.writer.Close()
		s.writer = nil
	}
}
