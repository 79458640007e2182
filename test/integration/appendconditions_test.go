package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/server/rpc"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// conditionClient uses queries and conditions through the generated gRPC client. It sends each attempt to a random node.
type conditionClient struct {
	ctx   context.Context
	nodes []gestav1.LogClient
}

func (c *testCluster) conditionClient() *conditionClient {
	x := &conditionClient{ctx: c.t.Context()}
	for _, n := range c.Running() {
		x.nodes = append(x.nodes, dial(c.t, n))
	}
	return x
}

// retry repeats a call until it has a definite result.
func (x *conditionClient) retry(call func(context.Context, gestav1.LogClient) error) *errs.Error {
	for range 10_000 {
		ctx, cancel := context.WithTimeout(x.ctx, 10*time.Second)
		err := call(ctx, x.nodes[rand.IntN(len(x.nodes))])
		if cancel(); err == nil {
			return nil
		}
		if e, ok := rpc.FromStatus(err); ok && !slices.Contains([]errs.Code{errs.NoLeader, errs.Unavailable, errs.UnknownOutcome, errs.Busy}, e.Code) {
			return e
		}
		<-time.After(20 * time.Millisecond)
	}
	return errs.New(errs.Unavailable, "no definite result")
}

// read returns the events and the head of a read of a topic.
func (x *conditionClient) read(topic string, q *gestav1.EventQuery, lastOnly bool) (events []*gestav1.RecordedEvent, head string, e *errs.Error) {
	request := &gestav1.ReadRequest{Scope: &gestav1.ReadRequest_Topic{Topic: topic}, Filter: &gestav1.Filter{Query: q}}
	if lastOnly {
		request.Backwards, request.Limit = true, 1
	}
	e = x.retry(func(ctx context.Context, log gestav1.LogClient) error {
		events, head = nil, ""
		stream, err := log.Read(ctx, request)
		for err == nil {
			var r *gestav1.ReadResponse
			if r, err = stream.Recv(); err == nil {
				events, head = append(events, r.GetEvents()...), r.GetHead()
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		return err
	})
	if e == nil && head == "" {
		e = errs.New(errs.Unsupported, "the read has no head")
	}
	return events, head, e
}

// append writes an event to a stream of its own, so that only the conditions protect it.
func (x *conditionClient) append(topic string, e *gestav1.Event, conditions ...*gestav1.AppendCondition) *errs.Error {
	request := &gestav1.AppendRequest{Streams: []*gestav1.StreamAppend{{Topic: topic, Key: e.GetId(), Events: []*gestav1.Event{e}}}, Conditions: conditions}
	return x.retry(func(ctx context.Context, log gestav1.LogClient) error {
		_, err := log.Append(ctx, request)
		return err
	})
}

// anyTagOf returns a query with an item for each tag.
func anyTagOf(tags ...string) *gestav1.EventQuery {
	q := &gestav1.EventQuery{}
	for _, tag := range tags {
		q.Items = append(q.Items, &gestav1.QueryItem{Tags: []string{tag}})
	}
	return q
}

func matchesEventQuery(q *gestav1.EventQuery, e *gestav1.Event) bool {
	return slices.ContainsFunc(q.GetItems(), func(item *gestav1.QueryItem) bool {
		lacks := func(tag string) bool { return !slices.Contains(e.GetTags(), tag) }
		return (len(item.GetTypes()) == 0 || slices.Contains(item.GetTypes(), e.GetType())) && !slices.ContainsFunc(item.GetTags(), lacks)
	})
}

// runWriters calls write for each of several writers concurrently, and waits for them.
func runWriters(t *testing.T, writers int, write func(writer int, rng *rand.Rand) *errs.Error) {
	var group sync.WaitGroup
	for i := range writers {
		group.Go(func() {
			if e := write(i, rand.New(rand.NewPCG(uint64(i), 1))); e != nil {
				t.Errorf("writer %d: %v", i, e)
			}
		})
	}
	group.Wait()
}

// The topic's shard has one replica, so two of the three nodes forward both reads and appends. The first three checks
// correspond to the test suite of dcb.events.
func TestAppendConditionsOnAnyNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		c.addShards("n1", 2, 1)
		for name, shards := range map[string][]uint32{"random": {2}, "ordered": {2}, "unrelated": {2}, "far": {1}, "partitioned": {1, 2}} {
			if _, err := c.Host("n1").Meta().EnsureTopic(testcluster.Context(t), name, meta.Layout{Shards: shards}); err != nil {
				t.Fatal(err)
			}
		}
		x := c.conditionClient()
		checkRandomConditions(t, x)
		checkMonotonicPositions(t, x)
		checkUnrelatedConditions(t, x)
		checkRefusedConditions(t, x)
	})
}

