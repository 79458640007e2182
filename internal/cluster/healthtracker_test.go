package cluster

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/replica"
)

// connectedPeers is a transport that reports every peer as connected.
type connectedPeers struct{ Transport }

func (connectedPeers) Connected(uint64) bool { return true }

// A node that stays connected but stops reporting becomes silent, and its report as a leader becomes stale.
func TestHealthReportsExpire(t *testing.T) {
	now := clock.NewManual(time.Unix(1000, 0))
	o := &Options{Clock: now, Transport: connectedPeers{}}
	tracker := healthTracker{
		o: o, roster: newRoster(t, o, node1, node2), peerReports: map[uint64]peerReport{},
		placements: map[uint32]placementRecord{}, leaderReports: map[uint32]leaderReport{},
	}
	check := func(when string, want bool) {
		t.Helper()
		_, recent := tracker.reportedReplicas(1)
		inContact, silent := tracker.inContact(2), len(tracker.unresponsivePeers()) > 0
		if recent != want || inContact != want || silent == want {
			t.Errorf("%s: recent leader report %t, in contact %t, silent %t", when, recent, inContact, silent)
		}
	}
	check("before the first report", false)

	report, err := json.Marshal(Health{Shards: []ShardHealth{
		{Shard: 1, Role: replica.Leader.String(), Term: 1, Replicas: []ReplicaHealth{{Node: node2.Node}}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	tracker.RecordReport(2, report, now.Now())
	now.Advance(reportTimeout)
	check("at the timeout", true)
	now.Advance(time.Nanosecond)
	check("after the timeout", false)
}
