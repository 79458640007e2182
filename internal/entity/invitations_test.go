package entity

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// replicas is three cores that store one shard. A node's replica ID is its index plus 1, and its node ID the index.
type replicas struct {
	t      *testing.T
	nodes  []*harness
	leader uint64
}

type replicaShards struct {
	*replicas
	index int
}

func (s replicaShards) Self() uint64                 { return uint64(s.index + 1) }
func (s replicaShards) NodeName() string             { return fmt.Sprint(s.index) }
func (s replicaShards) Leader(_, _ string) uint64    { return s.leader }
func (replicaShards) HasReplica(uint64, string) bool { return true }

func newReplicas(t *testing.T) *replicas {
	r := &replicas{t: t, leader: 1}
	for i := range 3 {
		n := newHarness(t, &gestav1.EntityKind{})
		cfg := n.core.cfg
		cfg.IDPrefix = fmt.Sprint("n", i)
		cfg.Shards = replicaShards{r, i}
		cfg.Owner = func(_, _ string) (bool, uint64) { return true, 0 }
		n.core = New(cfg)
		n.core.At(n.now)
		r.nodes = append(r.nodes, n)
	}
	r.exchange()
	return r
}

// exchange delivers all reports.
func (r *replicas) exchange() {
	for _, n := range r.nodes {
		n.settle()
	}
	for _, to := range r.nodes {
		var peers []Peer
		for i, from := range r.nodes {
			if from != to {
				report := transmitReport(r.t, from.core, to.core)
				peers = append(peers, Peer{Node: uint64(i + 1), Name: fmt.Sprint(i), Address: "address", Report: report})
			}
		}
		to.core.SetPeers(peers)
		to.settle()
	}
}

func (r *replicas) wait(d time.Duration) {
	for range d / TickInterval {
		r.exchange()
		for _, n := range r.nodes {
			n.wait(TickInterval)
		}
	}
}

// attach opens an attachment. All processes have the same name.
func (r *replicas) attach(node int, ticket []byte, commands ...string) (*Attachment, error) {
	core := r.nodes[node].core
	kind := kindWithCommands(commands...)
	kind.Name = "k"
	hello, err := ReadHello(&gestav1.Hello{
		Service: "s", Process: "p", Protocol: 1, AcceptsInvitations: true, Kinds: []*gestav1.EntityKind{kind},
	}, &core.cfg.Limits)
	if err != nil {
		r.t.Fatal(err)
	}
	hello.Ticket = ticket
	defer r.exchange()
	return core.Attach(hello)
}

// ticketFor returns the ticket of the latest invitation from one node to another.
func (r *replicas) ticketFor(from, to int) []byte {
	for _, invitation := range slices.Backward(r.nodes[from].invitations) {
		if invitation.NodeID == fmt.Sprint(to) {
			return invitation.Ticket
		}
	}
	r.t.Fatalf("node %d has sent no invitation to node %d", from, to)
	return nil
}

// start attaches a process to the given nodes, of which the first has its primary. It returns the attachments by node.
func (r *replicas) start(nodes ...int) (attachments [3]*Attachment) {
	for i, node := range nodes {
		var ticket []byte
		if i > 0 {
			ticket = r.ticketFor(nodes[0], node)
		}
		a, err := r.attach(node, ticket)
		if err != nil {
			r.t.Fatal(err)
		}
		attachments[node] = a
	}
	return attachments
}

// agreedOwner returns the index of the node that all nodes choose for a call.
func (r *replicas) agreedOwner(call *Call) int {
	var owners []int
	for i, n := range r.nodes {
		if local, node := n.core.Owner(call); local {
			owners = append(owners, i)
		} else {
			owners = append(owners, int(node-1))
		}
	}
	if slices.Min(owners) != slices.Max(owners) {
		r.t.Fatalf("the nodes choose the owners %v for %s", owners, call.Key)
	}
	return owners[0]
}

// Whichever nodes a process reaches, it counts once and gets its share of the entities, on the leader if possible.
func TestOwnersInRandomFleets(t *testing.T) {
	const share = 100
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 0))
		r := newReplicas(t)
		processes := [][3]*Attachment{r.start(random.Perm(3)...)}
		for range random.IntN(6) {
			processes = append(processes, r.start(random.Perm(3)[:1+random.IntN(3)]...))
		}
		r.checkCounts(len(processes))
		for r.leader = range 4 {
			served := map[*Attachment]int{}
			for key := range share * len(processes) {
				call := &Call{Request: Request{Kind: "k", Key: fmt.Sprint(key), Command: "C"}}
				k := r.nodes[r.agreedOwner(call)].core.entities.kinds["k"]
				chosen, err := k.choose(hashOf(call.Key), call.requirements(), nil)
				if err != nil {
					t.Fatal(err)
				}
				served[chosen.binding.attachment]++
			}
			for i, p := range processes {
				want := p[slices.IndexFunc(p[:], func(a *Attachment) bool { return a != nil && !a.isSecondary() })]
				if r.leader != 0 && p[r.leader-1] != nil {
					want = p[r.leader-1]
				}
				if served[want] < share/2 {
					t.Fatalf("seed %d, leader %d: process %d serves %d entities", seed, r.leader, i, served[want])
				}
				delete(served, want)
			}
			if len(served) > 0 {
				t.Fatalf("seed %d, leader %d: %d other attachments serve entities", seed, r.leader, len(served))
			}
		}
	}
}

