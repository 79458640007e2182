package builds

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestKilledBuildsDoNotAffectTheRunningOne(t *testing.T) {
	onCluster(t, func(t *testing.T, c *testcluster.Cluster) {
		running := first(emailView, exactEmail).start(t, c.Node("n1"))
		// The virtual network takes a millisecond, so these delays fall between the messages of a start.
		for step := range 16 {
			p := second(nickView, foldedEmail).withState(uint32(2+step), "email", "nick").connect(t, c.Node("n2"))
			if step%2 == 0 {
				must(t, p.send(nil))
			} else {
				must(t, p.apply(nil))
				p.attach()
			}
			time.AfterFunc(time.Duration(2*step)*time.Millisecond, p.kill)
			<-p.ctx.Done()
			email := fmt.Sprint("a", step)
			must(t, running.change("ann", email))
			running.expectDuplicate("bob", email)
			running.expectRows(c.Node("n3"), fresh, "email:"+email)
		}
		second(nickView, foldedEmail).start(t, c.Node("n2")).expectRows(c.Node("n3"), stale, "nick:a15")
	})
}

// race applies one build on each node at the same time.
func race(t *testing.T, c *testcluster.Cluster, builds ...build) (processes []*process, failures []error) {
	failures = make([]error, len(builds))
	var group sync.WaitGroup
	for i, b := range builds {
		p := b.connect(t, c.Nodes()[i])
		processes = append(processes, p)
		group.Go(func() { failures[i] = p.apply(nil) })
	}
	group.Wait()
	return processes, failures
}

func TestRacingStarts(t *testing.T) {
	onCluster(t, func(t *testing.T, c *testcluster.Cluster) {
		b := first(emailView, exactEmail)
		replicas, failures := race(t, c, b, b, b)
		for i, p := range replicas {
			must(t, failures[i])
			p.attach()
			must(t, p.change("ann", "a"))
			p.expectDuplicate("bob", "a")
			must(t, p.awaitReady())
		}
		if version := c.Host("n1").Meta().ResourceVersion(); version != 1 {
			t.Errorf("equal builds made %d changes, want 1", version)
		}

		_, failures = race(t, c, b.withState(2, "email", "x"), b.withState(2, "email", "y"), b.withState(2, "email", "z"))
		admitted := 0
		for _, err := range failures {
			if err == nil {
				admitted++
			} else {
				expectError(t, err, errs.Invalid, "set the state version to 3")
			}
		}
		if admitted != 1 {
			t.Errorf("%d types were admitted for one state version, want 1", admitted)
		}
	})
}

func TestReadyCoversEveryLiveNode(t *testing.T) {
	onCluster(t, func(t *testing.T, c *testcluster.Cluster) {
		old := first(emailView).start(t, c.Node("n1"))
		must(t, old.change("ann", "a"))
		next := second(nickView).slowly().start(t, c.Node("n2"))
		for _, n := range c.Running() {
			next.expectRows(n, stale, "nick:a")
		}
		old.kill()
		c.Crash("n3")
		c.Settle()
		must(t, next.change("bob", "b"))
		rolledBack := first(emailView).slowly().start(t, c.Node("n1"))
		expectMessage(t, rolledBack.warnings, "")
		for _, n := range c.Running() {
			rolledBack.expectRows(n, stale, "email:a", "email:b")
		}
		second(exactEmail).start(t, c.Node("n2")).expectDuplicate("eve", "a")
	})
}
