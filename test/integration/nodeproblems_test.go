package integration

import (
	"context"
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
	"github.com/gesta-db/gesta/internal/auth/authz"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testkit"
)

// faultyNode is the disk, the clock and the network of a node, which a test can disturb.
type faultyNode struct {
	disk  *faultfs.FS
	space fakeDisk
	skew  atomic.Int64
	// frozen blocks all traffic while it is locked. Connections stay open, like those of a suspended process.
	frozen sync.RWMutex
}

func (f *faultyNode) Now() time.Time { return time.Now().Add(time.Duration(f.skew.Load())) }

func (f *faultyNode) Listen(addr string) (net.Listener, error) {
	l, err := net.Listen("tcp", addr)
	return freezableListener{l, f}, err
}

func (f *faultyNode) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	return freezableConn{conn, f}, err
}

type freezableListener struct {
	net.Listener
	node *faultyNode
}

func (l freezableListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return freezableConn{conn, l.node}, err
}

type freezableConn struct {
	net.Conn
	node *faultyNode
}

func (c freezableConn) Write(b []byte) (int, error) {
	c.node.frozen.RLock()
	defer c.node.frozen.RUnlock()
	return c.Conn.Write(b)
}

func joinOptions[O ~func(T), T any](options ...O) O {
	return func(target T) {
		for _, set := range options {
			set(target)
		}
	}
}

// faultyCluster starts three healthy nodes with a short stall threshold.
func faultyCluster(t *testing.T) (*testCluster, map[string]*faultyNode) {
	c, faults := newTestCluster(t, "n1", "n2", "n3"), map[string]*faultyNode{}
	for name := range c.conf {
		f := &faultyNode{disk: faultfs.New(vfs.OS())}
		f.space.FS, faults[name] = f.disk, f
		c.nodeOpts[name] = joinOptions(node.WithFS(&f.space), node.WithClock(f), node.WithNetwork(f), node.WithStallThreshold(time.Second))
	}
	c.start("n1", "n2", "n3")
	c.voters(1, "n1", "n2", "n3")
	c.appendN("n1", "a", 1)
	c.pinLeader(1) // or a follower might take over while it is disturbed
	c.awaitProblemLines("n1")
	return c, faults
}

// followerOf returns a node that does not lead shard 1, and another node.
func (c *testCluster) followerOf() (follower, leader string) {
	leader = c.leader(1)
	if leader == "n3" {
		return "n2", leader
	}
	return "n3", leader
}

// problemLines returns the problems that a node lists for a caller, each as "code subject: cause".
func problemLines(t *testing.T, n *node.Node, caller *authz.Identity) (lines []string) {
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
	end, tick := time.Now().Add(testTimeout), time.NewTicker(100*time.Millisecond)
	defer tick.Stop()
	for ; ; <-tick.C {
		lines := problemLines(c.t, c.nodes[name], authz.Server())
		missing := func(pattern string) bool {
			return !slices.ContainsFunc(lines, regexp.MustCompile("^"+pattern).MatchString)
		}
		if !slices.ContainsFunc(patterns, missing) && (len(patterns) > 0 || len(lines) == 0) {
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("%s does not list %q, but:\n%s", name, patterns, strings.Join(lines, "\n"))
		}
	}
}

func (c *testCluster) awaitReadyStatus(name string, status int, text string) {
	c.t.Helper()
	c.waitUntil(fmt.Sprintf("/ready of %s is %d with %q", name, status, text), func() bool {
		got, body := get(c.t, c.nodes[name], "/ready")
		return got == status && strings.Contains(body, text)
	})
}

// A member whose disk does not store entries cannot serve reads, so it must leave the load balancer.
func TestProblemsOfReplicaDisk(t *testing.T) {
	c, faults := faultyCluster(t)
	victim, other := c.followerOf()
	f, segments := faults[victim], filepath.Join(c.conf[victim].Data, "shards", "*", "*")
	floor := uint64(c.conf[victim].MinFreeDisk)

	f.space.free.Store(floor + floor/2)
	c.awaitProblemLines(other, "disk_low "+victim+": only ")
	f.space.free.Store(1)
	c.awaitProblemLines(other, "disk_full "+victim)
	c.awaitReadyStatus(victim, http.StatusOK, "") // it still stores entries
	f.disk.Fail(faultfs.Rule{Op: faultfs.Create, Path: segments, Err: syscall.ENOSPC})
	log, large := clientOf(t, c.nodes[other]), []byte(`"`+strings.Repeat("x", 60<<10)+`"`)
	for range 150 { // more than the active segment and the preallocated one
		if _, err := log.Append(testContext(t), client.Append{Topic: "orders", Key: "large", Events: []client.Event{{Type: "Placed", Data: large}}}); err != nil {
			t.Fatal(err)
		}
	}
	c.awaitProblemLines(other, "replica_stalled "+victim+"/1: .*disk is full", "replica_lagging "+victim+"/1: .*disk is full",
		"quorum_at_risk 1: .*not storing new entries: "+victim, "node_not_ready "+victim)
	c.awaitReadyStatus(victim, http.StatusServiceUnavailable, "disk is full")
	c.waitUntil("the metric has the problem", func() bool {
		return hasMetrics(t, c.nodes[victim], `gesta_problems{code="disk_full",severity="error",subject="`+victim+`"} 1`)
	})
	f.disk.Heal()
	f.space.free.Store(0)
	c.awaitProblemLines(other)
	c.awaitReadyStatus(victim, http.StatusOK, "")

	victim, other = c.followerOf()
	released := make(chan struct{})
	release := sync.OnceFunc(func() { close(released) })
	defer release()
	faults[victim].disk.Fail(faultfs.Rule{Op: faultfs.Write, Path: filepath.Join(c.conf[victim].Data, "shards", "*", "*"), Block: func() { <-released }})
	c.appendN(other, "a", 1)
	c.awaitProblemLines(other, "replica_stalled "+victim+"/1: .*disk is slow or hangs")
	c.awaitReadyStatus(victim, http.StatusServiceUnavailable, "disk is slow or hangs")
	release()
	c.awaitProblemLines(other)

	victim, other = c.followerOf()
	faults[victim].disk.Fail(faultfs.Rule{Op: faultfs.Write | faultfs.SyncData, Path: filepath.Join(c.conf[victim].Data, "shards", "*", "*")})
	c.appendN(other, "a", 1)
	c.awaitProblemLines(other, "replica_stopped "+victim+"/1: .*input/output error")
	_ = c.nodes[victim].Close(canceledContext()) // it reports the failed log
	faults[victim].disk.Heal()
	c.start(victim)
	c.awaitProblemLines(other)
}

