package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// alarmCommand sets, cancels or rings an alarm. An alarm that rings sets itself again Repeat times.
type alarmCommand struct {
	Op, Name string
	After    time.Duration
	Repeat   int
}

// alarmEvent records a command and the time at which it was received.
type alarmEvent struct {
	Op, Name string
	At       time.Time
}

// alarmHistory is the state of an alarm clock.
type alarmHistory struct{ Events []alarmEvent }

var alarmClock = &client.Entity[alarmHistory, alarmCommand, alarmEvent]{
	Kind: "alarms", Sends: []string{"alarms"},
	Commands: client.Commands[alarmCommand]{"do": alarmCommand{}},
	Events:   client.Events[alarmEvent]{"done": {1: alarmEvent{}}},
	Decide: func(_ alarmHistory, c alarmCommand, about *client.About) (client.Decision[alarmEvent], error) {
		d := client.Decision[alarmEvent]{Events: []alarmEvent{{c.Op, c.Name, about.Received.UTC()}}, Actions: []client.Action{client.Cancel(c.Name)}}
		if c.Op == "set" || c.Op == "ring" && c.Repeat >= 0 {
			d.Actions[0] = client.Timer(c.Name, about.Received.Add(c.After), "do", alarmCommand{"ring", c.Name, c.After, c.Repeat - 1})
		}
		return d, nil
	},
	Fold: func(s alarmHistory, e alarmEvent) alarmHistory {
		return alarmHistory{append(slices.Clone(s.Events), e)}
	},
}

// alarms sends commands to alarm clocks.
type alarms struct {
	t  *testing.T
	db *client.Client
}

// serveAlarms attaches the handler of alarm clocks to a node.
func serveAlarms(t *testing.T, n *testcluster.Node) (a alarms, stop func()) {
	stop = attachService(t, n, client.Service{Name: "alarms", Kinds: []client.Kind{alarmClock}})
	return alarms{t, n.Client()}, stop
}

// do sends a command. Its ID makes retries safe, so a test must not send the same command to an entity twice.
func (a alarms) do(key string, c alarmCommand) {
	a.t.Helper()
	testkit.Eventually(a.t, "the command is accepted", func() bool {
		_, err := alarmClock.Send(testcluster.Context(a.t), a.db, key, c, c.Op+"/"+c.Name+"/"+c.After.String())
		return err == nil
	})
}

// events returns the events of an alarm clock that have the given operation.
func (a alarms) events(key, op string) (events []alarmEvent) {
	a.t.Helper()
	testkit.Eventually(a.t, "the state is available", func() bool {
		s, _, err := alarmClock.State(testcluster.Context(a.t), a.db, key)
		events = slices.DeleteFunc(s.Events, func(e alarmEvent) bool { return e.Op != op })
		return err == nil || client.CodeOf(err) == client.CodeNotFound
	})
	return events
}

// fired returns the names of the alarms that have rung, in order.
func (a alarms) fired(key string) string {
	a.t.Helper()
	var names []string
	for _, e := range a.events(key, "ring") {
		names = append(names, e.Name)
	}
	return strings.Join(names, " ")
}

func (a alarms) await(key, rung string) {
	a.t.Helper()
	testkit.Eventually(a.t, "alarms have rung: "+rung, func() bool { return a.fired(key) == rung })
}

const oneDay = 24 * time.Hour

// A timer outlives the segment in which it was set, a restart and a pause. A clock jump pauses it.
func TestTimersSurviveRetentionAndRestarts(t *testing.T) {
	testkit.Slow(t, "waits for retention")
	testcluster.Run(t, func(t *testing.T) {
		k := newRetentionFixture(t)
		a, stop := serveAlarms(t, k.n)
		a.do("a", alarmCommand{Op: "set", Name: "distant", After: 5 * oneDay})
		a.do("a", alarmCommand{Op: "set", Name: "cancelled", After: 4 * oneDay})
		a.do("a", alarmCommand{Op: "cancel", Name: "cancelled"})
		a.do("a", alarmCommand{Op: "set", Name: "last", After: 10 * oneDay})
		a.do("deleted", alarmCommand{Op: "set", Name: "never", After: 100 * oneDay})
		k.write(0, 6000)
		k.now.Advance(2 * oneDay)
		k.apply("kind: topic\nname: beats\nkeep: {age: 1h}\n---\nkind: topic\nname: alarms\nkeep: {age: 1h}\n", client.Immediately())
		testkit.Eventually(t, "the first segment is trimmed", func() bool { return k.n.Host().Local(1).TrimPoint().Offset > 1000 })
		testkit.Eventually(t, "deleting an entity whose events have expired removes its timer", func() bool {
			_, err := k.db.DeleteStream(testcluster.Context(t), "alarms", "deleted", false)
			return err == nil && listedTimers(t, k.db, client.TimerQuery{Kind: "alarms", Key: "deleted"}) == ""
		})
		stop()
		k.n.Stop()

		k.n.Config.Paused = true
		k.now.Advance(4 * oneDay)
		a, _ = serveAlarms(t, k.start().n)
		isPaused := func(reason string) bool {
			_, body := get(t, k.n, "/ready")
			return strings.Contains(body, "timers are paused: "+reason) && hasMetrics(t, k.n, "gesta_timers_paused 1")
		}
		resume := func() {
			if err := k.n.Host().Meta().ResumeTimers(testcluster.Context(t), k.now.Now()); err != nil {
				t.Fatal(err)
			}
		}
		testkit.Eventually(t, "the timer is overdue", func() bool { return hasMetrics(t, k.n, "gesta_timers_overdue_seconds 86400\n") })
		if !isPaused("the cluster was recovered") || a.fired("a") != "" {
			t.Fatalf("timers are not paused; rung: %q", a.fired("a"))
		}
		resume()
		if err := k.db.ResumeSubscription(testcluster.Context(t), "@actions.alarms"); err != nil {
			t.Fatal(err)
		}
		a.await("a", "distant")

		k.now.Advance(9 * oneDay)
		testkit.Eventually(t, "the jump pauses timers", func() bool { return isPaused("the clock is 9 days past the last checkpoint") })
		if rung := a.fired("a"); rung != "distant" {
			t.Fatalf("rung after the jump: %q", rung)
		}
		resume()
		a.await("a", "distant last")
	})
}
