package integration

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// faultyNode is the disk, the clock and the network of a node, which a test can disturb.
type faultyNode struct {
	disk  *faultfs.FS
	space fakeDisk
	skew  atomic.Int64
	// frozen blocks all traffic until it is closed. Connections stay open, like those of a suspended process.
	frozen atomic.Pointer[chan struct{}]
}

// newFaultyNode prepares a node that is not running. Each start heals its disk.
func newFaultyNode(n *testcluster.Node) *faultyNode {
	f := &faultyNode{}
	n.Options = append(n.Options, node.WithClock(f))
	n.WrapConn = func(conn net.Conn) net.Conn { return freezableConn{conn, f} }
	n.WrapFS = func(fsys vfs.FS) vfs.FS {
		f.disk = faultfs.New(fsys)
		return f.space.wrap(f.disk)
	}
	return f
}

func (f *faultyNode) Now() time.Time { return time.Now().Add(time.Duration(f.skew.Load())) }

type freezableConn struct {
	net.Conn
	node *faultyNode
}

func (c freezableConn) Write(b []byte) (int, error) {
	if frozen := c.node.frozen.Load(); frozen != nil {
		<-*frozen
	}
	return c.Conn.Write(b)
}

// faultyCluster starts three healthy nodes with a short stall threshold.
func faultyCluster(t *testing.T) (*testCluster, map[string]*faultyNode) {
	c, faults := newTestCluster(t, "n1", "n2", "n3"), map[string]*faultyNode{}
	for _, n := range c.Nodes() {
		faults[n.Name] = newFaultyNode(n)
	}
	c.Options = []node.Option{node.WithStallThreshold(time.Second)}
	c.Start()
	c.AwaitVoters(1, "n1", "n2", "n3")
	c.appendN("n1", "a", 1)
	c.PinLeader(1) // or a follower might take over while it is disturbed
	c.awaitProblemLines("n1")
	return c, faults
}

// followerOf returns a node that does not lead shard 1, and another node.
func (c *testCluster) followerOf() (follower, leader string) {
	leader = c.Leader(1)
	if leader == "n3" {
		return "n2", leader
	}
	return "n3", leader
}

// problemLines returns the problems that a node lists for a caller, each as "code subject: cause".
func problemLines(t *testing.T, n *testcluster.Node, caller *authz.Identity) (lines []string) {
	t.Helper()
	list, err := gestav1.NewProblemsClient(n.Gateway().AdminConn(gateway.Caller{Identity: caller})).ListProblems(t.Context(), &gestav1.ListProblemsRequest{})
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range list.GetProblems() {
		if p.Remedy == "" || p.Kind == "" || p.Since.AsTime().Year() < 2000 || len(p.Nodes) == 0 {
			t.Errorf("incomplete problem: %v", p)
		}
		lines = append(lines, fmt.Sprintf("%s %s: %s", p.Code, p.Subject, p.Cause))
	}
	return lines
}

// awaitProblemLines waits until a node lists a problem for each pattern or, without patterns, no problem at all.
func (c *testCluster) awaitProblemLines(name string, patterns ...string) {
	c.t.Helper()
	var lines []string
	missing := func(pattern string) bool {
		return !slices.ContainsFunc(lines, regexp.MustCompile("^"+pattern).MatchString)
	}
	listed := func() bool {
		lines = problemLines(c.t, c.Node(name), authz.Server())
		return !slices.ContainsFunc(patterns, missing) && (len(patterns) > 0 || len(lines) == 0)
	}
	if !testkit.Poll(listed) {
		c.t.Fatalf("%s lists the problems %q, want %q", name, lines, patterns)
	}
}

func (c *testCluster) awaitReadyStatus(name string, status int, text string) {
	c.t.Helper()
	c.Await(fmt.Sprintf("/ready of %s is %d with %q", name, status, text), func() bool {
		got, body := get(c.t, c.Node(name), "/ready")
		return got == status && strings.Contains(body, text)
	})
}

