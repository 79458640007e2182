package process

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// handlerAddr is the environment variable that makes the test binary run the account handler against that address.
const handlerAddr = "GESTA_TEST_HANDLER"

// account is the state of the entities in this test.
type account struct{ Balance, Moves int }

// move is the only command and event. Before is the balance that the handler saw when it decided.
type move struct{ By, Before int }

func accounts() *client.Entity[account, move, move] {
	return &client.Entity[account, move, move]{
		Kind:     "accounts",
		Commands: client.Commands[move]{"move": move{}},
		Events:   client.Events[move]{"moved": {1: move{}}},
		Decide: func(s account, m move, _ *client.About) (client.Decision[move], error) {
			if s.Balance+m.By < 0 {
				return client.Decision[move]{}, client.Reject("insufficient", "there is too little")
			}
			return client.Decision[move]{Events: []move{{By: m.By, Before: s.Balance}}, Reply: s.Balance + m.By}, nil
		},
		Fold:          func(s account, m move) account { return account{s.Balance + m.By, s.Moves + 1} },
		SnapshotEvery: 10,
		CheckReplay:   true,
	}
}

// TestMain lets the test binary act as an entity handler, so that no separate build is needed.
func TestMain(m *testing.M) {
	if addr := os.Getenv(handlerAddr); addr != "" {
		serveAccounts(addr)
		return
	}
	os.Exit(m.Run())
}

func serveAccounts(addr string) {
	c, err := client.New(client.Options{Addrs: []string{addr}})
	if err != nil {
		panic(err)
	}
	if err := c.Serve(context.Background(), client.Service{Name: "bank", Kinds: []client.Kind{accounts()}}); err != nil {
		panic(err)
	}
}

// TestKilledHandlersAndServers repeatedly kills the handler, the server or both under load, while clients retry until
// they get a reply. Each command must take effect at most once, every reply must match the log, and the states must be
// those that the log folds to.
func TestKilledHandlersAndServers(t *testing.T) {
	testkit.Chaos(t)
	if runtime.GOOS == "windows" {
		t.Skip("requires SIGKILL")
	}
	w := &killFixture{t: t, bin: testbin.Gesta(t), data: filepath.Join(t.TempDir(), "data"), addr: testkit.FreeAddr(t), replies: map[string]commandReply{}}
	w.startServer()
	w.startHandler()
	stop := w.callers()
	rng := testkit.Random
	for range entityRounds {
		<-time.After(time.Duration(50+rng.IntN(250)) * time.Millisecond)
		what := rng.IntN(3)
		if what != 0 {
			w.crash(w.stopHandler)
		}
		if what != 1 {
			w.server.end(t, os.Kill)
			w.startServer()
		}
		if what != 0 {
			w.startHandler()
		}
	}
	stop()
	w.verify()
	w.stopHandler()
	w.server.end(t, os.Interrupt)
	if out, err := exec.Command(w.bin, "check", w.data).CombinedOutput(); err != nil {
		t.Fatalf("gesta check: %v\n%s", err, out)
	}
}

// entityRounds is the number of kills.
const entityRounds = 8

// commandReply is the reply that a client received.
type commandReply struct {
	key      string
	rejected bool
	revision uint64
	balance  int
}

type killFixture struct {
	t       *testing.T
	bin     string
	data    string
	addr    string
	server  *server
	handler *exec.Cmd

	mu        sync.Mutex
	replies   map[string]commandReply
	retries   int
	sent      []string        // IDs of the commands since the last crash of a handler
	suspects  []string        // IDs of the commands before it
	directIDs map[string]bool // IDs of events that were appended directly
}

func (w *killFixture) startServer() {
	w.t.Helper()
	w.server = serve(w.t, w.bin, w.data, "--grpc", w.addr)
}

func (w *killFixture) startHandler() {
	w.t.Helper()
	w.handler = exec.Command(os.Args[0])
	w.handler.Env = append(os.Environ(), handlerAddr+"="+w.addr)
	w.handler.Stderr = os.Stderr
	if err := w.handler.Start(); err != nil {
		w.t.Fatal(err)
	}
	h := w.handler
	w.t.Cleanup(func() { _ = h.Process.Kill() })
}

func (w *killFixture) stopHandler() {
	_ = w.handler.Process.Kill()
	_ = w.handler.Wait() // the error only reports the kill
}

// crash ends a handler, once the commands that preceded the last crash are answered. A command that is in flight during
// two crashes would be quarantined for minutes.
func (w *killFixture) crash(end func()) {
	w.t.Helper()
	testkit.Eventually(w.t, "the commands before the last crash are answered", func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.suspects = slices.DeleteFunc(w.suspects, func(id string) bool { _, answered := w.replies[id]; return answered })
		return len(w.suspects) == 0
	})
	end()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.suspects, w.sent = w.sent, nil
}

