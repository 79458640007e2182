package goethe

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/compat/goethe/goethepb"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestProduce(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := start(t, testcluster.DefaultConfig(t))
		for _, wrong := range []*goethepb.Event{{Payload: []byte("a")}, {Topic: &goethepb.Topic{Id: "t"}}} {
			if _, err := c.Produce(testcluster.Context(t), wrong); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "must not be empty") {
				t.Errorf("%v: %v", wrong, err)
			}
		}
		e, err := c.Produce(testcluster.Context(t), &goethepb.Event{Id: "mine", Topic: &goethepb.Topic{Id: "t"}, Payload: []byte("a")})
		if err != nil || e.GetId() == "mine" || e.GetId() >= c.produce(t, "t", "b") {
			t.Errorf("%v, %v", e, err)
		}
	})
}

func TestConsumersResumeAtLastAck(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := start(t, testcluster.DefaultConfig(t))
		c.expectPayloads(t, "early", "t", "", "")
		for _, p := range []string{"a", "b", "c"} {
			c.produce(t, "t", p)
			c.produce(t, "u", "of u")
		}
		c.expectPayloads(t, "one", "t", "", "a b c")
		c.expectPayloads(t, "one", "t", "", "c")
		c.expectPayloads(t, "one", "t", "", "c")
		c.expectPayloads(t, "another", "t", "", "a b c")
		c.expectPayloads(t, "one", "u", "", "of u of u of u")
		if got, err := c.consume(testcluster.Context(t), "hasty", "t", "", 2); err != nil || got.String() != "a b" {
			t.Errorf("%v, %v", got, err)
		}
		c.expectPayloads(t, "hasty", "t", "", "a b c") // b was not acknowledged
		c.produce(t, "t", "d")
		c.expectPayloads(t, "hasty", "t", "", "c d")
		c.expectPayloads(t, "hasty", "t", "0", "a b c d") // rewinds, and acknowledges again
		c.expectPayloads(t, "hasty", "t", "", "d")
	})
}

func TestIDSelectsNextEvent(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		<-time.After(time.Until(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))) // a time has 19 digits only after 2001
		c := start(t, testcluster.DefaultConfig(t))
		ids := []string{c.produce(t, "t", "a")}
		c.produce(t, "u", "of u")
		between := time.Now()
		ids = append(ids, c.produce(t, "t", "b"), c.produce(t, "t", "c"))
		for id, want := range map[string]string{
			ids[1]: "b c", "0": "a b c", "9": "", ids[2] + "0": "", ids[0] + "0": "b c", fmt.Sprintf("%019d", 2): "b c", fmt.Sprintf("%019d", 5): "",
			fmt.Sprint(between.UnixNano()): "b c", "1556000000000000000": "a b c", "2019-05-03": "a b c",
			between.Format(time.RFC3339Nano): "b c", "2200-01-01": "", "0999999999999999999": "",
		} {
			c.expectPayloads(t, "for "+id, "t", id, want)
		}
		if _, err := c.consume(testcluster.Context(t), "one", "t", "yesterday", 0); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), "not an event ID or a time") {
			t.Error(err)
		}
	})
}

// TestAcknowledgments covers invalid and empty acknowledgments.
func TestAcknowledgments(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := start(t, testcluster.DefaultConfig(t))
		ids := []string{c.produce(t, "t", "a"), c.produce(t, "t", "b"), c.produce(t, "t", "c")}
		topic := &goethepb.Topic{Id: "t"}
		for text, cursor := range map[string]*goethepb.Cursor{
			"service id must be set": {Topic: topic},
			"topic must be set":      {Consumer: "one"},
			"was not sent":           {Topic: topic, Consumer: "one", CurrentEvent: &goethepb.Event{Id: ids[1]}},
			"open another stream":    {Topic: topic, Consumer: "two"},
		} {
			stream, err := c.open(testcluster.Context(t), "one", "t", "")
			if err == nil {
				_, err = stream.Recv()
			}
			if err = errors.Join(err, stream.Send(cursor)); err != nil {
				t.Fatal(err)
			}
			if _, err = stream.Recv(); status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), text) {
				t.Errorf("%v: %v", cursor, err)
			}
		}
		stream, err := c.open(testcluster.Context(t), "one", "t", "")
		for _, want := range []string{"a", "b", "c"} {
			got, bad := stream.Recv()
			if err = errors.Join(err, bad); err != nil || string(got.GetCurrentEvent().GetPayload()) != want {
				t.Fatal(got, err)
			}
			err = stream.Send(&goethepb.Cursor{Topic: topic, Consumer: "one"}) // continues without acknowledging
		}
		if _, err := stream.Recv(); status.Code(err) != codes.ResourceExhausted {
			t.Error(err)
		}
		c.expectPayloads(t, "one", "t", "", "a b c")
	})
}

