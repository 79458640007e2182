package timers

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestTimerFiresAtItsDueTime(t *testing.T) {
	run(t, func(f *fixture) {
		ws, _ := f.lead()
		late, soon := f.set("a", 30*time.Minute), f.set("b", 1500*time.Millisecond)
		f.advance(1499 * time.Millisecond)
		f.expect()
		if s := ws.Stats(); s != (Stats{Queued: 1}) {
			f.Errorf("got %+v; only the timer that is due soon should be in memory", s)
		}
		f.advance(time.Millisecond)
		f.expect(soon)
		f.advance(30 * time.Minute)
		f.expect(soon, late)
		if !slices.Equal(f.lateness, []time.Duration{0, 0}) {
			f.Errorf("lateness: %v", f.lateness)
		}
	})
}

func TestNewestTimerEventWins(t *testing.T) {
	run(t, func(f *fixture) {
		f.lead()
		f.set("a", time.Second)
		later := f.set("a", 3*time.Second)
		f.set("b", 4*time.Second)
		earlier := f.set("b", 2*time.Second)
		f.set("c", time.Second)
		f.cancel("c")
		f.cancel("unknown")
		f.advance(time.Minute)
		f.expect(earlier, later)
	})
}

func TestCancellationWinsUntilTheFiringCommits(t *testing.T) {
	run(t, func(f *fixture) {
		f.log.beforeSubmit = func(calls []*event.Call) {
			if len(calls[0].Commit.Streams) == 2 {
				f.cancel("a")
			}
		}
		f.set("a", time.Second)
		f.lead()
		f.advance(time.Minute)
		f.expect()
	})
}

func TestTwoWorkersFireATimerOnce(t *testing.T) {
	run(t, func(f *fixture) {
		f.log.beforeSubmit = func([]*event.Call) { <-time.After(time.Second) } // both find it pending
		id := f.set("a", time.Second)
		f.lead()
		f.lead()
		f.advance(time.Minute)
		if f.expect(id); len(f.lateness) != 1 {
			f.Errorf("%d firings were reported", len(f.lateness))
		}
	})
}

// After an outage, each overdue timer is submitted once and in order, however slow the log and small the queue.
func TestBacklogFiresOnceInOrder(t *testing.T) {
	for name, c := range map[string]struct {
		timers int
		step   time.Duration
		limits limits
	}{
		"default limits":     {2500, time.Second, defaultLimits},
		"queue of one entry": {40, 7 * time.Second, limits{queue: 1, firing: 1}},
		"one due time":       {50, 0, limits{queue: 4, firing: 3}},
		"many intervals":     {50, 2 * time.Hour, limits{queue: 8, firing: 8}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(f *fixture) {
				ids, order := make([]string, c.timers), rand.New(rand.NewPCG(1, 0)).Perm(c.timers)
				if c.step == 0 {
					slices.Sort(order)
				}
				for _, i := range order {
					ids[i] = f.set(fmt.Sprint(i), time.Duration(i)*c.step)
				}
				f.skew.Store(int64(6 * day))
				submitted := 0
				f.log.beforeSubmit = func(calls []*event.Call) {
					if len(calls) > c.limits.firing {
						f.Errorf("%d firings are in flight", len(calls))
					}
					if len(calls[0].Commit.Streams) == 2 {
						submitted += len(calls)
					}
					<-time.After(10 * time.Second)
				}
				f.limits = c.limits
				f.lead()
				f.advance(10 * time.Minute)
				if f.expect(ids...); submitted != c.timers {
					f.Errorf("submitted %d firings for %d timers", submitted, c.timers)
				}
			})
		})
	}
}

func TestClockMovesBack(t *testing.T) {
	run(t, func(f *fixture) {
		_, stop := f.lead()
		before := f.set("a", 30*time.Second)
		f.advance(10 * time.Second)
		f.jump(-time.Hour)
		after := f.set("b", 10*time.Minute) // earlier than the checkpoint's time
		f.advance(time.Minute)
		stop()
		f.lead()
		f.advance(58 * time.Minute)
		f.expect(after)
		f.advance(2 * time.Minute)
		f.expect(after, before)
	})
}