// checkRandomConditions has writers record the last event that matches a random query. It must still be the last in the log.
func checkRandomConditions(t *testing.T, x *conditionClient) {
	some := func(rng *rand.Rand, prefix string, n int) (values []string) {
		for _, i := range rng.Perm(5)[:n] {
			values = append(values, fmt.Sprint(prefix, i))
		}
		return values
	}
	runWriters(t, 8, func(writer int, rng *rand.Rand) *errs.Error {
		for i := range 25 {
			q := &gestav1.EventQuery{}
			for range 1 + rng.IntN(3) {
				q.Items = append(q.Items, &gestav1.QueryItem{Types: some(rng, "T", rng.IntN(3)), Tags: some(rng, "g", rng.IntN(3))})
			}
			events, head, e := x.read("random", q, i%2 == 0)
			if e != nil {
				return e
			}
			last := ""
			if len(events) > 0 {
				last = events[len(events)-1].GetEvent().GetId()
			}
			data, _ := proto.Marshal(q)
			next := &gestav1.Event{Id: fmt.Sprint(writer, "-", i), Type: some(rng, "T", 1)[0], Tags: some(rng, "g", 2), Data: data, Metadata: map[string]string{"last": last}}
			if e := x.append("random", next, &gestav1.AppendCondition{Topic: "random", FailIfEventsMatch: q, After: head}); e != nil && e.Code != errs.Conflict {
				return e
			}
		}
		return nil
	})
	log, _, e := x.read("random", nil, false)
	if e != nil || len(log) < 25 {
		t.Fatalf("%d events: %v", len(log), e)
	}
	for i, recorded := range log {
		q, last := &gestav1.EventQuery{}, ""
		if err := proto.Unmarshal(recorded.GetEvent().GetData(), q); err != nil {
			t.Fatal(err)
		}
		for _, before := range log[:i] {
			if matchesEventQuery(q, before.GetEvent()) {
				last = before.GetEvent().GetId()
			}
		}
		if decided := recorded.GetEvent().GetMetadata()["last"]; decided != last {
			t.Errorf("event %s was decided after %q, but follows %q", recorded.GetEvent().GetId(), decided, last)
		}
	}
}

// checkMonotonicPositions checks that concurrent writes never appear before an event that has already been read.
func checkMonotonicPositions(t *testing.T, x *conditionClient) {
	runWriters(t, 6, func(writer int, _ *rand.Rand) *errs.Error {
		var seen []uint64
		for i := range 10 {
			id := fmt.Sprint(writer, "-", i)
			if e := x.append("ordered", &gestav1.Event{Id: id, Type: "T"}); e != nil {
				return e
			}
			events, _, e := x.read("ordered", nil, false)
			var offsets []uint64
			for _, recorded := range events {
				offsets = append(offsets, recorded.GetOffset())
			}
			if e != nil || len(offsets) <= len(seen) || !slices.IsSorted(offsets) || !slices.Equal(offsets[:len(seen)], seen) {
				return errs.New(errs.Internal, "read %v after %v: %v", offsets, seen, e)
			}
			seen = offsets
		}
		return nil
	})
}

