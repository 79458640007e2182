package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/servers"
)

// testTimeout is how long a test waits for an expected result, allowing for a busy machine.
const testTimeout = time.Minute

// shared is the broker for all tests that do not stop their broker.
var shared struct {
	once sync.Once
	*servers.Kafka
	err error
}

func TestMain(m *testing.M) {
	code := m.Run()
	if shared.Kafka != nil {
		shared.Stop()
	}
	os.Exit(code)
}

// securedBrokerSettings configures a broker with SASL, reauthentication every four seconds and ACLs. The user admin is a superuser.
var securedBrokerSettings = []string{
	"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "inter.broker.listener.name=PLAINTEXT",
	"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN", "connections.max.reauth.ms=4000",
	`listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" ` +
		`password="admin-pw" user_admin="admin-pw" user_gesta="gesta-pw";`,
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin;User:ANONYMOUS",
}

func saslOf(user string) *resource.KafkaSASL {
	return &resource.KafkaSASL{Mechanism: "PLAIN", User: user, Password: resource.Text{Value: user + "-pw"}}
}

func plainText(t resource.Text) (string, error) { return t.Value, nil }

// kafkaFixture is a Kafka topic with a client that writes to it.
type kafkaFixture struct {
	t     testing.TB
	addr  string
	topic string
	*kgo.Client
	admin *kadm.Client
}

func newKafkaFixture(t testing.TB, partitions int32, settings ...string) *kafkaFixture {
	t.Helper()
	shared.once.Do(func() { shared.Kafka, shared.err = servers.StartKafka(securedBrokerSettings...) })
	servers.Require(t, shared.err)
	return kafkaFixtureAt(t, shared.Addr, partitions, settings...)
}

func kafkaFixtureAt(t testing.TB, addr string, partitions int32, settings ...string) *kafkaFixture {
	t.Helper()
	k := &kafkaFixture{t: t, addr: addr, topic: strings.NewReplacer("/", ".", "=", "_").Replace(t.Name())}
	k.Client = k.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1))
	k.admin = kadm.NewClient(k.Client)
	kafkatest.CreateTopic(t, k.admin, k.topic, partitions, settings...)
	return k
}

func (k *kafkaFixture) client(options ...kgo.Opt) *kgo.Client {
	k.t.Helper()
	c, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(k.addr), kgo.SASL(plain.Auth{User: "admin", Pass: "admin-pw"}.AsMechanism()), kgo.MetadataMinAge(10 * time.Millisecond)}, options...)...)
	must(k.t, err)
	k.t.Cleanup(c.Close)
	return c
}

func (k *kafkaFixture) context() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	k.t.Cleanup(cancel)
	return ctx
}

// write writes one record per string, which is used as both key and value.
func (k *kafkaFixture) write(partition int32, values ...string) {
	k.t.Helper()
	for _, v := range values {
		k.produce(&kgo.Record{Partition: partition, Key: []byte(v), Value: []byte(v)})
	}
}

func (k *kafkaFixture) produce(records ...*kgo.Record) {
	k.t.Helper()
	for _, r := range records {
		r.Topic = k.topic
	}
	must(k.t, k.ProduceSync(k.context(), records...).FirstErr())
}

