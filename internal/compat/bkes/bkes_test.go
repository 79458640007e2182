package bkes_test

import (
	"context"
	"fmt"
	"hash/crc32"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/compat/bkes"
	"github.com/gesta-db/gesta/internal/compat/bkes/bkespb"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestRecordsMatchKafka adds records and compares the API's view with Kafka's.
func TestRecordsMatchKafka(t *testing.T) {
	b := newBroker(t, 3)
	s := start(t, b)
	stored := []*bkespb.StoreSuccess{s.mustAdd(t, "\x07", "\x01", 0), s.mustAdd(t, "\x07", "\x0b\x17", 1), s.mustAdd(t, "\x07", "", 2)}
	r, err := s.Retrieve(testContext(t), &bkespb.RetrieveRequest{Key: []byte{7}})
	must(t, err)
	all := b.records(t, len(stored))
	for i, value := range []string{"\x01", "\x0b\x17", ""} {
		got, is, existing := r.GetSuccess().GetRecords()[i], stored[i], all[i]
		if string(got.GetValue()) != value || got.GetPartition() != is.GetPartition() || got.GetOffset() != is.GetOffset() || got.GetTimestamp() != is.GetTimestamp() || got.GetTimestamp() == 0 {
			t.Errorf("record %d is %v, and was stored as %v", i, got, is)
		}
		if string(existing.Key) != "\x07" || string(existing.Value) != value || existing.Value == nil || existing.Partition != is.GetPartition() || existing.Offset != is.GetOffset() {
			t.Errorf("record %d in Kafka is %v, and was stored as %v", i, existing, is)
		}
		if existing.Partition != int32(crc32.ChecksumIEEE([]byte{7})%3) {
			t.Errorf("it is in partition %d", existing.Partition)
		}
		if h := existing.Headers; !hasHeader(h, "order", fmt.Sprint(i)) {
			t.Errorf("the headers are %v", h)
		}
	}
}

func hasHeader(all []kgo.RecordHeader, name, value string) bool {
	for _, h := range all {
		if h.Key == name {
			return string(h.Value) == value
		}
	}
	return false
}

// TestRejectedWrites checks that rejected calls write nothing.
func TestRejectedWrites(t *testing.T) {
	b := newBroker(t, 2)
	s := start(t, b)
	s.mustAdd(t, "one", "a", 0)
	s.mustAdd(t, "two", "a", 0)
	s.mustAdd(t, "two", "b", 1)
	for _, c := range []struct {
		key      string
		order    uint32
		wantText string
	}{
		{"one", 0, "Already a verified record"}, {"two", 0, "Already 2 records"}, {"none", 1, "No aggregate was created with key: 'none'"},
		{"two", 1, "there are currently 2 records instead of 1"}, {"two", 3, "there are currently 2 records instead of 3"},
		{strings.Repeat("k", 2000), 0, "key"}, {"\xff\xfe", 1, "key: '\uFFFD'"},
	} {
		if stored, failure := s.add(t, c.key, "x", c.order); stored != nil || failure.GetType() != bkespb.Error_USER || !strings.Contains(failure.GetError(), c.wantText) {
			t.Errorf("%.20q with %d: %v, %v", c.key, c.order, stored, failure)
		}
	}
	if r, err := s.Add(testContext(t), &bkespb.AddRequest{Key: []byte("none")}); err != nil || r.GetError().GetType() != bkespb.Error_USER {
		t.Errorf("an Add with order 0: %v, %v", r, err)
	}
	for key, want := range map[string]string{"one": "a", "two": "a b", "none": "USER: No records where found with key: 'none'"} {
		if got := s.values(t, key); got != want {
			t.Errorf("%s has %q", key, got)
		}
	}
	s.mustAdd(t, "", "of the empty key", 0)
	s.mustAdd(t, "\xff\\x", "of bytes", 0)
	if got := s.values(t, "") + ", " + s.values(t, "\xff\\x"); got != "of the empty key, of bytes" {
		t.Error(got)
	}
	if n := len(b.records(t, 5)); n != 5 {
		t.Errorf("%d records", n)
	}
}

// TestConcurrentAddsHaveOneWinner sends concurrent calls with the same key and order.
func TestConcurrentAddsHaveOneWinner(t *testing.T) {
	b := newBroker(t, 1)
	s := start(t, b)
	s.mustAdd(t, "k", "0", 0)
	var all sync.WaitGroup
	var won atomic.Int32
	for range 64 {
		all.Go(func() {
			r, err := s.Add(testContext(t), &bkespb.AddRequest{Key: []byte("k"), Value: []byte("same"), Order: 1})
			if err != nil || r.GetSuccess() == nil && r.GetError().GetType() != bkespb.Error_USER {
				t.Error(r, err)
			}
			if r.GetSuccess() != nil {
				won.Add(1)
			}
		})
	}
	all.Wait()
	if got := s.values(t, "k"); won.Load() != 1 || got != "0 same" {
		t.Errorf("%d won, and there is %q", won.Load(), got)
	}
	for i := range uint32(50) {
		s.mustAdd(t, "k", "x", i+2)
	}
}

// TestExternalProducers uses an existing topic that other producers also write to.
func TestExternalProducers(t *testing.T) {
	const keys, each = 500, 10
	b := newBroker(t, 4)
	var old []*kgo.Record
	for i := range keys * each {
		old = append(old, &kgo.Record{Key: fmt.Append(nil, "k", i%keys), Value: fmt.Append(nil, i/keys)})
	}
	b.write(t, old...)
	s := start(t, b)
	for i := range keys {
		if got := s.values(t, fmt.Sprint("k", i)); got != "0 1 2 3 4 5 6 7 8 9" {
			t.Fatalf("the port is open, and k%d has %q", i, got)
		}
	}
	b.write(t, &kgo.Record{Key: []byte("k1"), Value: []byte("foreign")}, &kgo.Record{Key: []byte("k1")}, &kgo.Record{Value: []byte("without a key")})
	s.mustAdd(t, "k1", "ours", each+2)
	if got := s.values(t, "k1"); got != "0 1 2 3 4 5 6 7 8 9 foreign  ours" {
		t.Errorf("k1 has %q", got)
	}
	at := map[int32]bool{}
	for _, r := range b.records(t, keys*each+4) {
		if string(r.Key) == "k1" {
			at[r.Partition] = true
		}
	}
	if len(at) != 1 {
		t.Errorf("the records of a key lie in the partitions %v", at)
	}
}

// TestReplyTooLarge checks the error for a reply that exceeds --reply-bytes.
func TestReplyTooLarge(t *testing.T) {
	s := start(t, newBroker(t, 1), "--reply-bytes", "1000")
	for i := range uint32(3) {
		s.mustAdd(t, "k", strings.Repeat("x", 400), i)
	}
	if got := s.values(t, "k"); !strings.HasPrefix(got, "SERVER: ") || !strings.Contains(got, "--reply-bytes") {
		t.Error(got)
	}
	s.mustAdd(t, "k", "more", 3)
}

// TestKilledWhileWriting restarts the server with its data directory and with an empty one.
func TestKilledWhileWriting(t *testing.T) {
	b := newBroker(t, 2)
	dir := t.TempDir()
	s := startProcess(t, b, dir).awaitReady(t)
	var next [4]atomic.Uint32 // next order, by key
	var created atomic.Int32  // keys that have a record
	var all sync.WaitGroup
	for n := range next {
		all.Go(func() {
			for order := uint32(0); ; order++ {
				q := &bkespb.AddRequest{Key: fmt.Append(nil, n), Value: fmt.Append(nil, order), Order: order}
				if order == 0 {
					if r, err := s.Start(testContext(t), &bkespb.StartRequest{Key: q.GetKey(), Value: q.GetValue()}); err != nil || r.GetSuccess() == nil {
						return
					}
				} else if r, err := s.Add(testContext(t), q); err != nil || r.GetSuccess() == nil {
					return
				}
				next[n].Store(order + 1)
				if order == 0 {
					created.Add(1)
				}
				if order >= 5 && int(created.Load()) == len(next) {
					_ = s.cmd.Process.Kill()
				}
			}
		})
	}
	all.Wait()
	<-s.exited
	var before []string
	for _, f := range []string{dir, t.TempDir()} {
		s := startProcess(t, b, f).awaitReady(t)
		for n := range next {
			got := s.values(t, fmt.Sprint(n))
			count := uint32(len(strings.Fields(got)))
			if answered := next[n].Load(); count != answered && count != answered+1 { // the last one may have been written
				t.Errorf("key %d: %d acknowledged, found %q", n, answered, got)
			}
			if len(before) < len(next) {
				before = append(before, got)
			} else if before[n] != got {
				t.Errorf("key %d has %q with its data directory, and %q without", n, before[n], got)
			}
		}
		s.kill()
	}
}

// TestSecondInstanceTakesOver alternates between two servers on one topic.
func TestSecondInstanceTakesOver(t *testing.T) {
	b := newBroker(t, 2)
	first, second := start(t, b), start(t, b)
	for i := range uint32(3) {
		first.mustAdd(t, "k", fmt.Sprint(i), i)
	}
	// A server that does not know that it was fenced waits only briefly for the other server's records.
	takeBack := func(s *server, order uint32) {
		t.Helper()
		testkit.Eventually(t, "the other server's records are ingested", func() bool {
			stored, failure := s.add(t, "k", fmt.Sprint(order), order)
			if stored == nil && !strings.Contains(failure.GetError(), "there are currently") {
				t.Fatalf("record %d: %v", order, failure)
			}
			return stored != nil
		})
	}
	second.mustAdd(t, "k", "3", 3)
	second.mustAdd(t, "k", "4", 4)
	takeBack(first, 5)
	takeBack(second, 6)
	first.kill()
	second.mustAdd(t, "k", "7", 7)
	if got := second.values(t, "k"); got != "0 1 2 3 4 5 6 7" {
		t.Error(got)
	}
}

// TestBrokerOutage checks that a call during an outage either succeeds or fails with SERVER, and that each order has
// exactly one record afterwards.
func TestBrokerOutage(t *testing.T) {
	kafka, err := servers.StartKafka()
	servers.Require(t, err)
	defer kafka.Stop()
	s := start(t, topicAt(t, kafka.Addr, 1))
	s.mustAdd(t, "k", "0", 0)
	kafka.Shutdown()
	hasty, cancel := context.WithTimeout(testContext(t), time.Second)
	defer cancel()
	if r, err := s.Add(hasty, &bkespb.AddRequest{Key: []byte("k"), Value: []byte("hasty"), Order: 1}); err == nil && r.GetSuccess() != nil {
		t.Error("a record was added without a broker")
	}
	waits := make(chan *bkespb.AddReply, 1)
	go func() {
		r, err := s.Add(testContext(t), &bkespb.AddRequest{Key: []byte("k"), Value: []byte("patient"), Order: 1})
		if err != nil {
			t.Error(err)
		}
		waits <- r
	}()
	must(t, kafka.Start())
	if r := <-waits; r.GetSuccess() == nil && r.GetError().GetType() == bkespb.Error_CONCURRENCY {
		t.Error(r)
	}
	want := ""
	for ctx := testContext(t); want == ""; must(t, ctx.Err()) {
		existing := s.values(t, "k")
		if _, failure := s.add(t, "k", "last", uint32(len(strings.Fields(existing)))); failure == nil {
			want = existing + " last"
		}
	}
	if got := s.values(t, "k"); got != want || strings.Count(got, "hasty")+strings.Count(got, "patient") > 1 {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestKeyStaysInItsPartition checks that a record follows the key's previous one, which a producer with another
// partitioner wrote, and that a new server accepts such a topic and agrees on the order.
func TestKeyStaysInItsPartition(t *testing.T) {
	const keys = 8
	b := newBroker(t, 8)
	first := start(t, b) // the topic is empty, so the server uses the partitioner of librdkafka
	for i := range keys {
		r := &kgo.Record{Key: fmt.Append(nil, "k", i), Value: []byte("opened"), Timestamp: time.Now().Add(30 * time.Minute)}
		b.write(t, r)
		testkit.Eventually(t, "the record is ingested", func() bool { return first.values(t, string(r.Key)) == "opened" })
		if stored := first.mustAdd(t, string(r.Key), "closed", 1); stored.GetPartition() != r.Partition {
			t.Errorf("%s moved from partition %d to %d", r.Key, r.Partition, stored.GetPartition())
		}
		first.mustAdd(t, fmt.Sprint("new", i), "opened", 0)
	}
	second := start(t, b)
	for i := range keys {
		second.mustAdd(t, fmt.Sprint("k", i), "archived", 2)
		if got := second.values(t, fmt.Sprint("k", i)); got != "opened closed archived" {
			t.Errorf("k%d has %q", i, got)
		}
	}
}

// TestBrokerWithoutTransactions uses Kafka's default settings, with which a single broker cannot run transactions.
func TestBrokerWithoutTransactions(t *testing.T) {
	broker, err := servers.StartKafka("transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2")
	servers.Require(t, err)
	defer broker.Stop()
	s := startProcess(t, topicAt(t, broker.Addr, 1), t.TempDir())
	for deadline := time.After(testTimeout); ; {
		select {
		case <-s.addr:
			t.Fatal("the port is open")
		case <-deadline:
			t.Fatal("the log does not name the setting")
		case problem := <-s.problems:
			if strings.Contains(problem, "transaction.state.log.replication.factor is 3") {
				return
			}
		}
	}
}

// TestSettings checks that errors name the missing or invalid variable.
func TestSettings(t *testing.T) {
	s, err := bkes.ParseSettings(strings.Fields("KAFKA_TOPIC=My_Topic KAFKA_BROKERS=a,b:1 RUST_LOG=bkes=debug,warn API_PORT=tcp://10.0.0.1:50030 DATA_PATH=/x"))
	if err != nil || strings.Join(s.Brokers, " ") != "a:9092 b:1" || s.Addr != ":50030" || s.LogLevel != "debug" || s.Data != "/x" {
		t.Errorf("%+v, %v", s, err)
	}
	for environ, wantText := range map[string]string{
		"": "KAFKA_TOPIC, KAFKA_BROKERS", "KAFKA_TOPIC=t": "variables: KAFKA_BROKERS", "KAFKA_TOPIC=a/b KAFKA_BROKERS=k": "KAFKA_TOPIC is",
		"KAFKA_TOPIC=t KAFKA_BROKERS=k:": "invalid address \"k:\"", "KAFKA_TOPIC=t KAFKA_BROKERS=,": "lists no brokers",
		"KAFKA_TOPIC=t KAFKA_BROKERS=http://k:1": "http", "KAFKA_TOPIC=t KAFKA_BROKERS=k API_PORT=x": "API_PORT",
	} {
		if _, err := bkes.ParseSettings(strings.Fields(environ)); err == nil || !strings.Contains(err.Error(), wantText) {
			t.Errorf("%q: %v", environ, err)
		}
	}
}
