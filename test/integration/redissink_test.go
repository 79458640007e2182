//go:build unix

package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/redis"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// redisSinks returns the option that adds the Redis sink.
func redisSinks() node.Option {
	return node.WithSinks(map[string]subscription.Factory{"redis": func(s *resource.Subscription) (subscription.OpenedSink, error) {
		sink, err := redis.Open(s, s.To.Redis.URL.Value, nil, nil)
		return subscription.OpenedSink{TxSink: sink}, err
	}})
}

// A Redis sink must recover from each loss of data although its topic is idle, and must not bring erased keys back.
func TestRedisSinkRecovers(t *testing.T) {
	t.Parallel()
	server, err := servers.StartRedis(nil)
	servers.Require(t, err)
	t.Cleanup(server.Stop)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	do := func(command string, args ...any) any {
		t.Helper()
		conn, err := redigo.Dial("tcp", server.Addr)
		must(err)
		defer conn.Close()
		reply, err := conn.Do(command, args...)
		must(err)
		return reply
	}
	n := testcluster.StartNode(t, redisSinks())
	db := n.Client()
	expect := func(want ...string) {
		t.Helper()
		testkit.Eventually(t, fmt.Sprint("the keys are ", want), func() bool {
			if db.WaitForSubscription(testcluster.Context(t), "cache", "") != nil { // also verifies the checkpoints
				return false
			}
			keys, _ := redigo.Strings(do("KEYS", "order:*"), nil)
			slices.Sort(keys)
			return slices.Equal(keys, want)
		})
	}
	appendTo(t, db, "orders", "a", 1)
	appendTo(t, db, "orders", "b", 2)
	applySubscription(t, n, "cache", fmt.Sprintf(`{"topic": "orders", "lanes": 2,
		"to": {"redis": {"url": "redis://%s", "prefix": "order:", "columns": {"n": "data"}}}}`, server.Addr))
	expect("order:a", "order:b")
	do("FLUSHALL")
	expect("order:a", "order:b")

	do("SAVE")
	_, err = db.Erase(testcluster.Context(t), "orders", []string{"a"}, client.EraseOptions{})
	must(err)
	appendTo(t, db, "orders", "c", 3)
	expect("order:b", "order:c")
	must(server.Restart(true)) // like a failover to a replica that has missed both changes
	expect("order:b", "order:c")
	must(server.Restart(false))
	expect("order:b", "order:c")

	do("HSET", "order:stray", "n", 0)
	_, err = db.RebuildSubscription(testcluster.Context(t), "cache", false)
	must(err)
	expect("order:b", "order:c")

	for database, shared := range []bool{true, false} { // the move to database 1 leaves a checkpoint behind
		applySubscription(t, n, "items", fmt.Sprintf(`{"topic": "items",
			"to": {"redis": {"url": "redis://%s/%d", "prefix": "order:item:", "columns": {"n": "data"}}}}`, server.Addr, database))
		testkit.Eventually(t, fmt.Sprint("the rebuild is refused: ", shared), func() bool {
			appendTo(t, db, "items", "a", 1)
			if db.WaitForSubscription(testcluster.Context(t), "items", "") != nil {
				return false
			}
			_, err := db.RebuildSubscription(testcluster.Context(t), "cache", false)
			return !shared && err == nil || shared && strings.Contains(fmt.Sprint(err), `overlaps the prefix "order:item:"`)
		})
	}
}

// A refill that retention has made incomplete must wait for an operator.
func TestRedisRefillAfterRetention(t *testing.T) {
	t.Parallel()
	server, err := servers.StartRedis(nil)
	servers.Require(t, err)
	t.Cleanup(server.Stop)
	k := newRetentionFixture(t)
	k.n.Stop()
	k.n.Options[0] = redisSinks()
	k.start().write(0, 50)
	k.subscribeTo(fmt.Sprintf("{redis: {url: 'redis://%s', prefix: 'beat:', columns: {id: id}}}", server.Addr))
	k.write(50, 12_000)
	caughtUp := func() bool { return k.db.WaitForSubscription(testcluster.Context(t), "table", "") == nil }
	testkit.Eventually(t, "the sink has all events", caughtUp)
	k.now.Advance(2 * time.Minute)
	k.apply(countLimitedTopic, client.Immediately())
	testkit.Eventually(t, "delivered events are deleted", func() bool { return k.topic().Events < 9000 })
	k.apply("kind: topic\nname: beats\n") // otherwise, retention could delete another segment during the refill

	k.n.Stop()
	if err := server.Restart(false); err != nil {
		t.Fatal(err)
	}
	k.start()
	testkit.Eventually(t, "the subscription stops", func() bool {
		all, _ := k.db.SubscriptionLanes(testcluster.Context(t), "table")
		return len(all) == 1 && all[0].State == "stopped" && strings.Contains(all[0].Reason, "refill would be incomplete")
	})
	k.resume()
	testkit.Eventually(t, "the sink has the retained events", caughtUp)
}