func TestClockJumpPausesTimers(t *testing.T) {
	for _, restart := range []bool{false, true} {
		run(t, func(f *fixture) {
			_, stop := f.lead()
			id := f.set("a", time.Hour)
			f.advance(time.Minute)
			if restart {
				stop()
			}
			if f.jump(9*day + time.Hour); restart {
				f.lead()
			}
			f.advance(time.Minute)
			f.expect()
			const reason = "the clock is 9 days past the last checkpoint"
			if f.reason != reason || strings.Count(f.messages.String(), "timers are paused: "+reason) != 1 {
				f.Fatalf("reason: %q; log: %s", f.reason, &f.messages)
			}
			f.change(func() { f.control.Paused, f.control.Confirmed = false, f.Now() })
			f.advance(0)
			f.expect(id)
		})
	}
}

func TestHarmlessClockJumpsDoNotPause(t *testing.T) {
	run(t, func(f *fixture) {
		_, stop := f.lead()
		first := f.set("a", 10*day)
		f.advance(0)
		f.jump(6 * day)
		stop()
		f.jump(6 * day) // twelve days in total, but there was a checkpoint in between
		_, stop = f.lead()
		f.advance(time.Minute)
		f.expect(first)

		stop()
		f.jump(30 * day) // no timer is pending
		second := f.set("a", time.Second)
		f.lead()
		f.advance(time.Minute)
		f.expect(first, second)
	})
}

func TestPausedTimersFireAfterResume(t *testing.T) {
	run(t, func(f *fixture) {
		f.control.Paused = true
		ws, _ := f.lead()
		id := f.set("a", time.Minute)
		f.advance(10 * time.Minute)
		if f.expect(); ws.Stats() != (Stats{Queued: 1, Overdue: 9 * time.Minute}) {
			f.Errorf("got %+v", ws.Stats())
		}
		f.change(func() { f.control.Paused = false })
		f.advance(0)
		f.expect(id)
	})
}

func TestCheckpointsAreWrittenOnlyWhileTimersArePending(t *testing.T) {
	run(t, func(f *fixture) {
		written := func(d time.Duration) int {
			before := len(f.log.inTopic(event.Cursors))
			f.advance(d)
			return len(f.log.inTopic(event.Cursors)) - before
		}
		_, stop := f.lead()
		if n := written(30 * day); n != 0 {
			f.Errorf("%d checkpoints without timers", n)
		}
		f.set("a", 2*time.Hour)
		if n := written(time.Hour + time.Minute); n < 6 || n > 7 {
			f.Errorf("%d checkpoints in an hour with a pending timer", n)
		}
		f.advance(time.Hour)
		stop()
		f.lead()
		if n := written(30 * day); n != 0 {
			f.Errorf("%d checkpoints after the last timer", n)
		}
	})
}

func TestWorkerWaitsUntilEnabled(t *testing.T) {
	run(t, func(f *fixture) {
		f.control.Enabled = false
		id := f.set("a", 0)
		f.lead()
		f.advance(time.Minute)
		f.expect()
		f.change(func() { f.control.Enabled = true })
		f.advance(0)
		f.expect(id)
	})
}

func TestTimersOfDeletedSendersAreCancelled(t *testing.T) {
	for _, trim := range []bool{false, true} {
		run(t, func(f *fixture) {
			f.set("deleted", time.Second)
			f.decide("deleted", event.Tombstone)
			f.set("recreated", time.Second)
			f.decide("recreated", event.Tombstone)
			f.decide("recreated", "Placed")
			f.decide("set after deletion", event.Tombstone)
			id := f.set("set after deletion", time.Second)
			f.decide("set after deletion", "Changed")
			if trim { // the tombstones are gone when the timers are due
				if _, err := f.copyAndTrim(); err != nil {
					f.Fatal(err)
				}
			}
			f.lead()
			f.advance(time.Minute)
			if f.expect(id); len(f.pending(day)) > 0 {
				f.Errorf("still pending: %v", f.pending(day))
			}
		})
	}
	run(t, func(f *fixture) {
		f.dropped = "order"
		f.set("a", 0)
		f.lead()
		f.advance(time.Minute)
		f.expect()
	})
}

