package integration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testkit"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/backed"
	"github.com/gesta-db/gesta/test/testcluster"
)

// fakeKafka is an in-memory upstream for a Kafka-backed topic. It has a log of records and the epoch of the current
// Gesta writer.
type fakeKafka struct {
	topic        string
	mu           sync.Mutex
	log          []fakeRecord
	currentEpoch int16
	appended     chan struct{}
	beforeWrite  func() // called once, before the next transaction is written
	loseResponse bool   // write the next transaction but lose its response
}

// fakeRecord is an event or an epoch marker.
type fakeRecord struct {
	source.Event
	mark int16
}

func newFakeKafka() *fakeKafka { return &fakeKafka{topic: "orders", appended: make(chan struct{})} }

func (s *fakeKafka) option() node.Option {
	return node.WithBackedTopics(
		func(backed.Target, *resource.KafkaTopic) (backed.Backend, error) { return s, nil },
		func(source.Environment, *resource.Source) (source.Connector, error) { return s, nil },
	)
}

func (s *fakeKafka) put(all ...fakeRecord) {
	s.log = append(s.log, all...)
	close(s.appended)
	s.appended = make(chan struct{})
}

// produceExternal writes a record as another producer.
func (s *fakeKafka) produceExternal(key, id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.put(fakeRecord{Event: source.Event{Topic: s.topic, Key: key, ID: id, Type: "Deposited", Data: []byte(`{"N":0}`)}})
}

// ids returns the key and ID of every event, in log order.
func (s *fakeKafka) ids() (all []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.log {
		if f.mark == 0 {
			all = append(all, f.Key+"/"+f.ID)
		}
	}
	return all
}

func (s *fakeKafka) Acquire(context.Context) (backed.Writer, []source.Mark, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.currentEpoch++
	s.put(fakeRecord{mark: s.currentEpoch})
	return &fakeKafkaWriter{fakeKafka: s, epoch: s.currentEpoch}, []source.Mark{{Epoch: s.currentEpoch}}, nil
}

type fakeKafkaWriter struct {
	*fakeKafka
	epoch   int16
	expired bool
}

func (w *fakeKafkaWriter) Write(all []*event.Commit) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if between := w.beforeWrite; between != nil {
		w.beforeWrite = nil
		w.mu.Unlock()
		between()
		w.mu.Lock()
	}
	if w.epoch != w.currentEpoch {
		w.expired = true
		return errors.New("fenced by a newer writer")
	}
	var upstream []fakeRecord
	for _, c := range all {
		s := &c.Streams[0]
		var e eventwire.Event
		if err := eventwire.DecodeEvent(s.Events[0].Bytes, &e); err != nil {
			return err
		}
		upstream = append(upstream, fakeRecord{Event: source.Event{
			Topic: w.topic, Key: string(s.Key), ID: e.ID, Source: e.Source, Type: e.Type, Data: e.Data, ContentType: e.ContentType,
			Time: e.Time, Metadata: e.Metadata, Tags: e.Tags, SchemaVersion: e.SchemaVersion,
		}})
	}
	if w.put(upstream...); w.loseResponse {
		w.loseResponse, w.expired = false, true
		return backed.ErrOutcomeUnknown
	}
	return nil
}

func (w *fakeKafkaWriter) Expired() bool            { return w.expired }
func (w *fakeKafkaWriter) Stalled() <-chan struct{} { return nil }
func (w *fakeKafkaWriter) Close()                   {}

func (s *fakeKafka) Open(_ context.Context, at source.Checkpoint) (source.Feed, error) {
	var c upstreamCursor
	if len(at) > 0 {
		if err := json.Unmarshal(at, &c); err != nil {
			return nil, err
		}
	}
	return &fakeKafkaFeed{fakeKafka: s, at: c.At}, nil
}

func (s *fakeKafka) Remove(context.Context, source.Checkpoint) error { return nil }

type fakeKafkaFeed struct {
	*fakeKafka
	at     int
	number uint64
}

