//go:build unix

package stalls

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

// This file starts the component of each row, under the name x, and keeps it busy.

// shared holds the servers that the rows share. Each starts on first use.
type shared struct {
	postgres func() (*servers.Postgres, error)
	mysql    func() (*servers.MySQL, error)
	kafka    func() (*broker, error)
}

// broker is a Kafka broker. Each row has its own listener, which advertises the address of the row's proxy.
type broker struct {
	addr      string // needs no login
	listeners chan [2]string
}

// kafkaRows is the number of rows that use Kafka.
const kafkaRows = 3

func newShared(t *testing.T) *shared {
	return &shared{
		postgres: once(t, func() (*servers.Postgres, error) { return servers.StartPostgres("wal_level=logical") }),
		mysql:    once(t, func() (*servers.MySQL, error) { return servers.StartMySQL("mariadb") }),
		kafka: sync.OnceValues(func() (*broker, error) {
			b, controller := &broker{addr: testkit.FreeAddr(t), listeners: make(chan [2]string, kafkaRows)}, testkit.FreeAddr(t)
			listeners, advertised, protocols := "PLAINTEXT://"+b.addr, "PLAINTEXT://"+b.addr, "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT"
			settings := []string{"controller.quorum.voters=1@" + controller, "sasl.enabled.mechanisms=PLAIN"}
			for i := range kafkaRows {
				name, proxy, addr := fmt.Sprint("ROW", i), testkit.FreeAddr(t), testkit.FreeAddr(t)
				b.listeners <- [2]string{proxy, addr}
				listeners, advertised, protocols = listeners+","+name+"://"+addr, advertised+","+name+"://"+proxy, protocols+","+name+":SASL_PLAINTEXT"
				settings = append(settings, fmt.Sprintf(
					`listener.name.row%d.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_gesta="%s";`, i, secretValue))
			}
			k, err := servers.StartKafka(append(settings, "listeners=CONTROLLER://"+controller+","+listeners, "advertised.listeners="+advertised,
				"listener.security.protocol.map="+protocols)...)
			if err == nil {
				t.Cleanup(k.Stop)
			}
			return b, err
		}),
	}
}

// once returns a function that starts a server on its first call. The server runs until the test ends.
func once[S interface{ Stop() }](t *testing.T, start func() (S, error)) func() (S, error) {
	return sync.OnceValues(func() (S, error) {
		server, err := start()
		if err == nil {
			t.Cleanup(server.Stop)
		}
		return server, err
	})
}

// connect opens the site's database for exec.
func (s *site) connect(driver, source string) *sql.DB {
	db, err := sql.Open(driver, source)
	s.must(err)
	s.t.Cleanup(func() { _ = db.Close() })
	s.exec = func(statement string) error {
		_, err := db.ExecContext(s.t.Context(), statement)
		return err
	}
	return db
}

// run executes statements in the site's database.
func (s *site) run(statements ...string) {
	for _, statement := range statements {
		s.retry(func() error { return s.exec(statement) })
	}
}

// proxyURL puts the site's proxy in front of the server at a URL, and stores the proxy's URL as the site's secret.
func (s *site) proxyURL(address string) (server *url.URL) {
	server, err := url.Parse(address)
	s.must(err)
	s.proxy = newProxy(s.t, testkit.FreeAddr(s.t), server.Host)
	proxied := *server
	proxied.Host = s.proxy.addr
	s.setSecret(proxied.String())
	return server
}

func (s *site) usePostgres(all *shared) {
	server, err := all.postgres()
	servers.Require(s.t, err)
	s.proxyURL(strings.Replace(server.URL, "@", ":"+secretValue+"@", 1))
	s.connect("pgx", server.URL)
}

// useMySQL connects to the shared server. A source needs the replication user.
func (s *site) useMySQL(all *shared, replicate bool) {
	server, err := all.mysql()
	servers.Require(s.t, err)
	address := server.URL
	if replicate {
		address = server.ReplicationURL
	}
	s.connect("mysql", "root@tcp("+s.proxyURL(address).Host+")/shop")
}

// useKafka creates a Kafka topic, and returns a client and the YAML that leads to the topic through the site's proxy.
func (s *site) useKafka(all *shared, topic string) (*kgo.Client, string) {
	b, err := all.kafka()
	servers.Require(s.t, err)
	listener := <-b.listeners
	s.proxy = newProxy(s.t, listener[0], listener[1])
	s.setSecret(secretValue)
	c, err := kgo.NewClient(kgo.SeedBrokers(b.addr))
	s.must(err)
	s.t.Cleanup(c.Close)
	kafkatest.CreateTopic(s.t, kadm.NewClient(c), topic, 1)
	return c, fmt.Sprintf("{brokers: [%q], topic: %s, sasl: {mechanism: PLAIN, user: gesta, password: {secret: key}}}", s.proxy.addr, topic)
}

// useWebhook starts an HTTP server that accepts everything, unless the site refuses requests for lack of space.
func (s *site) useWebhook() {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if s.requests.pass() != nil {
			w.WriteHeader(http.StatusInsufficientStorage)
		}
		_, _ = io.WriteString(w, `{"successful":true}`)
	}))
	s.t.Cleanup(server.Close)
	s.proxyURL(server.URL + "/" + secretValue)
}

func startTableSource(s *site, connector, table string) {
	s.run("create table captured (id int primary key, note text)")
	s.apply("{kind: source, name: x, topic: rows, %s: {url: {secret: key}, tables: [%s]}}", connector, table)
	s.keepBusy(func(_ context.Context, n int) error {
		return s.exec(fmt.Sprintf("insert into captured values (%d, 'confidential')", n))
	})
}

