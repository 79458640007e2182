package kafka

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/servers"
)

// broker is shared by all tests that do not stop it. Each test uses its own topics.
var (
	broker = sync.OnceValues(func() (*servers.Kafka, error) {
		k, err := servers.StartKafka("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true")
		if err == nil {
			err = waitForTransactions(k.Addr)
		}
		return k, err
	})
	started bool
	serial  int
)

// waitForTransactions waits until a newly started broker can initialize transactional IDs.
func waitForTransactions(address string) error {
	c, err := kafka.New(&resource.KafkaCluster{Brokers: []string{address}}, plainText, nil)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	for {
		p, _, err := c.Acquire(ctx, "first", nil)
		if err == nil {
			p.Close()
		}
		if err == nil || ctx.Err() != nil {
			return err
		}
	}
}

func TestMain(m *testing.M) {
	code := m.Run()
	if started {
		if k, err := broker(); err == nil {
			k.Stop()
		}
	}
	os.Exit(code)
}

// testBroker is a test's handle to the broker.
type testBroker struct {
	t       testing.TB
	address string
	admin   *kadm.Client
}

func sharedBroker(t testing.TB) *testBroker {
	t.Helper()
	started = true
	k, err := broker()
	servers.Require(t, err)
	return brokerAt(t, k.Addr)
}

func brokerAt(t testing.TB, address string) *testBroker {
	t.Helper()
	// By default, the client would remember for five seconds that a topic does not exist.
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &testBroker{t, address, kadm.NewClient(client)}
}

// securedBrokerSettings configures a broker with authentication and ACLs.
var securedBrokerSettings = []string{
	"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "inter.broker.listener.name=PLAINTEXT",
	"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN", "connections.max.reauth.ms=4000",
	"transactional.id.expiration.ms=8000", "transaction.remove.expired.transaction.cleanup.interval.ms=1000",
	`listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" ` +
		`password="admin-pw" user_admin="admin-pw" user_gesta="gesta-pw";`,
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin;User:ANONYMOUS",
}

// adminAs returns an admin client that authenticates as the given user.
func (k *testBroker) adminAs(user, password string) *kadm.Client {
	k.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(k.address), kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()))
	if err != nil {
		k.t.Fatal(err)
	}
	k.t.Cleanup(client.Close)
	return kadm.NewClient(client)
}

// uniqueTopic returns a unique topic name.
func uniqueTopic() string {
	serial++
	return fmt.Sprint("topic-", serial)
}

// records returns all records of a topic that are visible to read_committed consumers.
func (k *testBroker) records(topic string) (all []*kgo.Record) {
	k.t.Helper()
	ctx, cancel := context.WithTimeout(k.t.Context(), time.Minute)
	defer cancel()
	// Kafka acknowledges a commit before it writes the markers, and the last stable offset moves only after that.
	for {
		ending, err := k.admin.ListTransactions(ctx, nil, []string{"PrepareCommit", "PrepareAbort"})
		if err != nil || len(ending) == 0 { // not every broker supports the request
			break
		}
	}
	ends, err := k.admin.ListCommittedOffsets(ctx, topic)
	if err != nil || ends.Error() != nil {
		k.t.Fatal(err, ends.Error())
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(k.address), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	if err != nil {
		k.t.Fatal(err)
	}
	defer client.Close()
	left := map[int32]int64{}
	ends.Each(func(o kadm.ListedOffset) {
		if o.Offset > 0 {
			left[o.Partition] = o.Offset
		}
	})
	for len(left) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			k.t.Fatalf("%v; partitions that are left: %v", err, left)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				all = append(all, r)
			}
			if r.Offset+1 >= left[r.Partition] {
				delete(left, r.Partition)
			}
		})
	}
	return all
}

// Formats the records as key=value pairs.
func texts(all []*kgo.Record) string {
	var lines []string
	for _, r := range all {
		lines = append(lines, string(r.Key)+"="+string(r.Value))
	}
	return strings.Join(lines, " ")
}

func header(r *kgo.Record, name string) string {
	for _, h := range r.Headers {
		if h.Key == name {
			return string(h.Value)
		}
	}
	return ""
}

// subscription returns a subscription to the broker. declared holds the other Kafka sink fields, as YAML.
func (k *testBroker) subscription(declared string) *resource.Subscription {
	k.t.Helper()
	text := fmt.Sprintf(`kind: subscription
name: orders
topic: orders
to:
  kafka: {brokers: [%q], %s}
`, k.address, declared)
	all, err := resource.Read(resource.File{Name: "test.yaml", Text: []byte(text)})
	if err != nil {
		k.t.Fatal(err)
	}
	return all[0].Body.(*resource.Subscription)
}

// sink is the TxSink under test, with one lane.
type sink struct {
	*TxSink
	t    testing.TB
	lane subscription.Lane
	row  subscription.Row
	next uint64
}

func (k *testBroker) open(declared string) *sink {
	k.t.Helper()
	serial++
	return k.openAs(subscription.Lane{Subscription: fmt.Sprint("orders_", serial), Shard: 1}, declared)
}

func (k *testBroker) openAs(lane subscription.Lane, declared string) *sink {
	k.t.Helper()
	s := &sink{TxSink: k.txSink(declared), t: k.t, lane: lane}
	s.load()
	return s
}

func (k *testBroker) txSink(declared string) *TxSink {
	k.t.Helper()
	r, err := Open(k.subscription(declared), plainText, nil)
	if err != nil {
		k.t.Fatal(err)
	}
	k.t.Cleanup(r.TxSink.Close)
	return r.TxSink.(*TxSink)
}

func plainText(t resource.Text) (string, error) { return t.Value, nil }

func (s *sink) load() {
	s.t.Helper()
	row, err := s.Load(s.t.Context(), s.lane)
	if err != nil {
		s.t.Fatal(err)
	}
	s.row = row
	s.next = 0
	if len(row.Cursor) > 0 {
		if err := json.Unmarshal(row.Cursor, &s.next); err != nil {
			s.t.Fatalf("%s: %v", row.Cursor, err)
		}
	}
}

// testEvent is the type, key and data of an event in the topic orders.
type testEvent [3]string

func (s *sink) events(all ...testEvent) (out []subscription.Event) {
	for _, e := range all {
		s.next++
		out = append(out, newEvent(s.t, s.next, eventwire.Event{Type: e[0], Data: []byte(e[2])}, e[1]))
	}
	return out
}

func newEvent(t testing.TB, offset uint64, of eventwire.Event, key string) subscription.Event {
	t.Helper()
	if of.ID == "" {
		of.ID = fmt.Sprint("e", offset)
	}
	recorded := time.Date(2026, 1, 2, 3, 4, 5, 123456789, time.UTC)
	d := subscription.Event{Cluster: "c1", Recorded: eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &of), offset, offset, []byte("orders"), []byte(key), recorded.UnixNano())}
	if err := eventwire.ViewRecorded(d.Recorded, &d.View); err != nil {
		t.Fatal(err)
	}
	return d
}

// try commits events, with the last offset as the cursor.
func (s *sink) try(all ...testEvent) error {
	before := s.next
	events := s.events(all...)
	next := fmt.Append(nil, s.next)
	err := s.Commit(s.t.Context(), s.lane, s.row, next, events)
	if err != nil {
		s.next = before
		return err
	}
	s.row = subscription.Row{Counter: s.row.Counter + 1, Cursor: next}
	return nil
}

func (s *sink) commit(all ...testEvent) {
	s.t.Helper()
	if err := s.try(all...); err != nil {
		s.t.Fatal(err)
	}
}