func (f *fakeKafkaFeed) Next(ctx context.Context) (b source.Batch, err error) {
	for {
		f.mu.Lock()
		more := f.appended
		for ; f.at < len(f.log) && len(b.Events) < 30; f.at++ {
			if one := f.log[f.at]; one.mark > 0 {
				b.Marks, b.ForceCheckpoint = append(b.Marks, source.Mark{Epoch: one.mark}), true
			} else {
				b.Events = append(b.Events, one.Event)
			}
			b.Patch = fmt.Appendf(nil, `{"at":%d}`, f.at+1)
		}
		f.mu.Unlock()
		if b.Patch != nil {
			f.number++
			b.Number = f.number
			return b, nil
		}
		select {
		case <-more:
		case <-ctx.Done():
			return b, ctx.Err()
		}
	}
}

func (f *fakeKafkaFeed) Confirm(uint64)            {}
func (f *fakeKafkaFeed) Status() source.FeedStatus { return source.FeedStatus{Phase: "streaming"} }
func (f *fakeKafkaFeed) Close()                    {}

const backedTopic = `
kind: topic
name: orders
kafka: {brokers: ["kafka:9092"], topic: orders}
`

func singleEvent(id string) []client.Event { return []client.Event{{ID: id, Type: "Happened"}} }

// TestBackedTopic checks that appends to a Kafka-backed topic are validated locally and written upstream, in a single
// order with the records of other producers.
func TestBackedTopic(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		conf, exists := testcluster.DefaultConfig(t), newFakeKafka()
		exists.produceExternal("7", "before")
		n := start(t, conf, exists.option())
		if err := applyText(t, n, backedTopic); err != nil {
			t.Fatal(err)
		}
		c := n.Client()
		to := func(id string, e client.Expect) (client.Result, error) {
			return c.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: "7", Events: singleEvent(id), Expect: e})
		}
		if _, err := to("a", client.None()); client.CodeOf(err) != client.CodeConflict {
			t.Errorf("another producer's event did not cause a conflict: %v", err)
		}
		first, err := to("a", client.Revision(1))
		if err != nil || first.Streams[0].FirstRevision != 2 || first.Repeated || first.Overtaken {
			t.Fatalf("%+v, %v", first, err)
		}
		if again, err := to("a", client.Revision(1)); err != nil || !again.Repeated || again.Position != first.Position {
			t.Errorf("%+v, %v", again, err)
		}
		exists.beforeWrite = func() { exists.produceExternal("7", "meanwhile") }
		if r, err := to("b", client.Revision(2)); err != nil || r.Streams[0].FirstRevision != 4 || !r.Overtaken {
			t.Errorf("%+v, %v", r, err)
		}
		exists.loseResponse = true
		if r, err := to("c", client.Revision(4)); err != nil || r.Streams[0].FirstRevision != 5 || r.Overtaken {
			t.Errorf("%+v, %v", r, err)
		}
		if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: "7", Events: append(singleEvent("x"), singleEvent("y")...)}); client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("two events: %v", err)
		}
		n.Crash()
		n.Start()
		c = n.Client()
		if r, err := to("d", client.Revision(5)); err != nil || r.Streams[0].FirstRevision != 6 {
			t.Errorf("%+v, %v", r, err)
		}
		checkMatchesUpstream(t, c, exists, 6)
	})
}