func (r *replicas) checkCounts(want int) {
	var counted, listed, reported int
	for i, n := range r.nodes {
		stats := n.core.Stats()
		counted += stats.Handlers
		listed += len(n.core.servedKinds())
		reported += stats.Serving[0].Processes
		if got := n.core.directory.fleet("k").LastAttach; got != uint64(want) {
			r.t.Errorf("node %d has seen %d of %d processes attach", i, got, want)
		}
		if audits := n.core.auditTargets()[stateVersion{kind: "k"}].hasPrimary; audits != (stats.Handlers > 0) {
			r.t.Errorf("node %d has %d primaries; it audits snapshots: %t", i, stats.Handlers, audits)
		}
	}
	if counted != want || listed != want || reported != want {
		r.t.Errorf("of %d processes, %d are counted, %d listed and %d reported", want, counted, listed, reported)
	}
}

func TestLeaderHasCapacityOfAllPrimaries(t *testing.T) {
	r := newReplicas(t)
	homes := map[*Attachment]int{}
	for _, nodes := range [][]int{{0}, {1, 0}, {1, 0}, {2, 0}} {
		homes[r.start(nodes...)[0]] = nodes[0]
	}
	leader := r.nodes[0]
	k := leader.core.entities.kinds["k"]
	k.conf.Concurrency, k.conf.Queue = 2, 20
	for key := range 100 {
		leader.send(fmt.Sprint(key))
	}
	var tasks [3]int
	for a, home := range homes {
		tasks[home] += len(a.tasks)
	}
	if tasks != [3]int{2, 2, 2} || k.queued != 60 {
		t.Fatalf("%d commands are queued, and the tasks by node of the primary are %v", k.queued, tasks)
	}
}

func TestInvitationsBackOff(t *testing.T) {
	r := newReplicas(t)
	p := r.start(0, 1)
	sentTo := func(node string) int {
		other := func(v handling.Invitation) bool { return v.NodeID != node }
		return len(slices.DeleteFunc(slices.Clone(r.nodes[0].invitations), other))
	}
	r.wait(20 * time.Second)
	if sentTo("1") != 1 || sentTo("2") != 7 {
		t.Fatalf("%d invitations to the reachable node, and %d to the other", sentTo("1"), sentTo("2"))
	}
	r.nodes[1].core.Detach(p[1], "test")
	r.wait(2 * minInvitationDelay)
	if sentTo("1") != 2 || len(r.nodes[1].invitations) > 0 {
		t.Fatalf("%d invitations after a loss; the secondary got %v", sentTo("1"), r.nodes[1].invitations)
	}
}

func TestInvalidTickets(t *testing.T) {
	r := newReplicas(t)
	p := r.start(0, 1)
	refuses := func(what string, node int, ticket []byte, commands ...string) {
		if _, err := r.attach(node, ticket, commands...); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%s: got %v", what, err)
		}
	}
	refuses("another node", 2, r.ticketFor(0, 1))
	refuses("a second use", 1, r.ticketFor(0, 1))
	valid := r.ticketFor(0, 2)
	refuses("another build", 2, valid, "Other")
	for n := range valid {
		refuses("a prefix", 2, valid[:n])
	}
	r.nodes[0].core.Detach(p[0], "test")
	r.exchange()
	refuses("a primary that has left", 2, valid)
}

func TestUnresponsiveSecondaryIsListed(t *testing.T) {
	r := newReplicas(t)
	r.start(1, 0)
	r.start(1, 0)
	r.nodes[0].send("a")
	r.wait(11 * time.Second)
	var states []string
	for _, k := range r.nodes[1].core.servedKinds() {
		states = append(states, k.GetHandlers()[0].GetState())
	}
	slices.Sort(states)
	if !slices.Equal(states, []string{"ready", "unresponsive"}) {
		t.Fatal(states)
	}
}

// Processes crash one after another, each with a new command in flight from the listed nodes.
func TestCrashSeenBySeveralNodes(t *testing.T) {
	for name, test := range map[string]struct {
		busy    [][]int
		strikes []int // of each command
	}{
		"one candidate":                       {[][]int{{0}}, []int{1}},
		"a candidate on each of two nodes":    {[][]int{{0, 1}}, []int{0, 0}},
		"an idle process":                     {[][]int{{0}, {}}, []int{0}},
		"a process that was busy for another": {[][]int{{0}, {1}}, []int{1, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReplicas(t)
			var calls []*Call
			for _, busy := range test.busy {
				attachments := r.start(1, 0, 2)
				for _, node := range busy {
					calls = append(calls, r.nodes[node].send(fmt.Sprint(node)))
				}
				for node, a := range attachments {
					r.nodes[node].core.Lost(a, "it crashed")
				}
				r.wait(settleTime - TickInterval)
			}
			for node, call := range calls {
				n := r.nodes[node]
				e := n.core.crashes.request(requestOf(call), n.now)
				if e.losses != 1 || len(e.strikes) != test.strikes[node] {
					t.Errorf("node %d has %d losses and %d strikes, want 1 and %d", node, e.losses, len(e.strikes), test.strikes[node])
				}
			}
		})
	}
}
