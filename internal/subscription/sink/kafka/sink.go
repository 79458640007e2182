package kafka

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Sink writes a subscription's events to Kafka without transactions. An event may be duplicated, but never overtakes an
// earlier one. Deliveries are serialized.
type Sink struct {
	baseSink
	turn   chan struct{}
	writer *kafka.Writer // nil before the first delivery and after a failure
	opened time.Time     // when writer was created, or last kept by renew
}

var _ subscription.Sink = (*Sink)(nil)

// Deliver writes one record per event.
func (s *Sink) Deliver(ctx context.Context, events []subscription.Event) error {
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return s.deliveryFailure(s.deliver(ctx, events))
}

func (s *Sink) deliver(ctx context.Context, events []subscription.Event) (err error) {
	records, err := s.builder.records(events, 0, time.Now())
	if err != nil {
		return err
	}
	if err := s.encode(ctx, records); err != nil {
		return err
	}
	if err := s.topics.ensure(ctx, records); err != nil {
		return err
	}
	if s.writer != nil && time.Since(s.opened) > subscription.MaxConnAge {
		s.renew(ctx)
	}
	if s.writer == nil {
		s.opened = time.Now()
		if s.writer, err = s.brokers.Write(optionsOf(s.config)...); err != nil {
			return err
		}
	}
	if err = s.writer.Write(ctx, records); err != nil { // close, so that buffered records cannot follow the retry
		s.topics.forget()
		s.Close()
	}
	return err
}

// renew closes the writer, unless the brokers would reject the login of the next one.
func (s *Sink) renew(ctx context.Context) {
	if s.config.SASL != nil {
		ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
		defer cancel()
		err := s.brokers.Ping(ctx)
		if kafka.IsLoginRejected(err) {
			s.opened = time.Now()
			return
		}
	}
	s.Close()
}

// Close closes the writer.
func (s *Sink) Close() {
	if s.writer != nil {
		s.writer.Close()
		s.writer = nil
	}
}
