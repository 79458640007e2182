package client

import (
	"context"
	"errors"
	"testing"
)

// The example of docs/reference/subscriptions.md, which the other SDKs also test.
func TestIdempotencyKey(t *testing.T) {
	event := &Recorded{Topic: "orders", Key: "café", Revision: 3}
	event.Source, event.ID = "/shop", "place/0"
	const want = "fb6893874eafb44d4965c4fea89be956013d0f479c84b8dd6ddf6fda4c9daaa8"
	if got := idempotencyKey("mails", &Delivery{Recorded: event, Restart: 1800000000000}); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// The server would refuse these arguments only in the background, and without end.
func TestConsumeChecksItsArguments(t *testing.T) {
	var c Client
	handle := func(context.Context, *Delivery) error { return nil }
	for what, err := range map[string]error{
		"a nil function":     c.Consume(t.Context(), "mails", nil, SubscribeOptions{}),
		"a high concurrency": c.Consume(t.Context(), "mails", handle, SubscribeOptions{Concurrency: 1001}),
	} {
		if e, ok := errors.AsType[*Error](err); !ok || e.Code != CodeInvalid {
			t.Errorf("%s: got %v, want invalid", what, err)
		}
	}
}
