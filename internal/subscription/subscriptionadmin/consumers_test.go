package subscriptionadmin

import (
	"context"
	"io"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// TestDeletedWithConsumers checks that deleting a subscription notifies its consumers.
func TestDeletedWithConsumers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, topics := subscriptiontest.NewMemStore(), &subscriptiontest.FakeTopics{}
		topics.Set(map[string][]uint32{"orders": {1}})
		s, lead := newPlacementServer(t, store, topics)
		subscriptiontest.ApplySubscription(store, "mails", `{"topic":"orders"}`)
		lead(1)
		frames := &memConsumerStream{ctx: t.Context(), requests: make(chan *gestav1.ConsumeRequest, 1)}
		frames.requests <- &gestav1.ConsumeRequest{Name: "mails", Max: proto.Uint32(1)}
		ended := make(chan error)
		go func() { ended <- s.ServeConsumer(frames) }()
		synctest.Wait()
		if err := store.DeleteResource(t.Context(), "subscription", "mails", nil); err != nil {
			t.Fatal(err)
		}
		if err := <-ended; errs.CodeOf(err) != errs.NotFound {
			t.Errorf("the consumer got %v", err)
		}
	})
}

// memConsumerStream is an in-memory consumer stream.
type memConsumerStream struct {
	ctx      context.Context
	requests chan *gestav1.ConsumeRequest
}

func (f *memConsumerStream) Context() context.Context            { return f.ctx }
func (f *memConsumerStream) Send(*gestav1.ConsumeResponse) error { return nil }
func (f *memConsumerStream) Draining() <-chan struct{}           { return nil }

func (f *memConsumerStream) Recv() (*gestav1.ConsumeRequest, error) {
	select {
	case q := <-f.requests:
		return q, nil
	case <-f.ctx.Done():
		return nil, io.EOF
	}
}
