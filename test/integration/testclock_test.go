package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func (a alarms) advance(d time.Duration) {
	a.t.Helper()
	if _, err := a.db.AdvanceTime(testcluster.Context(a.t), d); err != nil {
		a.t.Fatal(err)
	}
}

// The test clock is shared by a cluster's nodes. The due times are days apart, so real time does not matter.
func TestTimersWithTestClock(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		names := []string{"n1", "n2", "n3"}
		c := newTestCluster(t, names...)
		for _, n := range c.Nodes() {
			n.Config.Timers.TestClock = true
		}
		c.Start()
		serveAlarms(t, c.Node("n1"))
		a := alarms{t, c.Client("n2")}

		a.do("twice", alarmCommand{Op: "set", Name: "x", After: oneDay})
		a.do("twice", alarmCommand{Op: "set", Name: "x", After: 3 * oneDay})
		a.do("cancelled", alarmCommand{Op: "cancel", Name: "unknown"})
		a.do("cancelled", alarmCommand{Op: "set", Name: "x", After: oneDay})
		a.do("cancelled", alarmCommand{Op: "cancel", Name: "x"})
		a.do("repeats", alarmCommand{Op: "set", Name: "x", After: 10 * oneDay, Repeat: 2})
		a.do("deleted", alarmCommand{Op: "set", Name: "x", After: oneDay})
		if _, err := a.db.DeleteEntity(testcluster.Context(t), client.Deletion{Kind: "alarms", Key: "deleted"}); err != nil {
			t.Fatal(err)
		}
		a.advance(2 * oneDay)
		if rung := a.fired("twice"); rung != "" {
			t.Errorf("a replaced timer has fired: %q", rung)
		}
		a.advance(98 * oneDay)
		for key, want := range map[string]string{"twice": "x", "cancelled": "", "repeats": "x x x"} {
			if rung := a.fired(key); rung != want {
				t.Errorf("%s: rung %q, want %q", key, rung, want)
			}
		}
		previous := a.events("repeats", "set")[0]
		for _, e := range a.events("repeats", "ring") {
			if gap := e.At.Sub(previous.At); gap < 10*oneDay || gap > 10*oneDay+time.Hour {
				t.Errorf("a timer of ten days arrived after %s", gap)
			}
			previous = e
		}
		for _, n := range c.Running() {
			if _, body := get(t, n, "/metrics"); strings.Contains(body, `kind="alarms",outcome="gone"`) {
				t.Error("the timer of a deleted entity has fired")
			}
		}
		a.do("later", alarmCommand{Op: "cancel", Name: "x"})
		if ahead := time.Until(a.events("later", "cancel")[0].At); ahead > 100*oneDay || ahead < 100*oneDay-time.Hour {
			t.Errorf("the time of commands is %s ahead", ahead)
		}
	})
}