// A member whose disk does not store entries cannot serve reads, so it must leave the load balancer.
func TestProblemsOfReplicaDisk(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c, faults := faultyCluster(t)
		victim, other := c.followerOf()
		f, segments := faults[victim], filepath.Join(c.Node(victim).Config.Data, "shards", "*", "*")
		floor := uint64(c.Node(victim).Config.MinFreeDisk)

		f.space.free.Store(floor + floor/2)
		c.awaitProblemLines(other, "disk_low "+victim+": only ")
		f.space.free.Store(1)
		c.awaitProblemLines(other, "disk_full "+victim)
		c.awaitReadyStatus(victim, http.StatusOK, "") // it still stores entries
		f.disk.Fail(faultfs.Rule{Op: faultfs.Create, Path: segments, Err: syscall.ENOSPC})
		log, large := c.Client(other), []byte(`"`+strings.Repeat("x", 60<<10)+`"`)
		for range 150 { // more than the active segment and the preallocated one
			if _, err := log.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: "large", Events: []client.Event{{Type: "Placed", Data: large}}}); err != nil {
				t.Fatal(err)
			}
		}
		c.awaitProblemLines(other, "replica_stalled "+victim+"/1: .*disk is full", "replica_lagging "+victim+"/1: .*disk is full",
			"quorum_at_risk 1: .*not storing new entries: "+victim, "node_not_ready "+victim)
		c.awaitReadyStatus(victim, http.StatusServiceUnavailable, "disk is full")
		c.Await("the metric has the problem", func() bool {
			return hasMetrics(t, c.Node(victim), `gesta_problems{code="disk_full",severity="error",subject="`+victim+`"} 1`)
		})
		f.disk.Heal()
		f.space.free.Store(0)
		c.awaitProblemLines(other)
		c.awaitReadyStatus(victim, http.StatusOK, "")

		victim, other = c.followerOf()
		released := make(chan struct{})
		release := sync.OnceFunc(func() { close(released) })
		defer release()
		faults[victim].disk.Fail(faultfs.Rule{Op: faultfs.Write, Path: filepath.Join(c.Node(victim).Config.Data, "shards", "*", "*"), Block: func() { <-released }})
		c.appendN(other, "a", 1)
		c.awaitProblemLines(other, "replica_stalled "+victim+"/1: .*disk is slow or hangs")
		c.awaitReadyStatus(victim, http.StatusServiceUnavailable, "disk is slow or hangs")
		release()
		c.awaitProblemLines(other)

		victim, other = c.followerOf()
		faults[victim].disk.Fail(faultfs.Rule{Op: faultfs.Write | faultfs.SyncData, Path: filepath.Join(c.Node(victim).Config.Data, "shards", "*", "*")})
		c.appendN(other, "a", 1)
		c.awaitProblemLines(other, "replica_stopped "+victim+"/1: .*input/output error")
		c.Crash(victim)
		c.Start(victim)
		c.awaitProblemLines(other)
	})
}

func TestProblemsOfMembers(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c, faults := faultyCluster(t)
		victim, other := c.followerOf()

		faults[victim].skew.Store(int64(800 * time.Millisecond))
		c.awaitProblemLines(other, "clock_skew "+victim+": .* ahead of "+other)
		faults[victim].skew.Store(0)

		frozen := make(chan struct{})
		faults[victim].frozen.Store(&frozen)
		thaw := sync.OnceFunc(func() { close(frozen) })
		defer thaw()
		c.awaitProblemLines(other, "node_down "+victim+": ", "quorum_at_risk 1: .*not responding: "+victim)
		c.Await("the node that is cut off is not ready", func() bool { return !c.isReady(victim) })
		thaw()
		c.awaitProblemLines(other)

		c.Crash("n2", "n3")
		c.awaitProblemLines("n1", "node_down n2: ", "node_down n3: ", "no_leader 0: .*n2, n3", "no_leader 1: .*n2, n3")
		c.awaitReadyStatus("n1", http.StatusOK, "") // the loss of the quorum has no local cause
		c.Start("n2")
		c.Await("n3 is removed", func() bool {
			_, err := clusterOf(c.Node("n1")).Remove(testcluster.Context(t), &gestav1.ClusterRemoveRequest{NodeId: "n3"})
			_, member := c.memberOf(c.Node("n1"), "n3")
			return err == nil || !member
		})
		c.awaitProblemLines("n1", "under_replicated 1: .*2 of 3 replicas.*removed")
		c.joining("n4", "n1").Start()
		c.awaitProblemLines("n1")
	})
}

