package view_test

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/entity"
)

func (s countedStates) Deployment(kind string) entity.Deployment {
	d := s.States.Deployment(kind)
	d.HasLegacyNodes = s.m.hasLegacyPeer.Load()
	d.HasUnmarkedStates = d.HasUnmarkedStates || s.m.lacksMarks.Load()
	return d
}

// A node of an earlier release converts Protobuf states differently, so a view is built once more when it has left.
func TestRebuildAfterMixedCluster(t *testing.T) {
	withCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.members[0]
		n.hasLegacyPeer.Store(true)
		stop := c.serve(accounts(1, 1, 1))
		c.apply(balancesView)
		c.deposit("ann", 1, "")
		n.wantSums("balances", "", "1")
		for i, step := range []struct {
			mixed bool
			loads int64
		}{{true, 0}, {false, 1}, {false, 0}} {
			stop()
			n.Stop()
			n.loads.Store(0)
			n.hasLegacyPeer.Store(step.mixed)
			n.Start()
			stop = c.serve(accounts(1, 1, 1))
			wait(2 * time.Second)
			c.awaitReady()
			n.wantSums("balances", "", "1")
			if loads := n.loads.Load(); loads != step.loads {
				t.Errorf("restart %d loaded %d states, want %d", i+1, loads, step.loads)
			}
		}
	})
}