func TestCopyForward(t *testing.T) {
	run(t, func(f *fixture) {
		f.lead()
		fired, queued, distant := f.set("fired", 0), f.set("queued", time.Minute), f.set("distant", 5*day)
		f.set("cancelled meanwhile", 365*day)
		f.advance(10 * time.Second)
		f.log.beforeSubmit = func(calls []*event.Call) {
			if len(calls) == 3 {
				f.cancel("cancelled meanwhile")
			}
		}
		if written, err := f.copyAndTrim(); written != 2 || err != nil {
			f.Fatalf("wrote %d copies: %v", written, err)
		}
		if got := f.pending(400 * day); !slices.Equal(got, []string{distant, queued}) {
			f.Errorf("pending: %v", got)
		}
		f.jump(5 * day)
		f.expect(fired, queued, distant)
	})
}

func TestCopyKeepsCaller(t *testing.T) {
	run(t, func(f *fixture) {
		a := action.Action{ID: "a", Due: f.log.now().Add(5 * day).UnixNano()}
		set := event.NewSystem(event.Timers, a.TimerKey(), event.Expect{}, a.SetEvent(), nil)
		set.Caller.Subject = "token:ann"
		f.write(set)
		commits, err := copies(f.Context(), Log{Replica: f.log}, f.log.encoded, 100)
		if err != nil || len(commits) != 1 || commits[0].Caller != set.Caller {
			f.Errorf("copies: %+v, %v", commits, err)
		}
	})
}

func TestUndecodableTimerDoesNotBlockOthers(t *testing.T) {
	run(t, func(f *fixture) {
		f.write(event.NewSystem(event.Timers, "bad", event.Expect{}, &event.Event{ID: "x", Type: action.Set, Data: []byte{0xff}}, nil))
		id := f.set("a", 0)
		f.lead()
		f.advance(time.Minute)
		if f.expect(id); !strings.Contains(f.messages.String(), "cannot be decoded") {
			f.Errorf("log: %s", &f.messages)
		}
	})
}

// pending returns the sorted IDs of the timers that are due within d.
func (f *fixture) pending(d time.Duration) (ids []string) {
	f.Helper()
	if err := Pending(f.Context(), f.log, f.Now().Add(d).UnixNano(), anyTimer, func(t *Timer) bool {
		ids = append(ids, t.ID)
		return true
	}); err != nil {
		f.Fatal(err)
	}
	slices.Sort(ids)
	return ids
}

func TestPending(t *testing.T) {
	run(t, func(f *fixture) {
		f.control.Paused = true
		overdue, soon, distant := f.set("a", 0), f.set("b", time.Hour), f.set("c", 100*day)
		f.set("d", time.Hour)
		_, stop := f.lead()
		f.advance(10 * time.Minute)
		stop()
		f.cancel("d")
		afterCheckpoint := f.set("e", -time.Hour)
		for within, want := range map[time.Duration][]string{
			0: {overdue, afterCheckpoint}, 2 * time.Hour: {overdue, soon, afterCheckpoint}, 200 * day: {overdue, soon, distant, afterCheckpoint},
		} {
			if got := f.pending(within); !slices.Equal(got, want) {
				f.Errorf("within %s: got %v, want %v", within, got, want)
			}
		}
		visits := 0
		if err := Pending(f.Context(), f.log, f.Now().Add(day).UnixNano(), anyTimer, func(*Timer) bool { visits++; return false }); err != nil || visits != 1 {
			f.Errorf("%d visits after a stop: %v", visits, err)
		}
	})
}

// The whole worker runs under failing reads and writes, failovers, clock changes and trims. Each timer must fire once,
// unless it was cancelled or replaced before that.
func TestSimulationOfTheWorker(t *testing.T) {
	for seed := range uint64(testkit.Seeds(20)) {
		run(t, func(f *fixture) {
			rng, faults := rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 2))
			var mu sync.Mutex
			f.log.fault = func() (written bool, err error) {
				mu.Lock()
				defer mu.Unlock()
				if faults.IntN(20) == 0 {
					return faults.IntN(2) == 0, errs.New(errs.UnknownOutcome, "injected")
				}
				return false, nil
			}
			f.limits = limits{queue: 1 + rng.IntN(6), firing: 1 + rng.IntN(3)}
			_, stop := f.lead()
			current, superseded := map[string]string{}, map[string]bool{}
			supersede := func(sender, id string) {
				if old := current[sender]; old != "" && !slices.Contains(f.sent(), old) {
					superseded[old] = true
				}
				current[sender] = id
			}
			var all []string
			for range 100 {
				switch sender := fmt.Sprint(rng.IntN(30)); rng.IntN(12) {
				case 0:
					f.cancel(sender)
					supersede(sender, "")
				case 1:
					stop()
					_, stop = f.lead()
				case 2:
					f.skew.Add(int64(rng.IntN(600)-300) * int64(time.Second))
				case 3:
					_, _ = f.copyAndTrim() // an injected fault prevents the trim
				default:
					all = append(all, f.set(sender, time.Duration(rng.IntN(400)-100)*time.Second))
					supersede(sender, all[len(all)-1])
				}
				f.advance(time.Duration(rng.IntN(4000)) * time.Millisecond)
			}
			f.jump(2 * time.Hour)
			f.advance(2 * time.Minute)
			got, want := f.sent(), slices.DeleteFunc(all, func(id string) bool { return superseded[id] })
			if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
				f.Fatalf("seed %d: sent %v, want %v", seed, got, want)
			}
		})
	}
}