// Corruption is a problem for as long as it is not repaired.
func TestProblemOfCorruptSegment(t *testing.T) {
	testkit.Slow(t, "rewrites log files")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t)
		conf := &c.Add("n").Config
		conf.Cluster.PeerListen = ""
		c.Start()
		log := c.Client("n")
		for _, key := range []string{"kept", "erased"} {
			if _, err := log.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: key, Events: []client.Event{{Type: "Placed", Data: []byte(`"to be flipped"`)}}}); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := log.Erase(testcluster.Context(t), "orders", []string{"erased"}, client.EraseOptions{Now: true}); err != nil { // seals the segment
			t.Fatal(err)
		}
		c.Await("the segment is rewritten", func() bool { return c.firstSegmentGeneration("n") > 0 })
		c.awaitProblemLines("n")
		segment := filepath.Join(conf.Data, "shards", "0001", c.Host("n").Local(1).Segments()[0].Name)
		c.Stop("n")

		intact, err := os.ReadFile(segment)
		if err = errors.Join(err, os.WriteFile(segment, []byte(strings.Replace(string(intact), "flipped", "FLIPPED", 1)), 0o600)); err != nil {
			t.Fatal(err)
		}
		c.Launch()
		c.awaitProblemLines("n", `replica_corrupt \S+/1: .*`+regexp.QuoteMeta(segment))
		<-time.After(90 * time.Second) // a failed check does not end it
		c.awaitProblemLines("n", `replica_corrupt .*`)
		if err := os.WriteFile(segment, intact, 0o600); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		c.awaitProblemLines("n")
	})
}

// An observer sees every problem, but neither event data nor the names of tokens. The metric is public.
func TestProblemsRespectAccessControl(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		now := &faultyNode{}
		n := testcluster.StartNode(t, node.WithClock(now))
		access := gestav1.NewAccessClient(n.Gateway().AdminConn(gateway.Caller{Identity: authz.Server(), Local: true}))
		if _, err := access.CreateToken(testcluster.Context(t), &gestav1.CreateTokenRequest{Name: "billing", Lifetime: durationpb.New(40 * time.Hour)}); err != nil {
			t.Fatal(err)
		}
		testkit.Eventually(t, "a new token is not a problem", func() bool { return len(problemLines(t, n, authz.Server())) == 0 })
		now.skew.Store(int64(31 * time.Hour))
		n.Internals().Health.Register(func() []health.Problem {
			return []health.Problem{{Code: health.SubscriptionStopped, Subject: "mail", Cause: sensitive.Mark(sensitive.Subject{Topics: []string{"payroll"}}, "rejected", "rejected salary 9000")}}
		})
		testkit.Eventually(t, "the metric has the token's problem", func() bool {
			_, metrics := get(t, n, "/metrics")
			if strings.Contains(metrics, "billing") {
				t.Fatal("the metric names the token")
			}
			return strings.Contains(metrics, `gesta_problems{code="token_expiring",severity="warning",subject=""} 1`)
		})
		if _, _, err := n.Client().Apply(testcluster.Context(t), []client.Declarations{{Text: []byte(`{kind: access, name: watchers, subjects: ["cert:watcher"], actions: [observe]}`)}}); err != nil {
			t.Fatal(err)
		}
		if _, err := access.CloseAccess(testcluster.Context(t), &gestav1.CloseAccessRequest{Force: true}); err != nil {
			t.Fatal(err)
		}
		for caller, want := range map[*authz.Identity]string{
			authz.Server():                    `^subscription_stopped mail: rejected salary 9000\ntoken_expiring billing: a token expires at \S+$`,
			authz.NewIdentity("cert:watcher"): `^subscription_stopped mail: rejected\ntoken_expiring : a token expires at \S+$`,
		} {
			var lines []string
			testkit.Eventually(t, "only these problems remain", func() bool { // after the jump, work in progress looks stalled
				lines = problemLines(t, n, caller)
				return len(lines) == 2
			})
			if got := strings.Join(lines, "\n"); !regexp.MustCompile(want).MatchString(got) {
				t.Errorf("%s sees:\n%s", caller.Subject, got)
			}
		}
		if status, _ := get(t, n, "/v1/problems"); status != http.StatusUnauthorized {
			t.Errorf("an anonymous request has the status %d", status)
		}
	})
}
