package writer_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/backed"
	"github.com/gesta-db/gesta/internal/source/backed/writer"
	kafkasource "github.com/gesta-db/gesta/internal/source/kafka"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// shared is the broker for all tests that do not stop their broker.
var shared struct {
	once sync.Once
	*servers.Kafka
	err error
}

func TestMain(m *testing.M) {
	writer.SetPollInterval(time.Second)
	code := m.Run()
	if shared.Kafka != nil {
		shared.Stop()
	}
	os.Exit(code)
}

// kafkaFixture is a Kafka topic with a client that writes to it directly.
type kafkaFixture struct {
	t     testing.TB
	addr  string
	topic string
	*kgo.Client
	admin *kadm.Client
}

func newKafkaFixture(t testing.TB) *kafkaFixture {
	t.Helper()
	shared.once.Do(func() { shared.Kafka, shared.err = servers.StartKafka() })
	servers.Require(t, shared.err)
	return kafkaFixtureAt(t, shared.Addr)
}

// newPrivateKafkaFixture starts a broker that the test may stop.
func newPrivateKafkaFixture(t testing.TB) (*kafkaFixture, *servers.Kafka) {
	t.Helper()
	broker, err := servers.StartKafka()
	servers.Require(t, err)
	t.Cleanup(broker.Stop)
	return kafkaFixtureAt(t, broker.Addr), broker
}

func kafkaFixtureAt(t testing.TB, addr string) *kafkaFixture {
	t.Helper()
	k := &kafkaFixture{t: t, addr: addr, topic: strings.ToLower(strings.NewReplacer("/", ".", "=", "_").Replace(t.Name()))}
	k.Client = k.client()
	k.admin = kadm.NewClient(k.Client)
	return k
}

func (k *kafkaFixture) client(options ...kgo.Opt) *kgo.Client {
	k.t.Helper()
	c, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(k.addr), kgo.MetadataMinAge(10 * time.Millisecond)}, options...)...)
	must(k.t, err)
	k.t.Cleanup(c.Close)
	return c
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// createTopic creates the topic. Settings have the form cleanup.policy=compact.
func (k *kafkaFixture) createTopic(partitions int32, settings ...string) {
	k.t.Helper()
	kafkatest.CreateTopic(k.t, k.admin, k.topic, partitions, settings...)
}

func (k *kafkaFixture) write(key, value string) {
	k.t.Helper()
	must(k.t, k.ProduceSync(testcluster.Context(k.t), &kgo.Record{Topic: k.topic, Key: []byte(key), Value: []byte(value)}).FirstErr())
}

// options returns the node options that the binary uses.
func options() []node.Option {
	text := func(t resource.Text) (string, error) { return t.Value, nil }
	return []node.Option{node.WithBackedTopics(
		func(at backed.Target, t *resource.KafkaTopic) (backed.Backend, error) {
			return writer.New(at, t, text, nil)
		},
		func(at source.Environment, s *resource.Source) (source.Connector, error) {
			o, err := kafkasource.New(at, s, text)
			if err != nil {
				return nil, err
			}
			return writer.NewConnector(o, at.Backing, text, nil)
		},
	)}
}

func start(t testing.TB, more ...node.Option) (*testcluster.Node, *client.Client) {
	t.Helper()
	n := testcluster.NewNode(t, testcluster.DefaultConfig(t), append(options(), more...)...)
	n.Config.Limits = limits.Default()
	n.Config.Limits.SegmentBytes = 64 << 20
	n.Start()
	return n, n.Client()
}

// applyTopic applies a Kafka-backed topic and returns the notes.
func (k *kafkaFixture) applyTopic(c *client.Client, more string) ([]string, error) {
	text := fmt.Sprintf("kind: topic\nname: %s\nkafka: {brokers: [%q], topic: %s%s}\n", k.topic, k.addr, k.topic, more)
	effects, _, err := c.Apply(testcluster.Context(k.t), []client.Declarations{{Name: "topic.yaml", Text: []byte(text)}})
	var notes []string
	for _, e := range effects {
		notes = append(notes, e.Notes...)
	}
	return notes, err
}

func (k *kafkaFixture) append(c *client.Client, key, id string, e client.Expect) (client.Result, error) {
	event := client.Event{ID: id, Type: "Paid", Data: []byte(`{"id":"` + id + `"}`), Metadata: map[string]string{"actor": "ann"}, Tags: []string{"x"}}
	return c.Append(testcluster.Context(k.t), client.Append{Topic: k.topic, Key: key, Events: []client.Event{event}, Expect: e})
}

// read returns the events of the Gesta topic in order, each as its key followed by its value.
func (k *kafkaFixture) read(c *client.Client, o client.ReadOptions) (all []string) {
	k.t.Helper()
	r := c.Read(testcluster.Context(k.t), client.TopicScope(k.topic), o)
	defer r.Close()
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			return all
		}
		must(k.t, err)
		all = append(all, e.Key+"="+string(e.Data))
	}
}