// checkUnrelatedConditions checks that concurrent appends with different tags never conflict.
func checkUnrelatedConditions(t *testing.T, x *conditionClient) {
	runWriters(t, 20, func(writer int, _ *rand.Rand) (e *errs.Error) {
		for i := 0; i < 5 && e == nil; i++ {
			id := fmt.Sprint(writer, "-", i)
			e = x.append("unrelated", &gestav1.Event{Id: id, Type: "T", Tags: []string{id, "shared"}}, &gestav1.AppendCondition{Topic: "unrelated", FailIfEventsMatch: anyTagOf(id)})
		}
		return e
	})
}

// checkRefusedConditions checks that a condition that cannot be checked completely never passes.
func checkRefusedConditions(t *testing.T, x *conditionClient) {
	_, farHead, _ := x.read("far", nil, false)
	_, partitionedHead, _ := x.read("partitioned", nil, false)
	for _, c := range []struct {
		topic, on, after string
		code             errs.Code
		reason           string
	}{
		{"random", "far", "", errs.Invalid, "is in shard 1"},
		{"partitioned", "partitioned", "", errs.Invalid, "2 partitions"},
		{"partitioned", "partitioned", partitionedHead, errs.Invalid, "several shards"},
		{"random", "random", farHead, errs.Invalid, "position in shard 1"},
		{"random", "@timers", "", errs.Invalid, "invalid character"},
		{"uncreated", "misspelled", "", errs.NotFound, "does not exist"},
	} {
		e := x.append(c.topic, &gestav1.Event{Id: "refused", Type: "T"}, &gestav1.AppendCondition{Topic: c.on, FailIfEventsMatch: anyTagOf("unused"), After: c.after})
		if e == nil || e.Code != c.code || !strings.Contains(e.Message, c.reason) || !strings.HasPrefix(e.Details["field"], "conditions[0]") {
			t.Errorf("%+v: got %v", c, e)
		}
	}
	if _, _, e := x.read("uncreated", nil, false); e == nil || e.Code != errs.NotFound {
		t.Errorf("a refused append created its topic: %v", e)
	}
	first := &gestav1.AppendCondition{Topic: "created"}
	if e := x.append("created", &gestav1.Event{Id: "1", Type: "T"}, first); e != nil {
		t.Errorf("a condition on the topic that the commit creates: %v", e)
	}
	if e := x.append("created", &gestav1.Event{Id: "2", Type: "T"}, first); e == nil || e.Code != errs.Conflict || e.Details["key"] != "1" {
		t.Errorf("a condition without items: %v", e)
	}
}

// Append continues a long search itself. AppendStream reports its progress, and the client continues it.
func TestLongConditionSearch(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		log := dial(t, testcluster.StartNode(t))
		request := &gestav1.AppendRequest{Streams: []*gestav1.StreamAppend{{Topic: "a"}}}
		// Every event is a candidate, but none matches.
		request.Streams[0].Events = slices.Repeat([]*gestav1.Event{{Type: "T", Tags: []string{"p", "r"}}, {Type: "T", Tags: []string{"q", "s"}}}, 32)
		for range 24 {
			if _, err := log.Append(t.Context(), request); err != nil {
				t.Fatal(err)
			}
		}
		q := &gestav1.EventQuery{Items: []*gestav1.QueryItem{{Tags: []string{"p", "q"}}, {Tags: []string{"r", "s"}}}}
		request.Conditions = []*gestav1.AppendCondition{{Topic: "a", FailIfEventsMatch: anyTagOf("unused")}, {Topic: "a", FailIfEventsMatch: q}}
		request.Streams[0].Events = []*gestav1.Event{{Type: "T", Tags: []string{"r", "s"}}}
		if _, err := log.Append(t.Context(), request); err != nil {
			t.Fatal(err)
		}
		stream, err := log.AppendStream(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var results []string
		for id := range uint64(2) {
			if err := stream.Send(&gestav1.AppendStreamRequest{Calls: []*gestav1.AppendCall{{CallId: id, Request: request}}}); err != nil {
				t.Fatal(err)
			}
			r, err := stream.Recv()
			if err != nil {
				t.Fatal(err)
			}
			e := r.GetReplies()[0].GetError()
			results, request.Conditions[1].CheckedTo = append(results, e.GetCode()+e.GetDetails()["condition"]), e.GetDetails()["checked_to"]
		}
		if fmt.Sprint(results) != "[busy1 conflict1]" {
			t.Errorf("got %v", results)
		}
	})
}

