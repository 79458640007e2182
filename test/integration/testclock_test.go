package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

func (a alarms) advance(d time.Duration) {
	a.t.Helper()
	if _, err := a.db.AdvanceTime(testContext(a.t), d); err != nil {
		a.t.Fatal(err)
	}
}

// The test clock is shared by a cluster's nodes. The due times are days apart, so real time does not matter.
func TestTimersWithTestClock(t *testing.T) {
	names := []string{"n1", "n2", "n3"}
	c := newTestCluster(t, names...)
	for name, conf := range c.conf {
		conf.Timers.TestClock = true
		c.conf[name] = conf
	}
	c.start(names...)
	serveAlarms(t, c.nodes["n1"])
	a := alarms{t, clientOf(t, c.nodes["n2"])}

	a.do("twice", alarmCommand{Op: "set", Name: "x", After: oneDay})
	a.do("twice", alarmCommand{Op: "set", Name: "x", After: 3 * oneDay})
	a.do("cancelled", alarmCommand{Op: "cancel", Name: "unknown"})
	a.do("cancelled", alarmCommand{Op: "set", Name: "x", After: oneDay})
	a.do("cancelled", alarmCommand{Op: "cancel", Name: "x"})
	a.do("repeats", alarmCommand{Op: "set", Name: "x", After: 10 * oneDay, Repeat: 2})
	a.do("deleted", alarmCommand{Op: "set", Name: "x", After: oneDay})
	if _, err := a.db.DeleteEntity(testContext(t), client.Deletion{Kind: "alarms", Key: "deleted"}); err != nil {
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
	for _, n := range c.nodes {
		if _, body := get(t, n, "/metrics"); strings.Contains(body, `kind="alarms",outcome="gone"`) {
			t.Error("the timer of a deleted entity has fired")
		}
	}
	a.do("later", alarmCommand{Op: "cancel", Name: "x"})
	if ahead := time.Until(a.events("later", "cancel")[0].At); ahead > 100*oneDay || ahead < 100*oneDay-time.Hour {
		t.Errorf("the time of commands is %s ahead", ahead)
	}
}
