package constraint_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const numAddresses = 10

// tenure is a period in which a member certainly had an address: from an acknowledged commit to the next acknowledged
// one. Erasure destroys the log's own record of that.
type tenure struct {
	key      string
	address  int
	from, to uint64 // offsets
}

// Sixty-four writers register, rename, delete and erase members with ten addresses while leaders crash.
func TestWritersWithCrashingLeaders(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, "n1", "n2", "n3")
		c.Start()
		x := fixture{t, c.Client()}
		x.apply(memberTopic, uniqueEmail)
		for _, n := range c.Running() {
			x.serve(n.PinnedClient(), members())
		}
		var stop atomic.Bool
		var group sync.WaitGroup
		writers := make([]writer, 64)
		for i := range writers {
			writers[i] = writer{fixture: x, key: fmt.Sprint("m", i), rng: rand.New(rand.NewPCG(testkit.Seed(), uint64(i)))}
			group.Go(func() { writers[i].run(&stop) })
		}
		crashes := 3
		if testkit.IsLong() {
			crashes = 20
		}
		for i := range crashes {
			<-time.After(time.Second)
			// An equivalent expression makes owners stale, and starts a backfill.
			x.apply(fmt.Sprintf(`{kind: unique, name: email, topic: member, where: 'state.email != "%d"', value: state.email}`, -i-1))
			leader := c.Leader(1)
			c.Crash(leader)
			<-time.After(3 * time.Second)
			c.Launch(leader)
		}
		stop.Store(true)
		group.Wait()
		checkTenures(x, writers)
		x.await("email", "valid")
	})
}

func checkTenures(x fixture, writers []writer) {
	var all []tenure
	held := map[int]bool{}
	for _, w := range writers {
		all = append(all, w.tenures...)
		if w.holds {
			all[len(all)-1].to = ^uint64(0)
			held[all[len(all)-1].address] = true
		}
	}
	for i, a := range all {
		overlaps := func(b tenure) bool {
			return a.address == b.address && a.key != b.key && a.from <= b.to && b.from <= a.to
		}
		if j := slices.IndexFunc(all[:i], overlaps); j >= 0 {
			x.Fatalf("an address had two owners: %+v and %+v", a, all[j])
		}
	}
	if len(all) < 3*numAddresses {
		x.Errorf("only %d claims succeeded", len(all))
	}
	for address := range numAddresses {
		if assignment := fmt.Sprint("last=", address); held[address] {
			x.rejects(assignment)
		} else {
			x.accepts(assignment)
		}
	}
}

// writer is the only one that changes its member, and learns the outcome of every call.
type writer struct {
	fixture
	key     string
	rng     *rand.Rand
	tenures []tenure
	holds   bool // the last tenure continues
}

func (w *writer) run(stop *atomic.Bool) {
	for !stop.Load() && !w.Failed() {
		<-time.After(time.Duration(w.rng.IntN(4)) * 250 * time.Millisecond) // many writers act at the same instant
		if w.holds && w.rng.IntN(3) > 0 {
			w.remove()
		} else {
			w.claim(w.rng.IntN(numAddresses))
		}
	}
}

func (w *writer) claim(address int) {
	c := command(w.key, change{member: member{Email: fmt.Sprint(address)}})
	c.ID = client.NewID()
	if w.complete(func(ctx context.Context) (any, error) { return w.db.Execute(ctx, c) }) {
		w.tenures = append(w.tenures, tenure{key: w.key, address: address, from: w.endTenure()})
		w.holds = true
	}
}

func (w *writer) remove() {
	deletion := client.Deletion{Kind: "member", Key: w.key, ID: client.NewID()}
	erases := w.rng.IntN(3) > 0
	w.complete(func(ctx context.Context) (any, error) {
		if erases {
			return w.db.Erase(ctx, "member", []string{w.key}, client.EraseOptions{})
		}
		return w.db.DeleteEntity(ctx, deletion)
	})
	w.endTenure()
}

// endTenure ends the current tenure, if any, at the member's newest event, and returns that event's offset.
func (w *writer) endTenure() uint64 {
	var head client.Head
	w.complete(func(ctx context.Context) (_ any, err error) {
		head, err = w.db.Head(ctx, "member", w.key)
		return nil, err
	})
	if w.holds {
		w.tenures[len(w.tenures)-1].to = head.Offset
	}
	w.holds = false
	return head.Offset
}

// complete repeats an idempotent call until it succeeds or is rejected, and reports whether it succeeded.
func (w *writer) complete(call func(context.Context) (any, error)) bool {
	var err error
	testkit.Poll(func() bool {
		_, err = call(w.Context())
		return !slices.Contains([]client.Code{client.CodeUnavailable, client.CodeUnknownOutcome, client.CodeNoLeader, client.CodeBusy}, client.CodeOf(err))
	})
	if r := client.RejectionOf(err); err != nil && (r == nil || r.Code != client.NotUnique) {
		w.Errorf("%s: %v", w.key, err)
	}
	return err == nil
}
