package writeside

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/test/testcluster"
)

func enableSubscriptions(s *chiefofstate.Settings) { s.Subscriptions = true }

// TestSubscriptionsDisabled checks the response to subscription calls when they are disabled.
func TestSubscriptionsDisabled(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		client := cospb.NewChiefOfStateServiceClient(start(t, &application{}))
		const wantText = "Subscription is not enabled; configure subscription to use streaming"
		one, err := client.Subscribe(testcluster.Context(t), &cospb.SubscribeRequest{EntityId: "e"})
		if err == nil {
			_, err = one.Recv()
		}
		wantStatus(t, err, codes.Unimplemented, wantText)
		all, err := client.SubscribeAll(testcluster.Context(t), &cospb.SubscribeAllRequest{})
		if err == nil {
			_, err = all.Recv()
		}
		wantStatus(t, err, codes.Unimplemented, wantText)
		_, err = client.Unsubscribe(testcluster.Context(t), &cospb.UnsubscribeRequest{SubscriptionId: "s"})
		wantStatus(t, err, codes.Unimplemented, wantText)
		_, err = client.UnsubscribeAll(testcluster.Context(t), &cospb.UnsubscribeAllRequest{SubscriptionId: "s"})
		wantStatus(t, err, codes.Unimplemented, wantText)
	})
}

// TestSubscriptions checks that events are delivered from the time the response headers arrive until cancellation.
func TestSubscriptions(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a := tableApplication(map[string]*cospb.HandleCommandResponse{
			"a": {Event: message("test.Added", "a")}, "bc": {Events: []*anypb.Any{message("test.Added", "b"), message("test.Added", "c")}}, "no": {},
		})
		conn := start(t, a, enableSubscriptions)
		client := cospb.NewChiefOfStateServiceClient(conn)
		send(t, conn, "one", "a") // before subscribing
		ctx := testcluster.Context(t)
		all, err := client.SubscribeAll(ctx, &cospb.SubscribeAllRequest{})
		if err != nil {
			t.Fatal(err)
		}
		one, err := client.Subscribe(ctx, &cospb.SubscribeRequest{EntityId: "one", SubscriptionId: "mine"})
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range []grpc.ClientStream{all, one} {
			if _, err := s.Header(); err != nil {
				t.Fatal(err)
			}
		}
		answers := map[string]*cospb.ProcessCommandResponse{}
		for _, id := range []string{"other", "one"} {
			answers[id] = send(t, conn, id, "bc")
			send(t, conn, id, "no")
		}
		var id string
		for i, want := range []string{"other b b 1", "other c bc 2", "one b ab 2", "one c abc 3"} {
			m, err := all.Recv()
			if err != nil {
				t.Fatal(err)
			}
			entity := m.GetMeta().GetEntityId()
			if got := fmt.Sprintf("%s %s %s %d", entity, m.GetEvent().GetValue(), m.GetResultingState().GetValue(), m.GetMeta().GetRevisionNumber()); got != want {
				t.Errorf("got %s; want %s", got, want)
			}
			if last := answers[entity]; m.GetMeta().GetRevisionNumber() == last.GetMeta().GetRevisionNumber() && !proto.Equal(m.GetMeta(), last.GetMeta()) {
				t.Errorf("metadata is %v, but the command returned %v", m.GetMeta(), last.GetMeta())
			}
			if id == "" {
				id = m.GetSubscriptionId()
			}
			if len(m.GetSubscriptionId()) != 36 || m.GetSubscriptionId() != id {
				t.Errorf("event %d is of subscription %q", i, m.GetSubscriptionId())
			}
		}
		for _, want := range []string{"b", "c"} {
			if m, err := one.Recv(); err != nil || string(m.GetEvent().GetValue()) != want || m.GetSubscriptionId() != "mine" {
				t.Errorf("%v %v; want %s", m, err, want)
			}
		}
		// Either call cancels either kind of subscription, and an unknown ID is not an error.
		if r, err := client.Unsubscribe(ctx, &cospb.UnsubscribeRequest{SubscriptionId: id}); err != nil || r.GetSubscriptionId() != id {
			t.Errorf("%v %v", r, err)
		}
		if r, err := client.UnsubscribeAll(ctx, &cospb.UnsubscribeAllRequest{SubscriptionId: "mine"}); err != nil || r.GetSubscriptionId() != "mine" {
			t.Errorf("%v %v", r, err)
		}
		if r, err := client.Unsubscribe(ctx, &cospb.UnsubscribeRequest{SubscriptionId: "nobody's"}); err != nil || r.GetSubscriptionId() != "nobody's" {
			t.Errorf("%v %v", r, err)
		}
		if m, err := all.Recv(); !errors.Is(err, io.EOF) {
			t.Errorf("after its end: %v %v", m, err)
		}
		if m, err := one.Recv(); !errors.Is(err, io.EOF) {
			t.Errorf("after its end: %v %v", m, err)
		}
	})
}

// TestInvalidSubscriptions covers invalid requests.
func TestInvalidSubscriptions(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		client := cospb.NewChiefOfStateServiceClient(start(t, &application{}, enableSubscriptions))
		s, err := client.Subscribe(testcluster.Context(t), &cospb.SubscribeRequest{})
		if err == nil {
			_, err = s.Recv()
		}
		wantStatus(t, err, codes.InvalidArgument, "entity_id is required")
		_, err = client.Unsubscribe(testcluster.Context(t), &cospb.UnsubscribeRequest{})
		wantStatus(t, err, codes.InvalidArgument, "subscription_id is required")
		_, err = client.UnsubscribeAll(testcluster.Context(t), &cospb.UnsubscribeAllRequest{})
		wantStatus(t, err, codes.InvalidArgument, "subscription_id is required")
	})
}

// TestShutdownWithSubscribers checks that open subscriptions do not block shutdown.
func TestShutdownWithSubscribers(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		conn := start(t, &application{}, enableSubscriptions)
		stream, err := cospb.NewChiefOfStateServiceClient(conn).SubscribeAll(t.Context(), &cospb.SubscribeAllRequest{})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := stream.Header(); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		conn.node.Stop()
		if took := time.Since(began); took >= conn.node.Config.DrainTimeout {
			t.Errorf("the shutdown took %v", took)
		}
		if _, err := stream.Recv(); status.Code(err) != codes.Unavailable {
			t.Errorf("the stream ended with %v", err)
		}
	})
}
