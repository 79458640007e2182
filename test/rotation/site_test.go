//go:build unix

package rotation

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/cli/servecmd"
	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// resources has every connector that logs in. The topic orders has a shard on each node.
var resources = []string{
	"{kind: topic, name: backed, kafka: {BROKERS, topic: USER-backed}}",
	"{kind: source, name: pg, topic: from-pg, postgres: {url: {secret: postgres}, tables: [public.from_pg]}}",
	"{kind: source, name: my, topic: from-my, mysql: {url: {secret: mariadb}, tables: [from_my]}}",
	"{kind: source, name: once, topic: once, kafka: {BROKERS, topic: USER-once}}",
	"{kind: source, name: plain, topic: plain, kafka: {BROKERS, topic: USER-plain}}",
	"{kind: subscription, name: pg-mirror, topic: from-my, to: {postgres: {url: {secret: postgres}, mirror: true}}}",
	"{kind: subscription, name: my-mirror, topic: from-pg, to: {mysql: {url: {secret: mariadb}, mirror: true}}}",
	"{kind: subscription, name: pg, topic: orders, lanes: 2, to: {postgres: {url: {secret: postgres}, TABLE}}}",
	"{kind: subscription, name: my, topic: orders, lanes: 2, to: {mysql: {url: {secret: mariadb}, TABLE}}}",
	"{kind: subscription, name: redis, topic: orders, to: {redis: {url: {secret: redis}, prefix: 'USER:', COLUMNS}}}",
	"{kind: subscription, name: once, topic: orders, to: {kafka: {BROKERS, topic: USER-once, cursors: USER-cursors}}}",
	"{kind: subscription, name: plain, topic: orders, to: {kafka: {BROKERS, topic: USER-plain, exactly_once: false}}}",
}

// site is a cluster of three nodes that runs the resources with one account.
type site struct {
	*account
	cluster    *testcluster.Cluster
	client     *client.Client
	secretDirs []string
	// written is the number of keys in each input, and backed their number in the Kafka-backed topic.
	written, backed int
	// connectedTerms is the result of terms before all connectors were seen to work.
	connectedTerms uint64
}

func newSite(a *account) *site {
	t := a.t
	s := &site{account: a, cluster: testcluster.New(t, "n1", "n2", "n3")}
	for _, n := range s.cluster.Nodes() {
		secrets := redact.Store{Dir: t.TempDir(), Env: func(string) (string, bool) { return "", false }}
		s.secretDirs = append(s.secretDirs, secrets.Dir)
		n.Options = servecmd.Connectors(secrets, t.TempDir())
	}
	s.setSecrets(oldPassword)
	s.cluster.Start()
	n1 := s.cluster.Node("n1")
	var err error
	s.client, err = client.Inside(n1.Connect(), client.Options{Addrs: []string{n1.Addr()}, Timeout: testkit.Timeout})
	must(t, err)
	t.Cleanup(func() { _ = s.client.Close() })
	s.cluster.Await("there are three shards", func() bool {
		added, err := s.client.AddShard(t.Context(), 3)
		return err == nil && added.Shard >= 3
	})
	for i, name := range []string{"n3", "n2", "n1"} { // n3 runs the sources and mirrors
		shard := uint32(i + 1)
		s.cluster.Await(name+" leads its shard", func() bool {
			return s.client.TransferShard(t.Context(), shard, name) == nil && s.cluster.Leader(shard) == name
		})
	}
	s.exec(s.pg, "create table from_pg (id int primary key)")
	s.exec(s.my, "create table from_my (id int primary key)")
	kafkatest.CreateTopic(t, s.kafkaAdmin, s.user+"-once", 1)
	kafkatest.CreateTopic(t, s.kafkaAdmin, s.user+"-plain", 1)
	must(t, s.apply("{kind: topic, name: orders, shards: [1, 2, 3]}"))
	must(t, s.apply(strings.Join(resources, "\n---\n"), client.Force())) // the checks can time out on a busy machine
	s.connectedTerms = s.terms()
	for range 30 { // enough keys to connect every lane
		s.write()
	}
	s.expectDelivered()
	return s
}

// terms returns a number that increases with each election.
func (s *site) terms() (sum uint64) {
	for shard := range uint32(3) {
		if replica := s.cluster.Host("n1").Local(shard + 1); replica != nil {
			sum += replica.Status().Term
		}
	}
	return sum
}

func (s *site) apply(definitions string, options ...client.ApplyOption) error {
	const columns = "columns: {status: type}"
	sasl := "sasl: {mechanism: SCRAM-SHA-256, user: " + s.user + ", password: {secret: kafka}}"
	text := strings.NewReplacer(
		"USER", s.user, "BROKERS", fmt.Sprintf("brokers: [%q], %s", s.saslAddr, sasl),
		"TABLE", "table: orders, upsert: {id: key}, "+columns, "COLUMNS", columns,
	).Replace(definitions)
	_, _, err := s.client.Apply(s.t.Context(), []client.Declarations{{Name: "test.yaml", Text: []byte(text)}}, options...)
	return err
}

