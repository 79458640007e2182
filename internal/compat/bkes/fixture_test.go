package bkes_test

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/gesta-db/gesta/internal/cli"
	"github.com/gesta-db/gesta/internal/compat/bkes/bkespb"
	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/test/servers"
)

// testTimeout bounds operations that are expected to succeed, even on a loaded machine.
const testTimeout = 2 * time.Minute

// asGesta is the environment variable that makes the test binary run as gesta.
const asGesta = "BKES_TEST_AS_GESTA"

// shared is the broker that most tests use.
var shared struct {
	once sync.Once
	*servers.Kafka
	err error
}

func TestMain(m *testing.M) {
	if os.Getenv(asGesta) != "" {
		os.Exit(cli.Main(os.Args[1:], cli.ProcessEnvironment("v0.0.0-test")))
	}
	code := m.Run()
	if shared.Kafka != nil {
		shared.Stop()
	}
	os.Exit(code)
}

func testContext(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	t.Cleanup(cancel)
	return ctx
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// broker is a Kafka client with a topic dedicated to one test.
type broker struct {
	*kgo.Client
	addr, topic string
}

func newBroker(t testing.TB, partitions int32) *broker {
	t.Helper()
	shared.once.Do(func() { shared.Kafka, shared.err = servers.StartKafka() })
	servers.Require(t, shared.err)
	return topicAt(t, shared.Addr, partitions)
}

func topicAt(t testing.TB, addr string, partitions int32) *broker {
	t.Helper()
	b := &broker{addr: addr, topic: strings.NewReplacer("/", ".").Replace(t.Name())}
	var err error
	b.Client, err = kgo.NewClient(kgo.SeedBrokers(addr), kgo.MetadataMinAge(10*time.Millisecond))
	must(t, err)
	t.Cleanup(b.Close)
	kafkatest.CreateTopic(t, kadm.NewClient(b.Client), b.topic, partitions, "retention.ms=-1")
	return b
}

// write produces records directly to Kafka.
func (b *broker) write(t testing.TB, records ...*kgo.Record) {
	t.Helper()
	for _, r := range records {
		r.Topic = b.topic
	}
	must(t, b.ProduceSync(testContext(t), records...).FirstErr())
}

// records reads n records from the Kafka topic.
func (b *broker) records(t testing.TB, n int) (all []*kgo.Record) {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(b.addr), kgo.ConsumeTopics(b.topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	must(t, err)
	defer c.Close()
	for ctx := testContext(t); len(all) < n; {
		all = append(all, c.PollFetches(ctx).Records()...)
		must(t, ctx.Err())
	}
	return all
}

// server is a "gesta as bkes" process.
type server struct {
	bkespb.BkesClient
	dir    string
	cmd    *exec.Cmd
	exited chan struct{}
	addr   chan string
	// problems receives the errors in the first log lines that have one.
	problems chan string
}

// startProcess starts a process without waiting for its port to open.
func startProcess(t testing.TB, b *broker, dir string, args ...string) *server {
	t.Helper()
	s := &server{dir: dir, exited: make(chan struct{}), addr: make(chan string, 1), problems: make(chan string, 64)}
	s.cmd = exec.Command(os.Args[0], append([]string{"as", "bkes", "--grpc", "127.0.0.1:0", "--http", "127.0.0.1:0"}, args...)...)
	s.cmd.Env = append(os.Environ(), asGesta+"=1", "KAFKA_TOPIC="+b.topic, "KAFKA_BROKERS="+b.addr, "MAX_CONSUMER_THREADS=2", "API_PORT=0", "DATA_PATH="+dir)
	log, lastLogged := io.Pipe()
	s.cmd.Stderr = lastLogged
	must(t, s.cmd.Start())
	go func() {
		_ = s.cmd.Wait()
		lastLogged.Close()
		close(s.exited)
	}()
	t.Cleanup(s.kill)
	go func() {
		for lines := bufio.NewScanner(log); lines.Scan(); {
			var line struct{ Msg, Addr, Error string }
			if json.Unmarshal(lines.Bytes(), &line) == nil && strings.Contains(line.Msg, "port is open") {
				s.addr <- line.Addr
			}
			if line.Error != "" && len(s.problems) < cap(s.problems) {
				s.problems <- line.Error
			}
			if testing.Verbose() {
				_, _ = os.Stderr.WriteString(lines.Text() + "\n")
			}
		}
	}()
	return s
}

// awaitReady waits until the port is open.
func (s *server) awaitReady(t testing.TB) *server {
	t.Helper()
	select {
	case at := <-s.addr:
		_, port, _ := net.SplitHostPort(at)
		conn, err := grpc.NewClient("127.0.0.1:"+port, grpc.WithTransportCredentials(insecure.NewCredentials()))
		must(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		s.BkesClient = bkespb.NewBkesClient(conn)
	case <-s.exited:
		t.Fatal("server exited")
	case <-time.After(testTimeout):
		t.Fatal("port did not open")
	}
	return s
}

func start(t testing.TB, b *broker, args ...string) *server {
	t.Helper()
	return startProcess(t, b, t.TempDir(), args...).awaitReady(t)
}

func (s *server) kill() {
	_ = s.cmd.Process.Kill()
	<-s.exited
}

// add calls Start for order 0, and Add otherwise. Transport errors fail the test.
func (s *server) add(t testing.TB, key, value string, order uint32) (*bkespb.StoreSuccess, *bkespb.Error) {
	t.Helper()
	if order == 0 {
		r, err := s.Start(testContext(t), &bkespb.StartRequest{Key: []byte(key), Value: []byte(value)})
		must(t, err)
		return r.GetSuccess(), r.GetError()
	}
	r, err := s.Add(testContext(t), &bkespb.AddRequest{Key: []byte(key), Value: []byte(value), Order: order})
	must(t, err)
	return r.GetSuccess(), r.GetError()
}

// mustAdd is like add, but fails the test on an error.
func (s *server) mustAdd(t testing.TB, key, value string, order uint32) *bkespb.StoreSuccess {
	t.Helper()
	stored, failure := s.add(t, key, value, order)
	if failure != nil || stored == nil {
		t.Fatalf("record %d of %q: %v", order, key, failure)
	}
	return stored
}

// values returns a key's values, separated by spaces.
func (s *server) values(t testing.TB, key string) string {
	t.Helper()
	r, err := s.Retrieve(testContext(t), &bkespb.RetrieveRequest{Key: []byte(key)})
	must(t, err)
	if r.GetError() != nil {
		return r.GetError().GetType().String() + ": " + r.GetError().GetError()
	}
	var all []string
	for _, one := range r.GetSuccess().GetRecords() {
		all = append(all, string(one.GetValue()))
	}
	return strings.Join(all, " ")
}
