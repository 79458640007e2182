package runner

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// busyEvents is a backlog of 64 KiB events that exceeds a lane's window.
const busyEvents = 100

// gatedSink blocks the deliveries of the stream "busy" until open is closed.
type gatedSink struct {
	subscriptiontest.RejectingSink
	open chan struct{}
}

func (s *gatedSink) Deliver(ctx context.Context, events []subscription.Event) error {
	if string(events[0].View.Key) == "busy" {
		select {
		case <-s.open:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return s.RejectingSink.Deliver(ctx, events)
}

// deferBusyStream runs a subscription until it has deferred a busy stream and delivered the event that follows it.
func deferBusyStream(t *testing.T) (*Subscriptions, *subscriptiontest.MemLog, *gatedSink) {
	d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &gatedSink{open: make(chan struct{})}
	d.set(subscriptionResource("mails", 1, false, strings.Replace(subscriptiontest.WebhookSpec, `{"topic"`, `{"concurrency":8,"topic"`, 1)))
	for range busyEvents {
		e := event.Event{ID: "large", Type: "Paid", Data: make([]byte, 64<<10)}
		if _, err := log.Append(t.Context(), event.NewSystem("orders", "busy", event.Expect{}, &e, nil)); err != nil {
			t.Fatal(err)
		}
	}
	log.Add("orders", "quiet", "Paid", 1)
	m := startSubscriptions(t, d, log, sink)
	if <-time.After(5 * time.Second); sink.Count("quiet") != 1 {
		t.Fatalf("the quiet stream waits for the busy one: %+v", singleLaneStatus(t, m))
	}
	return m, log, sink
}

// TestDeferredStream checks that a deferred stream appears as lag and not as a failure.
func TestDeferredStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _, sink := deferBusyStream(t)
		if s := singleLaneStatus(t, m); s.State != subscription.Running || len(s.Held) > 0 || s.Lag() != busyEvents || s.Position.Offset != 0 || s.Oldest.IsZero() {
			t.Errorf("lag %d: %+v", s.Lag(), s)
		}
		for _, err := range []error{m.SkipFailing(t.Context(), "mails", 0), m.Skip(t.Context(), "mails", subscription.HoldKey{Topic: "orders", Key: "busy"}, 1)} {
			if errs.CodeOf(err) != errs.NotFound {
				t.Errorf("skipping an event that has not failed returned %v", err)
			}
		}
		close(sink.open)
		if err := m.Wait(t.Context(), "mails", upTo(busyEvents+1)); err != nil || sink.Count("busy") != busyEvents {
			t.Errorf("%d events were delivered: %v", sink.Count("busy"), err)
		}
	})
}

// TestDeferredStreamIsTrimmed checks that a lane stops if retention deletes the backlog of a deferred stream.
func TestDeferredStreamIsTrimmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, log, sink := deferBusyStream(t)
		log.Trim(50)
		close(sink.open)
		<-time.After(time.Minute)
		if s := singleLaneStatus(t, m); s.State != subscription.Stopped || !strings.HasPrefix(s.Reason, trimmedPrefix) || sink.Count("busy") != 1 {
			t.Errorf("%d events were delivered: %+v", sink.Count("busy"), s)
		}
	})
}