// setSecrets replaces the secret files of all nodes.
func (s *site) setSecrets(password string) {
	for _, dir := range s.secretDirs {
		for name, value := range s.secrets(password) {
			must(s.t, os.WriteFile(filepath.Join(dir, "next"), []byte(value), 0o600))
			must(s.t, os.Rename(filepath.Join(dir, "next"), filepath.Join(dir, name)))
		}
	}
}

func (s *site) append(ctx context.Context, topic string, key int) error {
	events := []client.Event{{Type: "Placed", Data: []byte("{}")}}
	_, err := s.client.Append(ctx, client.Append{Topic: topic, Key: fmt.Sprint(key), Events: events})
	return err
}

// write adds a key to the topic orders and to the captured tables.
func (s *site) write() {
	s.written++
	must(s.t, s.append(s.t.Context(), "orders", s.written))
	s.exec(s.pg, fmt.Sprintf("insert into from_pg values (%d)", s.written))
	s.exec(s.my, fmt.Sprintf("insert into from_my values (%d)", s.written))
}

// writeBacked tries to add a key to the Kafka-backed topic. After a failover, that fails until a login succeeds.
func (s *site) writeBacked() {
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Second)
	defer cancel()
	err := s.append(ctx, "backed", s.backed+1)
	if err == nil {
		s.backed++
	}
}

// load keeps writing for a while.
func (s *site) load(duration time.Duration) {
	for end := time.Now().Add(duration); time.Now().Before(end); <-time.After(250 * time.Millisecond) {
		for range 3 {
			s.write()
		}
		s.writeBacked()
	}
}

// expectDelivered waits until every output has everything that was written.
func (s *site) expectDelivered() {
	s.t.Helper()
	s.expectDeliveredUnless(func() bool { return false })
}

// expectDeliveredUnless is like expectDelivered, but stops waiting once excused returns true.
func (s *site) expectDeliveredUnless(excused func() bool) {
	s.t.Helper()
	var missing map[string]int
	wantBacked := s.backed + 1
	complete := testkit.Poll(func() bool {
		if s.backed < wantBacked {
			s.writeBacked()
		}
		once, _ := s.countEvents("once")
		_, plain := s.countEvents("plain")
		_, backed := s.countEvents("backed")
		missing = map[string]int{
			"PostgreSQL sink":       s.written - s.countRows(s.pg, "orders"),
			"MariaDB sink":          s.written - s.countRows(s.my, "orders"),
			"MariaDB to PostgreSQL": s.written - s.countRows(s.pg, "from_my"),
			"PostgreSQL to MariaDB": s.written - s.countRows(s.my, "from_pg"),
			"Redis sink":            s.written - len(s.redisDo("KEYS", s.user+":*").([]any)),
			"Kafka, exactly once":   s.written - once,
			"Kafka, at least once":  s.written - plain,
			"Kafka-backed topic":    wantBacked - min(backed, s.backed),
		}
		maps.DeleteFunc(missing, func(_ string, count int) bool { return count == 0 })
		<-time.After(500 * time.Millisecond) // counting is expensive
		return len(missing) == 0 || excused()
	})
	if !complete {
		s.t.Fatalf("want all of %d keys, but these are missing: %v; problems: %+v", s.written, missing, s.problems())
	}
}

// countRows returns 0 for a table that does not exist yet.
func (s *site) countRows(db *sql.DB, table string) (count int) {
	_ = db.QueryRowContext(s.t.Context(), "select count(*) from "+table).Scan(&count)
	return count
}

func (s *site) countEvents(topic string) (events, keys int) {
	seen := map[string]bool{}
	for e, err := range s.client.Read(s.t.Context(), client.TopicScope(topic), client.ReadOptions{}).All() {
		if err != nil {
			return 0, 0
		}
		events++
		seen[e.Key] = true
	}
	return events, len(seen)
}

func (s *site) problems() []client.Problem {
	all, err := s.client.Problems(s.t.Context())
	must(s.t, err)
	if text := fmt.Sprint(all); strings.Contains(text, oldPassword) || strings.Contains(text, newPassword) {
		s.t.Fatalf("want no password in %s", text)
	}
	return all
}

// expectUnusable keeps writing until the given number of resources is reported as unusable.
func (s *site) expectUnusable(want int) {
	s.t.Helper()
	reached := testkit.PollFor(10*time.Minute, func() bool {
		s.load(time.Second)
		isOther := func(p client.Problem) bool { return p.Code != string(health.ResourceUnusable) }
		return len(slices.DeleteFunc(s.problems(), isOther)) == want
	})
	if !reached {
		s.t.Fatalf("want %d unusable resources within the longest retry delay, got %+v", want, s.problems())
	}
}
