package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/partition"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// ledCluster is three nodes, of which n1 leads the first shard at the start.
type ledCluster struct {
	*testCluster
	t      *testing.T
	db     *client.Client
	probes int // the number of entities that awaitOwners has created
}

func runLedCluster(t *testing.T, test func(*testing.T, *ledCluster), prepare ...func(*ledCluster)) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := &ledCluster{testCluster: newTestCluster(t, "n1", "n2", "n3"), t: t}
		for _, step := range prepare {
			step(c)
		}
		c.Start()
		c.db = c.Client()
		c.transfer(1, "n1")
		test(t, c)
	})
}

func (c *ledCluster) transfer(shard uint32, to string) {
	c.Await(fmt.Sprintf("%s leads shard %d", to, shard), func() bool {
		return c.Host(to).TransferShard(testcluster.Context(c.t), shard, to) == nil && c.Leader(shard) == to
	})
}

// serve starts a process that serves accounts, and returns the number of its decisions.
func (c *ledCluster) serve(db *client.Client) *atomic.Int64 {
	var decisions atomic.Int64
	kind := account()
	decide := kind.Decide
	kind.Idle = time.Hour
	kind.Decide = func(s balance, d deposit, about *client.About) (client.Decision[deposited], error) {
		decisions.Add(1)
		return decide(s, d, about)
	}
	stop, err := db.StartServing(testcluster.Context(c.t), client.Service{Name: "accounts", Kinds: []client.Kind{kind}})
	noError(c.t, err)
	c.t.Cleanup(stop)
	return &decisions
}

// awaitOwners waits until new entities are loaded on the nodes that owner names.
func (c *ledCluster) awaitOwners(owner func(key string) string) {
	c.t.Helper()
	inMemory := func() map[string]int {
		counts := map[string]int{}
		for _, n := range c.Running() {
			counts[n.Name] = n.Gateway().EntityStats().Entities
		}
		return counts
	}
	c.Await("entities run on the expected nodes", func() bool {
		want := inMemory()
		for range 16 {
			c.probes++
			key := fmt.Sprint("probe", c.probes)
			_, err := account().Send(testcluster.Context(c.t), c.db, key, deposit{1}, "")
			noError(c.t, err)
			want[owner(key)]++
		}
		return maps.Equal(inMemory(), want)
	})
}

func (c *ledCluster) awaitEntitiesOnLeader() {
	c.t.Helper()
	c.awaitOwners(func(string) string { return c.Leader(1) })
}

// keepBusy sends a command, a transaction and a state query for one entity, until stop is set.
func (c *ledCluster) keepBusy(db *client.Client, key string, stop *atomic.Bool) error {
	ctx := c.t.Context()
	kind := account()
	own := client.Command{Kind: "account", Key: key, Name: "Deposit", Payload: client.Payload{Data: []byte(`{"N":1}`)}}
	other := own
	other.Key += "-other"
	for want := 2; !stop.Load(); want += 2 {
		if _, err := db.Execute(ctx, own); err != nil {
			return err
		}
		if _, err := db.Transact(ctx, client.Transaction{Commands: []client.Command{own, other}}); err != nil {
			return err
		}
		if state, _, err := kind.State(ctx, db, key); err != nil || state.Sum != want {
			return fmt.Errorf("%s has the sum %d (%v), want %d", key, state.Sum, err, want)
		}
	}
	return nil
}

