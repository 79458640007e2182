package process

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

var reservationCount = flag.Int("reservations", 1200, "number of reservations in TestReservationsArePaidOrExpiredOnce")

// holdTime is how long a reservation waits for its payment.
const holdTime = time.Second

// step is a command or an event of the entities in this file.
type step struct {
	What string
	Due  time.Time `json:",omitzero"`
}

// stepEntity returns an entity whose state is its last event.
func stepEntity(kind string, sends []string, decide func(last, command step, about *client.About) (client.Decision[step], error)) *client.Entity[step, step, step] {
	return &client.Entity[step, step, step]{
		Kind: kind, Sends: sends, Commands: client.Commands[step]{"step": step{}}, Events: client.Events[step]{"stepped": {1: step{}}},
		Decide: decide, Fold: func(_, e step) step { return e },
	}
}

// reservations expire unless they are paid, and report either outcome to the ledger. Every timer that arrives leaves an
// event, so that a duplicate cannot hide behind a rejection.
var reservations = stepEntity("reservations", []string{"reservations", "ledger"}, func(last, c step, about *client.About) (client.Decision[step], error) {
	decide := func(what string, actions ...client.Action) (client.Decision[step], error) {
		return client.Decision[step]{Events: []step{{What: what}}, Actions: actions}, nil
	}
	report := func(what string) client.Action { return client.Send("ledger", about.Key, "step", step{What: what}) }
	switch {
	case c.What == "reserve":
		due := about.Received.Add(holdTime).UTC()
		return decide("reserved", client.Timer("deadline", due, "step", step{"expire", due}))
	case c.What == "pay" && last.What == "reserved":
		return decide("paid", client.Cancel("deadline"), report("paid"))
	case c.What == "pay":
		return client.Decision[step]{}, client.Reject("expired", "the reservation has expired")
	case about.Received.Before(c.Due):
		return decide("early-timer")
	case last.What == "reserved":
		return decide("expired", report("expired"))
	}
	return decide("late-timer")
})

// ledger records every command that it receives.
var ledger = stepEntity("ledger", nil, func(_, c step, _ *client.About) (client.Decision[step], error) {
	return client.Decision[step]{Events: []step{c}}, nil
})

// timerCluster is three servers, with handlers in the test process.
type timerCluster struct {
	testing.TB
	bin     string
	dir     string
	names   []string
	args    [][]string
	servers []*server
	clients []*client.Client // each prefers another node
	db      *client.Client
}

// newTimerCluster starts the servers, each with the given additional flags.
func newTimerCluster(t testing.TB, flags ...string) *timerCluster {
	if runtime.GOOS == "windows" {
		t.Skip("requires SIGKILL")
	}
	c := &timerCluster{TB: t, bin: testbin.Gesta(t), dir: t.TempDir(), names: []string{"n1", "n2", "n3"}, servers: make([]*server, 3)}
	var addrs, peers, members []string
	for i, name := range c.names {
		addrs, peers = append(addrs, testkit.FreeAddr(t)), append(peers, testkit.FreeAddr(t))
		members = append(members, name+"="+peers[i])
	}
	for i, name := range c.names {
		c.args = append(c.args, append([]string{"--grpc", addrs[i], "--node-id", name, "--peer-listen", peers[i], "--initial-members", strings.Join(members, ",")}, flags...))
	}
	var running sync.WaitGroup
	for i := range c.names {
		running.Go(func() { c.start(i) })
	}
	running.Wait()
	for i := range c.names {
		db, err := client.New(client.Options{Addrs: slices.Concat(addrs[i:], addrs[:i])})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = db.Close() })
		c.db, c.clients = db, append(c.clients, db)
	}
	return c
}

// attach runs a handler for each node until the test ends.
func (c *timerCluster) attach(kinds ...client.Kind) {
	var running sync.WaitGroup
	for _, db := range c.clients {
		running.Go(func() {
			if err := db.Serve(c.Context(), client.Service{Name: "timers", Kinds: kinds}); err != nil {
				c.Errorf("serve: %v", err)
			}
		})
	}
	c.Cleanup(running.Wait)
}

func (c *timerCluster) start(i int) {
	c.servers[i] = serve(c.TB, c.bin, filepath.Join(c.dir, c.names[i]), c.args[i]...)
}

// leader returns the index of the node that leads the first shard.
func (c *timerCluster) leader() (i int) {
	testkit.Eventually(c, "the first shard has a leader", func() bool {
		status, _ := c.db.Cluster(c.Context()) // after an error, it has no groups
		i = -1
		for _, g := range status.Groups {
			if g.Shard == 1 {
				i = slices.Index(c.names, g.Leader)
			}
		}
		return i >= 0
	})
	return i
}

