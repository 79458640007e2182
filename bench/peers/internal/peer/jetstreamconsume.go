package peer

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// JetStreamConsumeRate returns the number of messages per second that JetStream consumers acknowledge explicitly. They
// share one durable consumer, and each has its own connection. The server uses file storage with its default sync
// policy.
func JetStreamConsumeRate(ctx context.Context, s Setup, messages int) (rate float64, err error) {
	p, err := openJetStream(ctx, s)
	if err != nil {
		return 0, err
	}
	defer p.Close()
	j := p.(*jetStream)
	if err := j.publish(ctx, messages); err != nil {
		return 0, err
	}
	if _, err := j.js.CreateConsumer(ctx, natsStream, jetstream.ConsumerConfig{
		Durable: "bench", AckPolicy: jetstream.AckExplicitPolicy, MaxAckPending: 10_000,
	}); err != nil {
		return 0, err
	}
	return j.consume(ctx, s.Callers, messages)
}

// publish fills the stream.
func (j *jetStream) publish(ctx context.Context, messages int) error {
	data := payloads()
	for i := range messages {
		if _, err := j.js.PublishAsync(fmt.Sprintf("%s.%05d", natsStream, i%20_000), data[i%len(data)]); err != nil {
			return err
		}
	}
	select {
	case <-j.js.PublishAsyncComplete():
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (j *jetStream) consume(ctx context.Context, consumers, messages int) (rate float64, err error) {
	var handled atomic.Int64
	done := make(chan error, consumers+1)
	began := time.Now()
	for range consumers {
		stop, err := j.consumer(ctx, func(m jetstream.Msg) {
			if err := m.Ack(); err != nil {
				done <- err
			}
			if handled.Add(1) == int64(messages) {
				done <- nil
			}
		})
		if err != nil {
			return 0, err
		}
		defer stop()
	}
	select {
	case err = <-done:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	return float64(messages) / time.Since(began).Seconds(), err
}

// consumer starts one consumer on its own connection.
func (j *jetStream) consumer(ctx context.Context, handle jetstream.MessageHandler) (stop func(), err error) {
	conn, err := nats.Connect(j.conn.ConnectedUrl())
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(conn)
	if err != nil {
		conn.Close()
		return nil, err
	}
	c, err := js.Consumer(ctx, natsStream, "bench")
	if err != nil {
		conn.Close()
		return nil, err
	}
	running, err := c.Consume(handle)
	if err != nil {
		conn.Close()
		return nil, err
	}
	return func() { running.Stop(); conn.Close() }, nil
}