// nextCommand records and returns a caller's nth command. The fifth overdraws any account, so that some are always
// rejected.
func (w *killFixture) nextCommand(rng *rand.Rand, caller, n int) (key, id string, by int) {
	key, id, by = fmt.Sprint("account-", rng.IntN(8)), fmt.Sprintf("%d-%d", caller, n), rng.IntN(21)-10
	if n == 4 {
		by = -1e9
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sent = append(w.sent, id)
	return key, id, by
}

// callers sends commands, retrying each until it is answered, until stop is called. Each client sends at least a few,
// even on a slow machine.
func (w *killFixture) callers() (stop func()) {
	c, err := client.New(client.Options{Addrs: []string{w.addr}})
	if err != nil {
		w.t.Fatal(err)
	}
	ended := make(chan struct{})
	var group sync.WaitGroup
	for caller := range 16 {
		group.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(caller), 3))
			for n, over := 0, false; !over || n < 10; n++ {
				select {
				case <-ended:
					over = true
				default:
				}
				key, id, by := w.nextCommand(rng, caller, n)
				w.send(c, key, id, by)
			}
		})
	}
	return func() {
		close(ended)
		group.Wait()
		c.Close()
	}
}

// send retries one command, with the same ID, until it is answered.
func (w *killFixture) send(c *client.Client, key, id string, by int) {
	payload, err := client.PayloadOf(move{By: by})
	if err != nil {
		w.t.Error(err)
		return
	}
	for until := time.Now().Add(testkit.Timeout); time.Now().Before(until); {
		ctx, cancel := context.WithTimeout(w.t.Context(), 2*time.Second)
		o, err := c.Execute(ctx, client.Command{Kind: "accounts", Key: key, Name: "move", ID: id, Payload: payload})
		cancel()
		a := commandReply{key: key, rejected: client.CodeOf(err) == client.CodeRejected, revision: o.Revision}
		if err == nil {
			err = json.Unmarshal(o.Reply.Data, &a.balance)
		}
		w.mu.Lock()
		if err == nil || a.rejected {
			w.replies[id] = a
			w.mu.Unlock()
			return
		}
		w.retries++
		w.mu.Unlock()
	}
	w.t.Errorf("command %s has no answer after %v", id, testkit.Timeout)
}

// verify checks the replies and the states against the log.
func (w *killFixture) verify() (states map[string]*folded) {
	t := w.t
	c, err := client.New(client.Options{Addrs: []string{w.addr}, Timeout: testkit.Timeout})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	states = w.fold(c)
	rejected := 0
	for id, a := range w.replies {
		if a.rejected {
			rejected++
		} else if !a.matchesLog(states) {
			t.Errorf("command %s got reply %+v, which does not match the log", id, a)
		}
	}
	checkStates(t, c, states)
	if len(w.replies) < 100 || rejected == 0 {
		t.Fatalf("only %d commands were answered and %d rejected; too few for a meaningful test", len(w.replies), rejected)
	}
	t.Logf("%d commands answered, %d of them rejected, %d attempts failed", len(w.replies), rejected, w.retries)
	return states
}

// checkStates checks the current and a past state of each account against a fold of the log.
func checkStates(t *testing.T, c *client.Client, states map[string]*folded) {
	t.Helper()
	for key, s := range states {
		state, revision, err := accounts().State(t.Context(), c, key)
		if err != nil || state != s.account || revision != uint64(len(s.after)) {
			t.Errorf("%s: got state %+v at revision %d (%v), want %+v at %d", key, state, revision, err, s.account, len(s.after))
			continue
		}
		at := (revision + 1) / 2
		if state, _, err = accounts().State(t.Context(), c, key, client.AtRevision(at)); err != nil || state.Balance != s.after[at-1] || state.Moves != int(at) {
			t.Errorf("%s: got state %+v at revision %d (%v), want balance %d", key, state, at, err, s.after[at-1])
		}
	}
}

// folded is an account computed from the log, with its balance after each revision.
type folded struct {
	account
	after []int
}

func (a *commandReply) matchesLog(states map[string]*folded) bool {
	s := states[a.key]
	return s != nil && a.revision > 0 && a.revision <= uint64(len(s.after)) && s.after[a.revision-1] == a.balance
}

// fold reads all accounts, and checks each event against its predecessor.
func (w *killFixture) fold(c *client.Client) map[string]*folded {
	t := w.t
	states, effects := map[string]*folded{}, map[string]bool{}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	r := c.Read(ctx, client.TopicScope("accounts"), client.ReadOptions{})
	defer r.Close()
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			return states
		}
		if err != nil {
			t.Fatal(err)
		}
		s := states[e.Key]
		if s == nil {
			s = &folded{}
			states[e.Key] = s
		}
		var m move
		if err := json.Unmarshal(e.Data, &m); err != nil {
			t.Fatal(err)
		}
		id := e.Metadata["causation_id"]
		if w.directIDs[e.ID] {
			id = e.ID
		}
		a, known := w.replies[id]
		switch {
		case effects[id]:
			t.Errorf("command %s took effect twice", id)
		case w.directIDs[e.ID]:
		case m.Before != s.Balance:
			t.Errorf("command %s saw a balance of %d, want %d", id, m.Before, s.Balance)
		case known && (a.rejected || a.key != e.Key || a.revision != e.Revision):
			t.Errorf("command %s was answered %+v and is at revision %d", id, a, e.Revision)
		}
		effects[id] = true
		s.account = account{s.Balance + m.By, s.Moves + 1}
		s.after = append(s.after, s.Balance)
	}
}