// A conflict reveals an event, so a condition requires the permission to read its topic.
func TestAppendConditionRequiresRead(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := newEnforcedNode(t)
		items := []resource.Item{
			{Kind: "access", Name: "writes", Spec: []byte(`{"subjects":["token:c"],"actions":["append"],"topics":["mine"]}`)},
			{Kind: "access", Name: "reads", Spec: []byte(`{"subjects":["token:c"],"actions":["read"],"topics":["readable"]}`)},
			{Kind: "topic", Name: "readable", Spec: []byte(`{}`)},
		}
		if _, _, err := n.Host().Meta().ApplyResources(testcluster.Context(t), resource.ChangeSet{Items: items, Salt: "x"}); err != nil {
			t.Fatal(err)
		}
		appendIf := func(topic string) error {
			commit := event.NewSystem("mine", "k", event.Expect{}, &event.Event{ID: topic, Type: "E"}, nil)
			commit.Conditions = []event.Condition{{Topic: []byte(topic)}}
			_, _, err := n.Gateway().Append(testcluster.Context(t), gateway.Caller{Identity: authz.NewIdentity("token:c")}, commit)
			return err
		}
		testkit.Eventually(t, "a condition on a readable topic is accepted", func() bool { return appendIf("readable") == nil })
		for _, topic := range []string{"mine", "missing"} {
			if err := appendIf(topic); errs.CodeOf(err) != errs.Forbidden {
				t.Errorf("a condition on %s has the error %v", topic, err)
			}
		}
	})
}

// The head of a page protects a decision exactly if the page has all events that match.
func TestAppendConditionsOverHTTP(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := testcluster.StartNode(t)
		post := func(key, body string) int {
			t.Helper()
			request, _ := http.NewRequest(http.MethodPost, "http://"+n.HTTPAddr()+"/v1/streams/school/"+key+"/events", strings.NewReader(body))
			request.Header = http.Header{"Content-Type": {"application/json"}, "If-None-Match": {"*"}}
			response, err := testcluster.HTTPClient(t).Do(request)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			return response.StatusCode
		}
		post("first", `{"events":[{"type":"A","tags":["x"]},{"type":"B","tags":["x"]},{"type":"A","tags":["y"]},{"type":"C"}]}`)
		const some, none = `{"items":[{"types":["A"],"tags":["x"]},{"tags":["y"]}]}`, `{"items":[{"tags":["z"]}]}`
		for i, c := range []struct {
			query, parameters string
			events, status    int
		}{
			{some, "", 2, http.StatusCreated},
			{some, "&limit=1", 1, http.StatusConflict},
			{some, "&limit=1&direction=backwards", 1, http.StatusCreated},
			{none, "", 0, http.StatusCreated},
			{none, "&direction=backwards", 0, http.StatusCreated},
		} {
			var page struct {
				Events []json.RawMessage
				Head   string
			}
			_, body := get(t, n, "/v1/topics/school/events?query="+url.QueryEscape(c.query)+c.parameters)
			if err := json.Unmarshal([]byte(body), &page); err != nil || len(page.Events) != c.events || page.Head == "" {
				t.Fatalf("%+v: %s", c, body)
			}
			conditions := fmt.Sprintf(`[{"topic":"school","fail_if_events_match":%s,"after":%q}]`, c.query, page.Head)
			if status := post(fmt.Sprint(i), `{"conditions":`+conditions+`,"events":[{"type":"D"}]}`); status != c.status {
				t.Errorf("%+v: status %d", c, status)
			}
		}
	})
}