func TestProblemsOfMembers(t *testing.T) {
	c, faults := faultyCluster(t)
	victim, other := c.followerOf()

	faults[victim].skew.Store(int64(800 * time.Millisecond))
	c.awaitProblemLines(other, "clock_skew "+victim+": .* ahead of "+other)
	faults[victim].skew.Store(0)

	faults[victim].frozen.Lock()
	thaw := sync.OnceFunc(faults[victim].frozen.Unlock)
	defer thaw()
	c.awaitProblemLines(other, "node_down "+victim+": ", "quorum_at_risk 1: .*not responding: "+victim)
	c.waitUntil("the node that is cut off is not ready", func() bool { return !c.isReady(victim) })
	thaw()
	c.awaitProblemLines(other)

	c.kill("n2")
	c.kill("n3")
	c.awaitProblemLines("n1", "node_down n2: ", "node_down n3: ", "no_leader 0: .*n2, n3", "no_leader 1: .*n2, n3")
	c.awaitReadyStatus("n1", http.StatusOK, "") // the loss of the quorum has no local cause
	c.start("n2")
	c.waitUntil("n3 is removed", func() bool {
		_, err := clusterOf(c.nodes["n1"]).Remove(testContext(t), &gestav1.ClusterRemoveRequest{NodeId: "n3"})
		_, member := c.memberOf(c.nodes["n1"], "n3")
		return err == nil || !member
	})
	c.awaitProblemLines("n1", "under_replicated 1: .*2 of 3 replicas.*removed")
	conf := c.config("n4")
	conf.Cluster.Join = c.conf["n1"].Cluster.PeerListen
	c.conf["n4"] = conf
	c.start("n4")
	c.awaitProblemLines("n1")
}

// Corruption is a problem for as long as it is not repaired.
func TestProblemOfCorruptSegment(t *testing.T) {
	t.Parallel()
	c := &testCluster{t: t, nodes: map[string]*node.Node{}}
	conf := testConfig(t, t.TempDir())
	c.nodes["n"] = start(t, conf)
	log := clientOf(t, c.nodes["n"])
	for _, key := range []string{"kept", "erased"} {
		if _, err := log.Append(testContext(t), client.Append{Topic: "orders", Key: key, Events: []client.Event{{Type: "Placed", Data: []byte(`"to be flipped"`)}}}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := log.Erase(testContext(t), "orders", []string{"erased"}, client.EraseOptions{Now: true}); err != nil { // seals the segment
		t.Fatal(err)
	}
	c.waitUntil("the segment is rewritten", func() bool { return c.firstSegmentGeneration("n") > 0 })
	c.awaitProblemLines("n")
	segment := filepath.Join(conf.Data, "shards", "0001", c.host("n").Local(1).Segments()[0].Name)
	closeNode(t, c.nodes["n"])

	intact, err := os.ReadFile(segment)
	if err = errors.Join(err, os.WriteFile(segment, []byte(strings.Replace(string(intact), "flipped", "FLIPPED", 1)), 0o600)); err != nil {
		t.Fatal(err)
	}
	c.nodes["n"] = start(t, conf)
	c.awaitProblemLines("n", `replica_corrupt \S+/1: .*`+regexp.QuoteMeta(segment))
	closeNode(t, c.nodes["n"])
	if err := os.WriteFile(segment, intact, 0o600); err != nil {
		t.Fatal(err)
	}
	c.nodes["n"] = start(t, conf)
	c.awaitProblemLines("n")
}

// An observer sees every problem, but neither event data nor the names of tokens. The metric is public.
func TestProblemsRespectAccessControl(t *testing.T) {
	t.Parallel()
	now := &faultyNode{}
	n := start(t, testConfig(t, t.TempDir()), node.WithClock(now))
	access := gestav1.NewAccessClient(n.Gateway().AdminConn(gateway.Caller{Identity: authz.Server(), Local: true}))
	if _, err := access.CreateToken(testContext(t), &gestav1.CreateTokenRequest{Name: "billing", Lifetime: durationpb.New(40 * time.Hour)}); err != nil {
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
	if _, _, err := clientOf(t, n).Apply(testContext(t), []client.Declarations{{Text: []byte(`{kind: access, name: watchers, subjects: ["cert:watcher"], actions: [observe]}`)}}); err != nil {
		t.Fatal(err)
	}
	if _, err := access.CloseAccess(testContext(t), &gestav1.CloseAccessRequest{Force: true}); err != nil {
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
}
