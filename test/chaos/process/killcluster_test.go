package process

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

var (
	clusterRounds = flag.Int("kill-rounds", 8, "how often something is killed in a cluster")
	clusterSeed   = flag.Uint64("kill-seed", 0, "determines what is killed when (default: TEST_SEED)")
)

// TestClusterEntitiesSurviveKills kills handlers, servers or both in a three-node cluster under load. Clients retry each
// command on random nodes until it is answered, and another client appends directly to the same streams. Each command
// must take effect at most once, every reply must match the log, and every node must report the states that the log
// folds to.
func TestClusterEntitiesSurviveKills(t *testing.T) {
	testkit.Long(t, "kills processes repeatedly")
	testkit.Chaos(t)
	if runtime.GOOS == "windows" {
		t.Skip("requires SIGKILL")
	}
	seed := *clusterSeed
	if seed == 0 {
		seed = testkit.Seed()
	}
	t.Logf("-kill-seed %d", seed)
	w := newKillCluster(t)
	stop := w.load()
	rng := rand.New(rand.NewPCG(seed, 4))
	for range *clusterRounds {
		<-time.After(time.Duration(100+rng.IntN(500)) * time.Millisecond)
		w.round(&w.nodes[rng.IntN(len(w.nodes))], rng.IntN(5))
	}
	stop()
	w.addr = w.nodes[0].addr
	states := w.verify()
	for i := range w.nodes {
		c, err := client.New(client.Options{Addrs: []string{w.nodes[i].addr}, Timeout: testkit.Timeout})
		if err != nil {
			t.Fatal(err)
		}
		checkStates(t, c, states)
		c.Close()
	}
	for i := range w.nodes {
		w.nodes[i].killFixture.stopHandler()
		w.nodes[i].server.end(t, os.Interrupt)
	}
	for i := range w.nodes {
		if out, err := exec.Command(w.bin, "check", w.nodes[i].data).CombinedOutput(); err != nil {
			t.Fatalf("gesta check: %v\n%s", err, out)
		}
	}
}

// killCluster is three servers with one handler each. The embedded killFixture collects the replies.
type killCluster struct {
	killFixture
	nodes []killNode
}

type killNode struct {
	killFixture // this node's server and handler
	extraArgs   []string
	entity      gestav1.EntitiesClient
}

func newKillCluster(t *testing.T) *killCluster {
	w := &killCluster{killFixture: killFixture{t: t, bin: testbin.Gesta(t), replies: map[string]commandReply{}, directIDs: map[string]bool{}}, nodes: make([]killNode, 3)}
	var members []string
	for i := range w.nodes {
		members = append(members, fmt.Sprintf("n%d=%s", i+1, testkit.FreeAddr(t)))
	}
	dir := t.TempDir()
	for i := range w.nodes {
		n := &w.nodes[i]
		name, peer, _ := strings.Cut(members[i], "=")
		n.killFixture = killFixture{t: t, bin: w.bin, data: filepath.Join(dir, name), addr: testkit.FreeAddr(t)}
		n.extraArgs = []string{"--node-id", name, "--peer-listen", peer, "--initial-members", strings.Join(members, ",")}
		conn, err := grpc.NewClient(n.addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		n.entity = gestav1.NewEntitiesClient(conn)
	}
	var starting sync.WaitGroup
	for i := range w.nodes {
		starting.Go(func() { w.nodes[i].start() })
	}
	starting.Wait()
	for i := range w.nodes {
		w.nodes[i].startHandler()
	}
	return w
}

func (n *killNode) start() {
	n.server = serve(n.t, n.bin, n.data, append([]string{"--grpc", n.addr}, n.extraArgs...)...)
}

// round kills or gracefully stops one node's server or handler, and restarts it.
func (w *killCluster) round(n *killNode, what int) {
	switch what {
	case 0: // kill the handler
		w.crash(n.stopHandler)
	case 1: // kill the server
		n.server.end(w.t, os.Kill)
		n.start()
		return
	case 2: // kill both
		w.crash(n.stopHandler)
		n.server.end(w.t, os.Kill)
		n.start()
	case 3: // interrupt the handler, which does not drain
		w.crash(func() {
			_ = n.handler.Process.Signal(os.Interrupt)
			_ = n.handler.Wait()
		})
	case 4: // stop the server gracefully
		n.server.end(w.t, os.Interrupt)
		n.start()
		return
	}
	n.startHandler()
}

// load sends commands and direct appends until stop is called. Each client sends at least a few, even on a slow machine.
func (w *killCluster) load() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var group sync.WaitGroup
	for caller := range 8 {
		group.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(caller), 5))
			for n := 0; ctx.Err() == nil || n < 20; n++ {
				<-time.After(time.Duration(rng.IntN(5)) * time.Millisecond) // leave CPU time for replication
				key, id, by := w.nextCommand(rng, caller, n)
				w.command(rng, key, id, by)
			}
		})
	}
	group.Go(func() { w.appendDirectly(ctx) })
	return func() {
		cancel()
		group.Wait()
	}
}

// command retries one command, with the same ID, on random nodes until it is answered.
func (w *killCluster) command(rng *rand.Rand, key, id string, by int) {
	data, _ := json.Marshal(move{By: by})
	q := &gestav1.ExecuteRequest{Kind: "accounts", Key: key, Command: "move", Id: id, Payload: &gestav1.Payload{ContentType: "application/json", Data: data}}
	var last error
	for until := time.Now().Add(testkit.Timeout); time.Now().Before(until); {
		ctx, cancel := context.WithTimeout(context.Background(), time.Duration(200+rng.IntN(3000))*time.Millisecond)
		r, err := w.nodes[rng.IntN(len(w.nodes))].entity.Execute(ctx, q)
		cancel()
		a := commandReply{key: key, rejected: status.Code(err) == codes.FailedPrecondition, revision: r.GetRevision()}
		if err == nil {
			err = json.Unmarshal(r.GetReply().GetData(), &a.balance)
		}
		w.mu.Lock()
		if err == nil || a.rejected {
			w.replies[id] = a
			w.mu.Unlock()
			return
		}
		w.retries++
		w.mu.Unlock()
		last = err
		<-time.After(10 * time.Millisecond)
	}
	w.t.Errorf("command %s has no answer after %v: %v", id, testkit.Timeout, last)
}

// appendDirectly appends to the accounts' streams, bypassing their handler.
func (w *killCluster) appendDirectly(ctx context.Context) {
	c, err := client.New(client.Options{Addrs: []string{w.nodes[0].addr, w.nodes[1].addr, w.nodes[2].addr}})
	if err != nil {
		w.t.Error(err)
		return
	}
	defer c.Close()
	data, _ := json.Marshal(move{By: 1})
	for n := 0; ctx.Err() == nil; n++ {
		id := fmt.Sprint("stranger-", n)
		w.mu.Lock()
		w.directIDs[id] = true
		w.mu.Unlock()
		// not ctx: a canceled append could still be committed later
		trying, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		_, _ = c.Append(trying, client.Append{Topic: "accounts", Key: fmt.Sprint("account-", n%8), Events: []client.Event{{ID: id, Type: "moved", SchemaVersion: 1, ContentType: "application/json", Data: data}}})
		cancel()
		select {
		case <-ctx.Done():
		case <-time.After(20 * time.Millisecond):
		}
	}
}