func TestEntitiesFollowLeader(t *testing.T) {
	runLedCluster(t, func(t *testing.T, c *ledCluster) {
		first := c.serve(c.Client("n2", "n3"))
		second := c.serve(c.Client("n3", "n2"))
		c.awaitEntitiesOnLeader()
		kinds, _, err := c.db.Kinds(testcluster.Context(t), "")
		if err != nil || len(kinds[0].Handlers) != 2 {
			t.Fatalf("the list of two processes is %+v (%v)", kinds, err)
		}
		for name, processes := range map[string]int{"n1": 0, "n2": 1, "n3": 1} {
			counted := hasMetrics(t, c.Node(name), fmt.Sprintln("gesta_handlers", processes))
			if !counted || strings.Count(c.Node(name).Log(), `INFO msg="handler attached"`) != processes {
				t.Errorf("%s does not count and log %d processes", name, processes)
			}
		}

		var stop atomic.Bool
		var load sync.WaitGroup
		defer load.Wait()
		defer stop.Store(true)
		for i, db := range []*client.Client{c.db, c.Node("n2").PinnedClient()} {
			load.Go(func() {
				if err := c.keepBusy(db, fmt.Sprint("busy", i), &stop); err != nil {
					t.Error(err)
				}
			})
		}
		for _, leader := range []string{"n3", "n1"} { // with and without a primary attachment
			for _, end := range []func(...string){c.Crash, c.Stop} {
				c.transfer(1, leader)
				c.awaitEntitiesOnLeader()
				end(leader)
				c.awaitEntitiesOnLeader()
				c.Start(leader)
			}
		}
		if first.Load() == 0 || second.Load() == 0 {
			t.Errorf("the processes have made %d and %d decisions", first.Load(), second.Load())
		}
	})
}

func TestPartitionedEntitiesRunOnTheirLeaders(t *testing.T) {
	runLedCluster(t, func(t *testing.T, c *ledCluster) {
		c.addShards("n1", 3, 3)
		c.transfer(2, "n2")
		c.transfer(3, "n3")
		topic, err := c.db.CreateTopic(testcluster.Context(t), "account", client.Partitioned(3))
		noError(t, err)
		c.serve(c.Client("n2"))
		c.awaitOwners(func(key string) string { return c.Leader(topic.Partitions[partition.Of([]byte(key), 3)]) })
	})
}

// Every advertised address leads to n2, as through a tunnel. The entities stay there, and nothing is reported.
func TestHandlerWithWrongAddresses(t *testing.T) {
	runLedCluster(t, func(t *testing.T, c *ledCluster) {
		n := c.Node("n2")
		dial := testkit.Dialer(t)
		var dials atomic.Int32
		tunnel := func(ctx context.Context, _ string) (net.Conn, error) {
			dials.Add(1)
			return dial(ctx, n.Addr())
		}
		c.serve(testcluster.NewClient(t, client.Options{Addrs: []string{n.Addr()}, Dial: tunnel}))
		c.Await("the invitations are repeated", func() bool { return dials.Load() > 8 })
		c.awaitOwners(func(string) string { return "n2" })
		if log := n.Log(); strings.Contains(log, "ticket") || strings.Count(log, "handler attached") != 1 {
			t.Error(log)
		}
	})
}

func (c *ledCluster) enableTLS() {
	by := newAuthority(c.t)
	for _, n := range c.Nodes() {
		by.node(&n.Config)
	}
}

func TestHandlerThatMayOnlyServeFollowsLeader(t *testing.T) {
	runLedCluster(t, func(t *testing.T, c *ledCluster) {
		n := c.Node("n2")
		ctx := admin.WithCaller(t.Context(), gateway.Caller{Local: true, Identity: serverCaller.Identity})
		security, err := n.Config.ClientTLS()
		noError(t, err)
		security.Certificates, security.GetClientCertificate = nil, nil // only the token identifies the caller
		connectFor := func(action string) *client.Client {
			spec := fmt.Sprintf(`{"subjects":["token:%s"],"actions":[%[1]q],"topics":["account"]}`, action)
			rule := resource.Item{Kind: "access", Name: action, Spec: json.RawMessage(spec)}
			_, _, err := n.Host().Meta().ApplyResources(ctx, resource.ChangeSet{Items: []resource.Item{rule}, Salt: action})
			noError(t, err)
			token, err := n.Internals().Authn.CreateToken(ctx, &gestav1.CreateTokenRequest{Name: action})
			noError(t, err)
			return testcluster.NewClient(t, client.Options{Addrs: []string{n.Addr()}, TLS: security, Token: token.GetSecret()})
		}
		c.db = connectFor("execute")
		server := connectFor("serve")
		_, err = n.Internals().Authn.CloseAccess(ctx, &gestav1.CloseAccessRequest{Force: true})
		noError(t, err)
		c.serve(server)
		c.awaitEntitiesOnLeader()
	}, (*ledCluster).enableTLS)
}