// writeWith writes records through another client.
func (k *kafkaFixture) writeWith(c *kgo.Client, records ...*kgo.Record) {
	k.t.Helper()
	for _, r := range records {
		r.Topic = k.topic
	}
	must(k.t, c.ProduceSync(k.context(), records...).FirstErr())
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fakeLog is a fake log that stores the committed events and the checkpoint.
type fakeLog struct {
	t            testing.TB
	env          source.Environment
	spec         *resource.Source
	connector    *Connector
	checkpoint   map[string]any
	pendingPatch map[string]any // checkpoint changes that are not written yet
	feed         source.Feed
	commits      []source.Batch
}

// source creates a source for the rig's topic. change may modify its definition.
func (k *kafkaFixture) source(change ...func(*fakeLog)) *fakeLog {
	k.t.Helper()
	lim := limits.Default()
	j := &fakeLog{t: k.t, checkpoint: map[string]any{}, pendingPatch: map[string]any{}, env: source.Environment{ID: "s", Limits: &lim, Cluster: "home"}}
	j.spec = &resource.Source{Topic: "here", Kafka: &resource.KafkaSource{
		KafkaCluster: resource.KafkaCluster{Brokers: []string{k.addr}, SASL: saslOf("admin")}, Topic: k.topic, OnGap: "stop",
	}}
	for _, f := range change {
		f(j)
	}
	j.begin()
	k.t.Cleanup(j.close)
	return j
}

// begin reopens the source, as a new leader does.
func (j *fakeLog) begin() {
	j.t.Helper()
	j.close()
	o, err := New(j.env, j.spec, plainText)
	must(j.t, err)
	j.connector = o
}

func (j *fakeLog) at() source.Checkpoint {
	if len(j.checkpoint) == 0 {
		return nil
	}
	b, err := json.Marshal(j.checkpoint)
	must(j.t, err)
	return b
}

// open opens a feed as the worker does, retrying transient errors such as those for a newly created topic.
func (j *fakeLog) open() error {
	j.close()
	ctx, cancel := context.WithTimeout(j.t.Context(), testTimeout)
	defer cancel()
	for {
		feed, err := j.connector.Open(ctx, j.at())
		var gap *source.GapError
		var stop *source.StopError
		if err == nil {
			j.feed, j.pendingPatch = feed, map[string]any{}
		}
		if err == nil || errors.As(err, &gap) || errors.As(err, &stop) || ctx.Err() != nil {
			return err
		}
	}
}

func (j *fakeLog) close() {
	if j.feed != nil {
		j.feed.Close()
		j.feed = nil
	}
}

// next returns a batch without committing it.
func (j *fakeLog) next() (source.Batch, error) {
	ctx, cancel := context.WithTimeout(j.t.Context(), testTimeout)
	defer cancel()
	return j.feed.Next(ctx)
}

// write commits a batch to the journal.
func (j *fakeLog) write(b source.Batch) {
	j.t.Helper()
	if len(b.Patch) > 0 {
		var moved map[string]any
		must(j.t, json.Unmarshal(b.Patch, &moved))
		merge(j.pendingPatch, moved)
	}
	if len(b.Events) > 0 || b.ForceCheckpoint { // otherwise the checkpoint advances only in memory
		merge(j.checkpoint, j.pendingPatch)
		j.pendingPatch = map[string]any{}
	}
	j.commits = append(j.commits, b)
	j.feed.Confirm(b.Number)
}

// merge applies a JSON merge patch.
func merge(target, change map[string]any) {
	for k, v := range change {
		if inner, ok := v.(map[string]any); ok {
			if _, ok := target[k].(map[string]any); !ok {
				target[k] = map[string]any{}
			}
			merge(target[k].(map[string]any), inner)
		} else if target[k] = v; v == nil {
			delete(target, k)
		}
	}
}

func (j *fakeLog) events() (all []source.Event) {
	for _, b := range j.commits {
		all = append(all, b.Events...)
	}
	return all
}

// take commits batches until n events have arrived, and returns them.
func (j *fakeLog) take(n int) []source.Event {
	j.t.Helper()
	j.commits = nil
	for len(j.events()) < n {
		b, err := j.next()
		if err != nil {
			j.t.Fatalf("%v; events so far: %s", err, valuesOf(j.events()))
		}
		j.write(b)
	}
	return j.events()
}

// expect takes one event per wanted value. Events of different partitions may arrive in any order.
func (j *fakeLog) expect(want ...string) {
	j.t.Helper()
	got := valuesOf(j.take(len(want)))
	slices.Sort(got)
	slices.Sort(want)
	if fmt.Sprint(got) != fmt.Sprint(want) {
		j.t.Fatalf("got %q, wanted %q", got, want)
	}
}

func valuesOf(all []source.Event) []string {
	values := make([]string, len(all))
	for i := range all {
		values[i] = string(all[i].Data)
	}
	return values
}

func TestRecordsAreIngestedOnce(t *testing.T) {
	k := newKafkaFixture(t, 2)
	k.write(0, "a", "b")
	k.write(1, "c")
	j := k.source()
	must(t, j.open())
	j.expect("a", "b", "c")
	k.write(0, "d")
	j.expect("d")

	for _, again := range []func(){func() {}, j.begin} { // first the same worker, then a new leader
		k.write(1, "e")
		again()
		must(t, j.open())
		j.expect("e")
	}
	k.write(0, "f")
	j.expect("f") // no duplicates
}