// A topic that already has events cannot become Kafka-backed, and a source cannot write to a Kafka-backed topic.
func TestBackedTopicRestrictions(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		upstream := newFakeUpstream()
		n := testcluster.StartNode(t, newFakeKafka().option(), upstream.sources())
		put(t, dial(t, n), "orders", "7")
		for name, declared := range map[string]string{
			"already has events":      backedTopic,
			"requires a single shard": strings.ReplaceAll(backedTopic, "name: orders", "name: other\npartitions: 2"),
			"is Kafka-backed,":        strings.ReplaceAll(backedTopic, "orders", "backed") + "---" + strings.ReplaceAll(shop, "shop.{table}", "backed"),
		} {
			if err := applyText(t, n, declared); err == nil || !strings.Contains(err.Error(), name) {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

// A node that starts paused, such as a restored copy, neither reads from nor writes to Kafka until the topic is
// resumed.
func TestBackedTopicsCanBePaused(t *testing.T) { testcluster.Run(t, testBackedTopicsCanBePaused) }

func testBackedTopicsCanBePaused(t *testing.T) {
	conf, exists := testcluster.DefaultConfig(t), newFakeKafka()
	n := start(t, conf, exists.option())
	mustApply(t, n, backedTopic)
	n.Stop()
	taken := exists.currentEpoch
	conf.Paused = true
	n = start(t, conf, exists.option())
	c := n.Client()
	shortCtx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	_, err := c.Append(shortCtx, client.Append{Topic: "orders", Key: "7", Events: singleEvent("a")})
	if err == nil || !strings.Contains(err.Error(), "is paused") || exists.currentEpoch != taken || len(exists.ids()) != 0 {
		t.Fatalf("%v; the writer epoch advanced %d times", err, exists.currentEpoch-taken)
	}
	if err := c.ResumeSource(testcluster.Context(t), "orders", false); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: "7", Events: singleEvent("a")}); err != nil {
		t.Error(err)
	}
	checkMatchesUpstream(t, c, exists, 1)
}

// checkMatchesUpstream checks that the topic and the upstream have the same events.
func checkMatchesUpstream(t *testing.T, c *client.Client, upstream *fakeKafka, want int) {
	t.Helper()
	events, _ := readAll(t, c, "orders", 1, client.ReadOptions{})
	var here []string
	for _, e := range events {
		here = append(here, e.Key+"/"+e.ID)
	}
	if all := upstream.ids(); fmt.Sprint(here) != fmt.Sprint(all) || len(all) != want {
		t.Errorf("the log has %v, the upstream %v", here, all)
	}
}

// Writers race through all nodes while the leader changes. Of those that expect the same revision, exactly one must
// succeed, and the others' events must not reach the upstream.
func TestBackedTopicSurvivesFailover(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c, exists := newTestCluster(t, "n1", "n2", "n3"), newFakeKafka()
		c.Options = []node.Option{exists.option()}
		c.Start()
		if err := applyText(t, c.Node("n1"), backedTopic); err != nil {
			t.Fatal(err)
		}
		const rounds = 30
		won := 0
		for round := range rounds {
			if round == rounds/2 {
				c.Crash(c.Leader(1))
			}
			results := make(chan error)
			i := 0
			for _, n := range c.Running() {
				id, from := fmt.Sprintf("%d-%d", round, i), n.PinnedClient()
				go func() {
					r, err := from.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: "7", Events: singleEvent(id), Expect: client.Revision(uint64(round))})
					if err == nil && (r.Overtaken || r.Streams[0].FirstRevision != uint64(round)+1) {
						err = fmt.Errorf("%+v", r)
					}
					results <- err
				}()
				i++
			}
			for range i {
				if err := <-results; err == nil {
					won++
				} else if client.CodeOf(err) != client.CodeConflict {
					t.Errorf("round %d: %v", round, err)
				}
			}
		}
		for _, n := range c.Running() {
			checkMatchesUpstream(t, n.PinnedClient(), exists, rounds)
			break
		}
		if won != rounds {
			t.Errorf("%d appends succeeded in %d rounds", won, rounds)
		}
	})
}

// TestBackedEntities checks that a duplicate command gets its original reply, even after a restart, and that a decision
// followed by an interleaved write stores no snapshot.
func TestBackedEntities(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		conf, exists := testcluster.DefaultConfig(t), newFakeKafka()
		exists.topic = "account"
		n := start(t, conf, exists.option())
		if err := applyText(t, n, strings.ReplaceAll(backedTopic, "orders", "account")); err != nil {
			t.Fatal(err)
		}
		handler(t, n)
		c := n.Client()
		send := func(amount int, id string) (client.Outcome, error) {
			return account().Send(testcluster.Context(t), c, "ann", deposit{amount}, id)
		}
		for i := range 5 {
			if i == 3 {
				exists.beforeWrite = func() { exists.produceExternal("ann", "meanwhile") }
			}
			o, err := send(1, fmt.Sprint("c", i))
			if want := uint64(i + 1 + i/3); err != nil || o.Revision != want || o.Overtaken != (i == 3) || o.Repeated {
				t.Fatalf("%d: %+v, %v", i, o, err)
			}
		}
		n.Crash()
		n.Start()
		handler(t, n)
		c = n.Client()
		for i := range 5 {
			o, err := send(1, fmt.Sprint("c", i))
			if err != nil || !o.Repeated || o.Revision != uint64(i+1+i/3) || string(o.Reply.Data) == "" {
				t.Errorf("%d: %+v, %v", i, o, err)
			}
		}
		if _, err := send(2, "c1"); client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("a different command with the same ID: %v", err)
		}
		if all := exists.ids(); len(all) != 6 {
			t.Errorf("there are %v", all)
		}
	})
}
