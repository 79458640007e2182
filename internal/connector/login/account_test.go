package login

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// model is the documented schedule for a cluster that has a single memory.
type model struct {
	rejectedAt time.Time // zero after a success
	rounds     int
}

// wait returns the time until a node may log in.
func (m *model) wait(r role) time.Duration {
	seconds := []int{0, 45, 90, 360, 480}[min(m.rounds, 4)]
	if r == roleStandby {
		seconds = 600
	}
	return time.Until(m.rejectedAt.Add(time.Duration(seconds) * time.Second))
}

// burst logs in eight times at once on each of the hosts, and returns the number of successes.
func (c *cluster) burst(t *testing.T, hosts []int) int {
	var logins sync.WaitGroup
	var accepted atomic.Int32
	for _, host := range slices.Repeat(hosts, 8) {
		logins.Go(func() {
			err := c.connect(t.Context(), host, "old")
			if err == nil {
				accepted.Add(1)
			} else if !IsRejected(err) {
				t.Errorf("got %v, want a rejection", err)
			}
		})
	}
	logins.Wait()
	return int(accepted.Load())
}

// Through failovers, restarts, corrections and requested retries, five nodes log in as one would.
func TestLoginsMatchTheModel(t *testing.T) {
	forSeeds(t, 10, func(t *testing.T, random *rand.Rand) {
		c, m, w, all := newCluster(5), &model{}, &Watch{}, []int{0, 1, 2, 3, 4}
		for step := range 100 {
			<-time.After(time.Duration(3+random.IntN(120)) * time.Second)
			password := []string{"old", "new", "new", "new", "new"}[random.IntN(5)]
			c.setPassword(password)
			hosts := random.Perm(5)[:1+random.IntN(5)]
			if random.IntN(10) == 0 {
				c.restart(hosts[0])
			}
			r := []role{roleRunning, roleRunning, roleStandby}[random.IntN(3)]
			if wait := m.wait(r); wait > -2*time.Second && wait < 7*time.Second { // the model omits the head start
				<-time.After(10 * time.Second)
			}
			due, requested := m.wait(r) <= 0, random.IntN(10) == 0
			for _, host := range hosts {
				c.account(host, "old").setRole(w, r)
				if requested {
					c.account(host, "old").Retry()
				}
			}

			wantAccepted, wantRejected := 0, len(c.rejected())
			switch {
			case !due && !requested:
			case password == "old":
				wantAccepted, *m = 8*len(hosts), model{}
			default:
				wantRejected++
				m.rejectedAt = time.Now()
				if due && r == roleRunning {
					m.rounds++
				}
			}
			accepted := c.burst(t, hosts)
			if rejected := len(c.rejected()); accepted != wantAccepted || rejected != wantRejected {
				t.Fatalf("step %d: %d accepted, %d rejected, want %d, %d", step, accepted, rejected, wantAccepted, wantRejected)
			}
			if accepted > 0 && c.burst(t, all) != 8*len(all) {
				t.Fatalf("step %d: want every node to log in after a success", step)
			}
		}
	})
}

func TestAcceptedLoginsDoNotQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		newCluster(3).burst(t, slices.Repeat([]int{0, 1, 2}, 50))
		if took := time.Since(began); took > time.Second {
			t.Errorf("1,200 logins took %s of virtual time, want them to run concurrently", took)
		}
	})
}

func TestHangingLoginDoesNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(2)
		for host := range 2 {
			if _, err := c.account(0, "old").Begin(t.Context()); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), turnTimeout+time.Second)
			if err := c.connect(ctx, host, "old"); err != nil {
				t.Errorf("host %d: got %v, want a login", host, err)
			}
			cancel()
		}
	})
}

func TestPartitionedNodesLimitTheirOwnLogins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, all := newCluster(3), []int{0, 1, 2}
		c.partition.Store(true)
		c.setPassword("new")
		c.burst(t, all)
		c.setPassword("old")
		<-time.After(time.Minute)
		if accepted, rejected := c.burst(t, all), len(c.rejected()); accepted != 24 || rejected != 3 {
			t.Errorf("%d accepted and %d rejected, want 24 and 3", accepted, rejected)
		}
	})
}

func TestUnusedCredentialsAreEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(1)
		c.account(0, "expired token").Retry()
		c.account(0, "watched").setRole(&Watch{}, roleStandby)
		<-time.After(2 * retention)
		c.account(0, "current token").Retry()
		if r := c.registries[0]; len(r.entries) != 2 || len(r.byID) != 2 {
			t.Errorf("%d entries and %d IDs, want 2", len(r.entries), len(r.byID))
		}
	})
}