// kafkaRecords returns Kafka's committed records, partition by partition.
func (k *kafkaFixture) kafkaRecords() (all []string) {
	k.t.Helper()
	// The last stable offset would not do: it moves only when the markers are written, after a commit is acknowledged.
	ends, err := k.admin.ListEndOffsets(testcluster.Context(k.t), k.topic)
	must(k.t, err)
	must(k.t, ends.Error())
	byPart, left, from := map[int32][]string{}, map[int32]int64{}, map[int32]kgo.Offset{}
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			left[o.Partition], from[o.Partition] = o.Offset, kgo.NewOffset().At(0)
		}
	})
	c := k.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{k.topic: from}), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	for ctx := testcluster.Context(k.t); len(left) > 0; {
		fetches := c.PollFetches(ctx)
		must(k.t, ctx.Err())
		for _, r := range fetches.Records() {
			if !r.Attrs.IsControl() {
				byPart[r.Partition] = append(byPart[r.Partition], kafka.StreamKey(r.Key, r.Partition)+"="+string(r.Value))
			}
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
		}
	}
	for _, n := range slices.Sorted(mapsKeys(byPart)) {
		all = append(all, byPart[n]...)
	}
	return all
}

func mapsKeys(m map[int32][]string) func(func(int32) bool) {
	return func(yield func(int32) bool) {
		for n := range m {
			if !yield(n) {
				return
			}
		}
	}
}

// expectSame checks that the log and Kafka have the same records, in the same order for each key.
func (k *kafkaFixture) expectSame(c *client.Client) {
	k.t.Helper()
	byKey := func(all []string) map[string][]string {
		keys := map[string][]string{}
		for _, one := range all {
			key, _, _ := strings.Cut(one, "=")
			keys[key] = append(keys[key], one)
		}
		return keys
	}
	there := k.kafkaRecords()
	var here []string
	testkit.Poll(func() bool {
		here = k.read(c, client.ReadOptions{})
		return len(here) >= len(there)
	})
	if len(here) != len(there) {
		k.t.Errorf("%d events in the log, %d records in Kafka", len(here), len(there))
	}
	mine, theirs := byKey(here), byKey(there)
	for key, list := range theirs {
		if !slices.Equal(mine[key], list) {
			k.t.Errorf("%s is %q in the log, %q in Kafka", key, mine[key], list)
		}
	}
}

// TestAppendsAreRecords covers topic creation, conditional appends, deduplication, conflicts, other producers and a
// restart.
func TestAppendsAreRecords(t *testing.T) {
	k := newKafkaFixture(t)
	n, c := start(t)
	notes, err := k.applyTopic(c, ", partitions: 3")
	must(t, err)
	if !slices.ContainsFunc(notes, func(s string) bool { return strings.Contains(s, "will be created in Kafka") }) {
		t.Errorf("notes: %q", notes)
	}
	first, err := k.append(c, "7", "a", client.None())
	must(t, err)
	if first.Streams[0].FirstRevision != 1 || first.Repeated || first.Overtaken {
		t.Errorf("%+v", first)
	}
	if again, err := k.append(c, "7", "a", client.None()); err != nil || !again.Repeated || again.Position != first.Position {
		t.Errorf("%+v, %v", again, err)
	}
	if _, err := k.append(c, "7", "b", client.None()); client.CodeOf(err) != client.CodeConflict {
		t.Errorf("%v", err)
	}
	k.write("7", `{"foreign":1}`)
	for revision := uint64(1); ; { // the record arrives shortly
		r, err := k.append(c, "7", "c", client.Revision(revision))
		if client.CodeOf(err) == client.CodeConflict {
			revision = 2
			continue
		}
		must(t, err)
		if r.Streams[0].FirstRevision != 3 || r.Overtaken != (revision == 1) {
			t.Errorf("%+v", r)
		}
		break
	}
	n.Crash()
	n.Start()
	c = n.Client()
	if again, err := k.append(c, "7", "c", client.Revision(2)); err != nil || !again.Repeated {
		t.Errorf("%+v, %v", again, err)
	}
	var all sync.WaitGroup
	for i := range 100 {
		all.Go(func() {
			if _, err := k.append(c, fmt.Sprint(i%20), fmt.Sprint("n", i), client.Any()); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	k.expectSame(c)
	if got := k.read(c, client.ReadOptions{Limit: 1}); len(got) != 1 || got[0] != `7={"id":"a"}` {
		t.Errorf("%q", got)
	}
}

// TestCustomHeaders verifies that headers listed in an event's metadata cannot change its identity.
func TestCustomHeaders(t *testing.T) {
	k := newKafkaFixture(t)
	_, c := start(t)
	_, err := k.applyTopic(c, "")
	must(t, err)
	add := func(name, value string) error {
		e := client.Event{ID: "mine", Type: "Paid", Metadata: map[string]string{name: value}}
		_, err := c.Append(testcluster.Context(t), client.Append{Topic: k.topic, Key: name, Events: []client.Event{e}})
		return err
	}
	if err := add(kafka.ExpectedRevisionName, "5"); client.CodeOf(err) != client.CodeInvalid || !strings.Contains(err.Error(), "is reserved") {
		t.Errorf("%v", err)
	}
	must(t, add(kafka.HeadersName, `[["ce_id","other"],["Content-Type","text/plain"],["order","3"]]`))
	r := k.client(kgo.ConsumeTopics(k.topic), kgo.FetchIsolationLevel(kgo.ReadCommitted())).PollRecords(testcluster.Context(t), 1).Records()[0]
	var extra []string
	for _, h := range r.Headers {
		if h.Key == "ce_id" || !kafka.IsAttribute(&h) {
			extra = append(extra, h.Key+"="+string(h.Value))
		}
	}
	if want := []string{"ce_id=mine", "order=3"}; !slices.Equal(extra, want) {
		t.Errorf("the record has %q", extra)
	}
}
