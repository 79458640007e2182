package integration

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// Each removal is requested once, and all nodes lose power as soon as it returns.
func TestShrinkToOneNode(t *testing.T) {
	testkit.Slow(t, "starts clusters")
	for _, leads := range []bool{false, true} {
		for _, throughItself := range []bool{false, true} {
			t.Run(fmt.Sprintf("leads=%t,throughItself=%t", leads, throughItself), func(t *testing.T) {
				testcluster.Run(t, func(t *testing.T) { shrinkToOneNode(t, leads, throughItself) })
			})
		}
	}
}

func shrinkToOneNode(t *testing.T, leads, throughItself bool) {
	names := []string{"n1", "n2", "n3"}
	c := newTestCluster(t, names...)
	c.Start()
	c.appendN("n1", "a", 1)
	_, err := c.Host("n1").AddShard(testcluster.Context(t), 3)
	noError(t, err)
	for len(names) > 1 {
		c.AwaitVoters(2, names...)
		c.Settle()
		leader := c.group(names[0], 0).Leader
		at := slices.IndexFunc(names, func(name string) bool { return (name == leader) == leads })
		departing := names[at]
		names = slices.Delete(slices.Clone(names), at, at+1)
		db := c.Client(names[0])
		if throughItself {
			db = c.Node(departing).PinnedClient()
		}
		dependents, err := db.NodeDependents(testcluster.Context(t), departing)
		noError(t, err)
		if slices.ContainsFunc(dependents, func(d client.NodeDependent) bool { return d.Kind == "quorum" }) {
			t.Errorf("the preview refuses the removal of %s: %v", departing, dependents)
		}
		noError(t, db.RemoveNode(testcluster.Context(t), departing))
		c.Crash(append([]string{departing}, names...)...)
		c.Launch(names...)
		c.appendN(names[0], "a", 1)
	}
	c.AwaitVoters(2, names...)
	c.checkHeads("a", 3)
	if err := c.Client(names[0]).RemoveNode(testcluster.Context(t), names[0]); client.CodeOf(err) != client.CodeConflict {
		t.Errorf("removing the last node: %v", err)
	}

	// The second node joins as a learner, so it must be promoted before the first can leave.
	c.joining("n4", names[0]).Start()
	c.Await("n4 has both shards", func() bool { return c.Host("n4").Local(1) != nil && c.Host("n4").Local(2) != nil })
	c.Settle()
	noError(t, c.Client("n4").RemoveNode(testcluster.Context(t), names[0]))
	c.Crash(names[0])
	c.appendN("n4", "a", 1)
	c.checkHeads("a", 4)
}