// testClock returns a test clock whose outbox is delivered by deliver.
func (f *fixture) testClock(deliver func() string) *TestClock {
	return &TestClock{
		Shards: []Reader{f.log}, Control: f.current, Clock: f,
		SetShift: func(_ context.Context, shift time.Duration) error {
			f.change(func() { f.control.Shift = shift })
			return nil
		},
		Undelivered: func(context.Context) (string, error) { return deliver(), nil },
	}
}

func TestAdvanceStopsAtEachDueTime(t *testing.T) {
	run(t, func(f *fixture) {
		f.lead()
		start := f.Now()
		f.set("a", 10*day)
		var days []time.Duration
		tc := f.testClock(func() string { // the handler sets the next timer
			if len(f.sent()) > len(days) {
				control, _ := f.current()
				days = append(days, f.Now().Add(control.Shift).Sub(start)/day)
				f.set("a", 10*day)
			}
			return ""
		})
		now, err := tc.Advance(f.Context(), 35*day)
		if err != nil || now.Sub(f.Now()) != 35*day || !slices.Equal(days, []time.Duration{10, 20, 30}) {
			f.Fatalf("advanced by %s and fired on days %d: %v", now.Sub(f.Now()), days, err)
		}
		if f.reason != "" {
			f.Errorf("the test clock has paused timers: %s", f.reason)
		}
	})
}

func TestAdvanceWaitsForLeaders(t *testing.T) {
	run(t, func(f *fixture) {
		leaderless := func(d time.Duration) func() error {
			elected := time.Now().Add(d)
			return func() error {
				if time.Now().Before(elected) {
					return errs.New(errs.NoLeader, "no leader is elected")
				}
				return nil
			}
		}
		shard, meta := leaderless(5*time.Second), leaderless(10*time.Second)
		f.log.fault = func() (written bool, err error) { return false, shard() }
		tc := f.testClock(func() string { return "" })
		setShift := tc.SetShift
		tc.SetShift = func(ctx context.Context, shift time.Duration) error {
			if err := meta(); err != nil {
				return err
			}
			return setShift(ctx, shift)
		}
		if now, err := tc.Advance(f.Context(), time.Hour); err != nil || now.Sub(f.Now()) != time.Hour {
			f.Errorf("advanced by %s: %v", now.Sub(f.Now()), err)
		}
	})
}

func TestAdvanceReportsWaitReason(t *testing.T) {
	run(t, func(f *fixture) {
		tc := f.testClock(func() string { return "kind payment has no handler" })
		ctx, cancel := context.WithTimeout(f.Context(), time.Minute)
		defer cancel()
		if _, err := tc.Advance(ctx, time.Hour); errs.CodeOf(err) != errs.Unavailable || !strings.Contains(err.Error(), "kind payment has no handler") {
			f.Errorf("got %v", err)
		}
		for _, d := range []time.Duration{-1, maxShift + 1} {
			if _, err := tc.Advance(f.Context(), d); errs.CodeOf(err) != errs.Invalid {
				f.Errorf("advancing by %s: %v", d, err)
			}
		}
	})
}

func TestAdvanceDoesNotWaitForPausedTimers(t *testing.T) {
	run(t, func(f *fixture) {
		f.control.Paused = true
		f.lead()
		f.set("a", time.Minute)
		if _, err := f.testClock(func() string { return "" }).Advance(f.Context(), time.Hour); err != nil {
			f.Fatal(err)
		}
		f.expect()
	})
}

func anyTimer(*Timer) bool { return true }