func startPostgresSource(s *site, all *shared) {
	s.usePostgres(all)
	startTableSource(s, "postgres", "public.captured")
}

func startMySQLSource(s *site, all *shared) {
	s.useMySQL(all, true)
	startTableSource(s, "mysql", "captured")
}

func (s *site) keepProducing(c *kgo.Client, topic string) {
	s.keepBusy(func(ctx context.Context, _ int) error {
		return c.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte("a"), Value: []byte(eventData)}).FirstErr()
	})
}

func startKafkaSource(s *site, all *shared) {
	c, topic := s.useKafka(all, "ingested")
	s.apply("{kind: source, name: x, topic: records, kafka: %s}", topic)
	s.keepProducing(c, "ingested")
}

func startBackedTopic(s *site, all *shared) {
	c, topic := s.useKafka(all, "backing")
	s.apply("{kind: topic, name: x, kafka: %s}", topic)
	s.keepProducing(c, "backing")
}

func startDerivedTopic(s *site, _ *shared) {
	s.keepAppending()
	s.apply("{kind: source, name: x, topic: derived, events: {topic: orders}}")
}

// subscribe delivers the busy topic orders to a sink.
func (s *site) subscribe(format string, args ...any) {
	s.keepAppending()
	s.apply(subscriptionTo(format), args...)
}

// subscriptionTo returns a subscription that does not park an event, however long a busy machine takes to see a stall.
func subscriptionTo(sink string) string {
	return "{kind: subscription, name: x, topic: orders, retry: {attempts: 1000, every: 2s}, to: {" + sink + "}}"
}

const tableMapping = "table: copied, upsert: {id: key}, columns: {note: data.note}"

func startPostgresSink(s *site, all *shared) {
	s.usePostgres(all)
	s.subscribe("postgres: {url: {secret: key}, %s}", tableMapping)
}

func startMySQLSink(s *site, all *shared) {
	s.useMySQL(all, false)
	s.subscribe("mysql: {url: {secret: key}, %s}", tableMapping)
}

const sqliteSink = "sqlite: {node_id: %s, file: x.db, " + tableMapping + "}"

func startSQLiteSink(s *site, _ *shared) {
	s.subscribe(sqliteSink, "n3")
	s.retry(func() error { return s.client.WaitForSubscription(s.t.Context(), "x", "") })
	s.connect("sqlite", filepath.Join(s.members["n3"].Config.Data, "sqlite", "x.db")).SetMaxOpenConns(1)
}

func startKafkaSink(s *site, all *shared) {
	_, topic := s.useKafka(all, "delivered")
	s.subscribe("kafka: %s", topic)
}

func startWebhookSink(s *site, _ *shared) {
	s.useWebhook()
	s.subscribe("http: {url: {secret: key}}")
}

func startChiefOfStateSink(s *site, _ *shared) {
	s.useWebhook()
	state := func() *cospb.StateWrapper { return &cospb.StateWrapper{State: &anypb.Any{}, Meta: &cospb.MetaData{}} }
	s.serve("accounts", &client.Entity[*cospb.StateWrapper, note, note]{
		Kind: "account", SnapshotEvery: 1, New: state, Commands: client.Commands[note]{"Note": {}}, Events: client.Events[note]{"Noted": {0: {}}},
		Fold: func(*cospb.StateWrapper, note) *cospb.StateWrapper { return state() },
		Decide: func(*cospb.StateWrapper, note, *client.About) (client.Decision[note], error) {
			return client.Decision[note]{Events: []note{{}}}, nil
		},
	})
	s.retry(func() error { return s.send(s.t.Context(), "account", 0) })
	host, port, err := net.SplitHostPort(s.proxy.addr)
	s.must(err)
	s.apply("{kind: subscription, name: x, topic: account, with_state: true, to: {chief_of_state: {read_side: x, protocol: http, host: %s, port: %s}}}", host, port)
	s.keepBusy(func(ctx context.Context, n int) error { return s.send(ctx, "account", n) })
}

func startEntitySink(s *site, _ *shared) {
	s.serveTarget()
	s.subscribe("entity: {kind: target, key: key, command: Note}")
}

func startConsumerGroup(s *site, _ *shared) {
	s.subscribe("consumers: {}")
	s.consume("x")
}

// keepSending keeps sending commands whose decision has the action that next returns.
func (s *site) keepSending(next func() client.Action) {
	s.serveTarget()
	s.serve("sender", noteKind("sender", func() ([]client.Action, error) { return []client.Action{next()}, nil }))
	s.keepBusy(func(ctx context.Context, n int) error { return s.send(ctx, "sender", n) })
}

func startActions(s *site, _ *shared) {
	s.keepSending(func() client.Action { return client.Send("target", "a", "Note", note{}) })
}

func startTimers(s *site, _ *shared) {
	s.keepSending(func() client.Action { return client.Timer("t", time.Now(), "Note", note{}).To("target", "a") })
}

func startBackup(s *site, _ *shared) {
	s.keepAppending()
	s.setSecret(strings.Repeat("5a", 32))
	s.apply(backupResource)
}

func startOwnership(s *site, _ *shared) {
	s.keepAppending()
	s.apply("{kind: ownership, name: x, topics: [{topic: orders, owners: [key]}]}")
}

// startConstrainedKind attaches a handler whose fold passes s.requests.
func startConstrainedKind(s *site, _ *shared) {
	s.apply("{kind: topic, name: target, writers: handler}")
	kind := noteKind("target", func() ([]client.Action, error) { return nil, nil })
	kind.Fold = func(note, note) note {
		if err := s.requests.pass(); err != nil {
			panic(err)
		}
		return note{Note: "confidential"}
	}
	s.attach = func() { s.detach = s.serve("target", kind) }
	s.attach()
}