func TestArbitraryTopicNames(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := start(t, testcluster.DefaultConfig(t))
		names := []string{"a:b", "a/b", "Orders", "two words", strings.Repeat("long", 50), "订单", "goethe", "a_b", "a.b", "@system", "a"}
		for _, name := range names {
			c.produce(t, name, "1 of "+name)
		}
		for _, name := range names {
			c.produce(t, name, "2 of "+name)
			c.expectPayloads(t, name, name, "", "1 of "+name+" 2 of "+name)
			c.expectPayloads(t, name, name, "", "2 of "+name)
		}
		_, err := c.Produce(testcluster.Context(t), &goethepb.Event{Topic: &goethepb.Topic{Id: strings.Repeat("x", 2000)}, Payload: []byte("a")})
		if status.Code(err) != codes.InvalidArgument {
			t.Errorf("a name of 2,000 bytes: %v", err)
		}
	})
}

// TestSlowConsumerReceivesNewEvents stalls a consumer until its read-ahead is released.
func TestSlowConsumerReceivesNewEvents(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := start(t, testcluster.DefaultConfig(t))
		c.produce(t, "t", "a")
		stream, err := c.open(testcluster.Context(t), "one", "t", "")
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range []string{"a", "b", "c", "d"} {
			cursor, err := stream.Recv()
			if err != nil || string(cursor.GetCurrentEvent().GetPayload()) != want {
				t.Fatal(cursor, err)
			}
			if i == 1 {
				<-time.After(idleTimeout + idleTimeout/4)
			}
			c.produce(t, "t", string("bcde"[i]))
			if err := stream.Send(cursor); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestMetrics(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := start(t, testcluster.DefaultConfig(t))
		for range 3 {
			c.produce(t, "My topic", "a")
		}
		if _, err := c.consume(testcluster.Context(t), "Billing 1", "My topic", "", 2); err != nil {
			t.Fatal(err)
		}
		want := []string{
			`goethe_api_events_total{topic="My topic"} 3`,
			`goethe_api_consumer_lag{consumer="Billing 1",topic="My topic"} 2`,
			`goethe_storage_append_event_duration_histogram_bucket{le="0.0001"}`,
			`goethe_storage_append_event_requests_total 3`, `goethe_storage_append_event_errors_total 0`,
			`goethe_storage_get_iterator_requests_total 1`, `goethe_storage_get_iterator_errors_total 0`,
			`grpc_server_started_total{grpc_method="Produce",grpc_service="io.typusomega.goethe.Goethe",grpc_type="unary"} 3`,
			`grpc_server_handled_total{grpc_code="OK",grpc_method="Produce",grpc_service="io.typusomega.goethe.Goethe",grpc_type="unary"} 3`,
			`grpc_server_msg_sent_total{grpc_method="Consume",grpc_service="io.typusomega.goethe.Goethe",grpc_type="bidi_stream"} 2`,
		}
		c.node.Settle() // the cursor is saved once the server notices the disconnect
		r, err := testcluster.HTTPClient(t).Get(c.metrics)
		if err != nil {
			t.Fatal(err)
		}
		defer r.Body.Close()
		all, err := io.ReadAll(r.Body)
		if err != nil || r.StatusCode != http.StatusOK {
			t.Fatal(r.Status, err)
		}
		for _, line := range want {
			if !strings.Contains(string(all), line) {
				t.Fatalf("missing %s:\n%s", line, all)
			}
		}
	})
}

// TestCursorNames checks that no two consumers share a cursor.
func TestCursorNames(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, names := range [][2]string{{"a", "b"}, {"a.b", ""}, {"a", ".b"}, {"A", "b"}, {"", "ab"}, {"_61", "b"}, {"订单", "x y"}} {
		name := cursorOf(names[0], names[1])
		if consumer, topic, ok := parseCursorName(name); !ok || consumer != names[0] || topic != names[1] || seen[name] {
			t.Errorf("cursor of %q is %s, which parses as %q in %q", names, name, consumer, topic)
		}
		seen[name] = true
	}
	long := strings.Repeat("x", 100)
	if a, b := cursorOf(long, long+"y"), cursorOf(long+"y", long); a == b || len(a) > 128 {
		t.Error(a, b)
	}
	for _, name := range []string{"other", "goethe.", "goethe.a", "goethe.a_.b", "goethe._zz.b", cursorOf(long, long)} {
		if consumer, topic, ok := parseCursorName(name); ok {
			t.Errorf("cursor %s parses as %q in %q", name, consumer, topic)
		}
	}
}

// TestShutdownSavesCheckpoints stops a node while a consumer is partway through a topic. The consumer must resume at
// its last acknowledged event.
func TestShutdownSavesCheckpoints(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		config := testcluster.DefaultConfig(t)
		c := start(t, config)
		for _, p := range []string{"a", "b", "c"} {
			c.produce(t, "t", p)
		}
		stream, err := c.open(testcluster.Context(t), "one", "t", "")
		for _, want := range []string{"a", "b", "c"} {
			got, bad := stream.Recv()
			if err = errors.Join(err, bad); err != nil || string(got.GetCurrentEvent().GetPayload()) != want {
				t.Fatal(got, err)
			}
			if want != "c" {
				err = stream.Send(got)
			}
		}
		c.node.Stop()
		if _, err := stream.Recv(); err == nil {
			t.Error("the stream outlives the node")
		}
		start(t, config).expectPayloads(t, "one", "t", "", "b c")
	})
}
