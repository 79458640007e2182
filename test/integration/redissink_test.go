//go:build unix

package integration

import (
	"fmt"
	"slices"
	"testing"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/redis"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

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
	open := func(s *resource.Subscription) (subscription.OpenedSink, error) {
		sink, err := redis.Open(s, s.To.Redis.URL.Value, nil)
		return subscription.OpenedSink{TxSink: sink}, err
	}
	n := start(t, testConfig(t, t.TempDir()), node.WithSinks(map[string]subscription.Factory{"redis": open}))
	db := clientOf(t, n)
	expect := func(want ...string) {
		t.Helper()
		testkit.Eventually(t, fmt.Sprint("the keys are ", want), func() bool {
			if db.WaitForSubscription(testContext(t), "cache", "") != nil { // also verifies the checkpoints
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
	_, err = db.Erase(testContext(t), "orders", []string{"a"}, client.EraseOptions{})
	must(err)
	appendTo(t, db, "orders", "c", 3)
	expect("order:b", "order:c")
	must(server.Restart(true)) // like a failover to a replica that has missed both changes
	expect("order:b", "order:c")
	must(server.Restart(false))
	expect("order:b", "order:c")

	do("HSET", "order:stray", "n", 0)
	_, err = db.RebuildSubscription(testContext(t), "cache", false)
	must(err)
	expect("order:b", "order:c")
}
