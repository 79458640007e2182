package integration

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// liveReader counts the events of a following read, and how often it has caught up.
type liveReader struct{ events, connections atomic.Int64 }

func startLiveReader(t *testing.T, db *client.Client, scope client.Scope, stale bool) *liveReader {
	r := &liveReader{}
	ctx, cancel := context.WithCancel(t.Context())
	o := client.ReadOptions{Follow: true, Stale: stale, OnLive: func() { r.connections.Add(1) }}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for _, err := range db.Read(ctx, scope, o).All() {
			if err == nil {
				r.events.Add(1)
			}
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-ended
	})
	return r
}

func (r *liveReader) expect(t *testing.T, name string, events, connections int64) {
	t.Helper()
	if r.events.Load() != events || r.connections.Load() != connections {
		t.Errorf("%s: got %d events on %d connections, want %d on %d", name, r.events.Load(), r.connections.Load(), events, connections)
	}
}

// followWithoutFailover follows the first shard as an SDK of release 0.5 does. The channel receives the read's error.
func followWithoutFailover(t *testing.T, n *testcluster.Node) <-chan error {
	request := &gestav1.ReadRequest{Scope: &gestav1.ReadRequest_Shard{Shard: 1}, Follow: true}
	stream, err := gestav1.NewLogClient(testcluster.DialGRPC(t, n.Addr())).Read(t.Context(), request)
	ended := make(chan error, 1)
	go func() {
		for err == nil {
			_, err = stream.Recv()
		}
		ended <- err
	}()
	return ended
}

func appendNews(t *testing.T, db *client.Client) {
	t.Helper()
	if _, err := db.Append(t.Context(), client.Append{Topic: "news", Key: "k", Events: []client.Event{{Type: "Posted"}}}); err != nil {
		t.Fatal(err)
	}
}

// leaderFirst returns the names of the nodes, beginning with the leader of the first shard.
func leaderFirst(c *testcluster.Cluster) []string {
	names := []string{c.PinLeader(1)}
	for _, n := range c.Nodes() {
		if n.Name != names[0] {
			names = append(names, n.Name)
		}
	}
	return names
}

func TestLiveReadsLeaveAnIsolatedNode(t *testing.T) {
	testkit.Slow(t, "starts clusters")
	for i, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				c := testcluster.New(t, "n1", "n2", "n3")
				isolated := makeIsolatable(c)
				c.Start()
				if _, err := c.Host("n1").AddShard(t.Context(), 3); err != nil {
					t.Fatal(err)
				}
				c.Leader(2)
				if _, err := c.Client().CreateTopic(t.Context(), "news", client.OnShards(1)); err != nil {
					t.Fatal(err)
				}
				names := leaderFirst(c)
				node, other := names[i], names[2]
				appendNews(t, c.Client(other))
				topic := client.TopicScope("news")
				scopes := map[string]client.Scope{"topic": topic, "stream": client.StreamScope("news", "k"), "shard": client.ShardScope(1)}
				readers := map[string]*liveReader{}
				for name, scope := range scopes {
					readers[name] = startLiveReader(t, c.Client(node, other), scope, false)
				}
				stale := startLiveReader(t, c.Client(node, other), topic, true)
				older := followWithoutFailover(t, c.Node(node))
				<-time.After(20 * time.Second)

				isolated[node].Store(true)
				<-time.After(3 * time.Second)
				late := startLiveReader(t, c.Client(node, other), topic, false)
				appendNews(t, c.Client(other))
				<-time.After(5 * time.Second)
				for name, r := range readers {
					r.expect(t, name, 2, 2)
				}
				late.expect(t, "started during the isolation", 2, 1)
				stale.expect(t, "stale", 1, 1)
				if len(older) > 0 {
					t.Errorf("a read without the header has ended: %v", <-older)
				}
			})
		})
	}
}

func TestLiveReadStaysIfNoNodeHasALeader(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, "n1", "n2", "n3")
		c.Start()
		appendNews(t, c.Client("n1"))
		r := startLiveReader(t, c.Client("n1"), client.TopicScope("news"), false)
		c.Settle()
		c.Stop("n2", "n3")
		<-time.After(30 * time.Second)
		c.Start("n2", "n3")
		appendNews(t, c.Client("n1"))
		<-time.After(5 * time.Second)
		r.expect(t, "after the outage", 2, 1)
	})
}

func TestLiveReadStaysWhileAnotherPartitionHasALeader(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, "n1", "n2", "n3")
		isolated := makeIsolatable(c)
		c.Start()
		if _, err := c.Host("n1").AddShard(t.Context(), 1); err != nil {
			t.Fatal(err)
		}
		node := c.Node(c.Leader(2))
		db := node.PinnedClient()
		if _, err := db.CreateTopic(t.Context(), "news", client.OnShards(1, 2)); err != nil {
			t.Fatal(err)
		}
		post := client.Append{Topic: "news", Events: []client.Event{{Type: "Posted"}}}
		var posted int64
		appendPost := func() (shard uint32) {
			result, err := db.Append(t.Context(), post)
			if err != nil {
				t.Fatal(err)
			}
			posted++
			at, err := position.Parse(result.Position)
			if err != nil {
				t.Fatal(err)
			}
			return at.Shard
		}
		post.Key = "first"
		for appendPost() != 2 {
			post.Key = fmt.Sprint(posted)
		}
		r := startLiveReader(t, db, client.TopicScope("news"), false)
		c.Settle()

		isolated[node.Name].Store(true)
		<-time.After(20 * time.Second)
		appendPost()
		<-time.After(time.Second)
		r.expect(t, "without the first partition", posted, 1)
	})
}

func TestFollowingCommandWithTimeoutOutlastsAnIsolation(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, "n1", "n2", "n3")
		isolated := makeIsolatable(c)
		c.Start()
		appendNews(t, c.Client())
		exited := make(chan int, 1)
		go func() {
			args := []string{"read", "news", "--follow", "--limit", "2", "--timeout", "2s", "--addr", c.Node("n1").Addr()}
			env := command.Env{Out: io.Discard, Err: t.Output(), Width: 80, Dial: testkit.Dialer(t)}
			exited <- cli.Run(t.Context(), args, cli.Environment{Env: env})
		}()
		c.Settle()
		for _, isIsolated := range []bool{true, false} {
			for _, node := range isolated {
				node.Store(isIsolated)
			}
			<-time.After(30 * time.Second)
		}
		appendNews(t, c.Client())
		if code := <-exited; code != 0 {
			t.Errorf("the command exited with %d", code)
		}
	})
}