// send repeats a command until it is accepted or rejected, and reports whether it was accepted.
func (c *timerCluster) send(kind *client.Entity[step, step, step], key string, command step) bool {
	ctx, cancel := context.WithTimeout(c.Context(), testkit.Timeout)
	defer cancel()
	for {
		_, err := kind.Send(ctx, c.db, key, command, command.What)
		if err == nil || client.CodeOf(err) == client.CodeRejected {
			return err == nil
		}
		select {
		case <-ctx.Done():
			c.Errorf("%s %s: %v", command.What, key, err)
			return false
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// inParallel calls do for each number in [from, to), with bounded concurrency.
func inParallel(from, to int, do func(i int)) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range 64 {
		workers.Go(func() {
			for i := from + int(next.Add(1)) - 1; i < to; i = from + int(next.Add(1)) - 1 {
				do(i)
			}
		})
	}
	workers.Wait()
}

// histories returns the space-separated events of each entity of a kind, or nil if the read fails.
func (c *timerCluster) histories(kind *client.Entity[step, step, step]) map[string]string {
	all := map[string]string{}
	r := c.db.Read(c.Context(), client.TopicScope(kind.Kind), client.ReadOptions{})
	defer r.Close()
	for {
		recorded, err := r.Next()
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			return nil
		}
		e, err := kind.ReadEvent(recorded)
		if err != nil {
			c.Fatal(err)
		}
		all[recorded.Key] = strings.TrimSpace(all[recorded.Key] + " " + e.What)
	}
}

// TestReservationsArePaidOrExpiredOnce kills the nodes of a cluster while reservations are made, paid and expire. A third
// are paid at once, a third at about their deadline, and a third never. Each must have exactly one outcome, which agrees
// with the reply to its payment and reaches the ledger once.
func TestReservationsArePaidOrExpiredOnce(t *testing.T) {
	testkit.Long(t, "kills processes repeatedly")
	testkit.Chaos(t)
	c, total := newTimerCluster(t), *reservationCount
	testkit.Eventually(t, "the reservations are spread over two shards", func() bool {
		_, _, err := c.db.Apply(t.Context(), []client.Declarations{{Text: []byte("kind: topic\nname: reservations\npartitions: 2\n")}})
		if shards, _ := c.db.Shards(t.Context()); len(shards) == 1 {
			_, _ = c.db.AddShard(t.Context(), 3) // retried if it fails
		}
		if err != nil {
			t.Log(err)
		}
		return err == nil
	})
	c.attach(reservations, ledger)
	paid := make([]bool, total)
	var clients sync.WaitGroup
	defer clients.Wait()
	reserve := func(i int) {
		pay := func() { paid[i] = c.send(reservations, fmt.Sprint(i), step{What: "pay"}) }
		switch c.send(reservations, fmt.Sprint(i), step{What: "reserve"}); i % 3 {
		case 0:
			pay()
		case 1:
			clients.Go(func() {
				<-time.After(holdTime - time.Duration(testkit.Random.IntN(50))*time.Millisecond)
				pay()
			})
		}
	}
	rounds := max(4, total/2500)
	for round := range rounds {
		victim := c.leader()
		if round%2 == 1 {
			victim = testkit.Random.IntN(len(c.servers))
		}
		reserved := make(chan struct{})
		clients.Go(func() {
			defer close(reserved)
			inParallel(round*total/rounds, (round+1)*total/rounds, reserve)
		})
		<-time.After(time.Duration(testkit.Random.Int64N(int64(holdTime * 3 / 2))))
		killed := time.Now()
		c.servers[victim].end(t, os.Kill)
		c.start(victim)
		restarted := time.Since(killed)
		<-reserved
		t.Logf("%s: killed %s; it restarted in %s, and the round ended after %s", killed.Format(time.TimeOnly), c.names[victim], restarted, time.Since(killed))
	}
	clients.Wait()

	var outcomes, recorded map[string]string
	testkit.Eventually(t, "every reservation is in the ledger", func() bool {
		<-time.After(200 * time.Millisecond) // leave CPU time to the servers
		if recorded = c.histories(ledger); len(recorded) < total {
			return false
		}
		outcomes = c.histories(reservations)
		return outcomes != nil
	})
	counts := map[string]int{}
	for i := range total {
		key, want := fmt.Sprint(i), "expired"
		got := outcomes[key]
		if counts[got]++; paid[i] { // the timer may have fired just before the payment
			got, want = strings.TrimSuffix(got, " late-timer"), "paid"
		}
		if got != "reserved "+want || recorded[key] != want {
			t.Fatalf("reservation %s has the events %q and the ledger entries %q, want %s", key, outcomes[key], recorded[key], want)
		}
	}
	t.Logf("%d kills: %v", rounds, counts)
}
