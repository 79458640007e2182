package testcluster

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// appendOne appends an event to a fixed stream, and returns its revision.
func appendOne(t *testing.T, db *client.Client) uint64 {
	t.Helper()
	result, err := db.Append(t.Context(), client.Append{Topic: "orders", Key: "a", Events: []client.Event{{Type: "Placed"}}})
	if err != nil {
		t.Fatal(err)
	}
	return result.Streams[0].LastRevision
}

func TestCrashRequiresAnElection(t *testing.T) {
	Run(t, func(t *testing.T) {
		c := New(t, "n1", "n2", "n3")
		c.Start()
		appendOne(t, c.Client())
		c.Crash(c.Leader(1))
		<-time.After(20 * latency) // enough for a handover
		if leader := c.agreedLeader(1); leader != "" {
			t.Errorf("%s leads without an election timeout", leader)
		}
		c.Settle()
		if c.agreedLeader(1) == "" {
			t.Error("the cluster settled without a leader")
		}
	})
}

func TestStartWaitsUntilReady(t *testing.T) {
	Run(t, func(t *testing.T) {
		c := New(t, "n1", "n2", "n3")
		c.Start()
		c.Crash()
		c.Launch("n1")
		if c.Node("n1").checkReady() == nil {
			t.Error("n1 is ready without a quorum")
		}
		c.Start("n2")
		if ready, checks := c.Node("n2").Gateway().Ready(); !ready {
			t.Errorf("n2 is not ready after Start: %+v", checks)
		}
	})
}

func TestServeWaitsUntilAttached(t *testing.T) {
	Run(t, func(t *testing.T) {
		n := StartNode(t)
		counter := &client.Entity[int, int, int]{
			Kind: "counter", Commands: client.Commands[int]{"Add": 0}, Events: client.Events[int]{"Added": {0: 0}},
			Decide: func(int, int, *client.About) (d client.Decision[int], _ error) { return d, nil },
			Fold:   func(sum, added int) int { return sum + added },
		}
		db := n.Client()
		appendOne(t, db) // connects, so that the next call is faster than another client's attachment
		Serve(t, n.Client(), client.Service{Name: "counters", Kinds: []client.Kind{counter}})
		if kinds, _, err := db.Kinds(t.Context(), ""); err != nil || len(kinds) != 1 || len(kinds[0].Handlers) != 1 {
			t.Errorf("the kinds are %+v, %v; want one with a handler", kinds, err)
		}
	})
}

func TestCrashOfAllNodesKeepsAcknowledgedEvents(t *testing.T) {
	Run(t, func(t *testing.T) {
		c := New(t, "n1", "n2", "n3")
		for want := uint64(1); want <= 3; want++ {
			c.Start()
			if got := appendOne(t, c.Client()); got != want {
				t.Fatalf("revision %d, want %d", got, want)
			}
			c.Crash()
		}
	})
}

// The fixture detects a node that acknowledges a write without syncing it.
func TestCrashLosesUnsyncedEvents(t *testing.T) {
	Run(t, func(t *testing.T) {
		var skip atomic.Bool
		n := NewNode(t, DefaultConfig(t))
		n.WrapFS = func(fsys vfs.FS) vfs.FS { return syncSkippingFS{fsys, &skip} }
		n.Start()
		appendOne(t, n.Client())
		n.Settle()
		skip.Store(true)
		appendOne(t, n.Client())
		n.Crash()
		skip.Store(false)
		n.Start()
		if got := appendOne(t, n.Client()); got != 2 {
			t.Errorf("revision %d after the crash, want 2", got)
		}
	})
}

type syncSkippingFS struct {
	vfs.FS
	skip *atomic.Bool
}

func (s syncSkippingFS) Create(name string) (vfs.File, error) {
	f, err := s.FS.Create(name)
	return syncSkippingFile{f, s.skip}, err
}

func (s syncSkippingFS) Open(name string) (vfs.File, error) {
	f, err := s.FS.Open(name)
	return syncSkippingFile{f, s.skip}, err
}

type syncSkippingFile struct {
	vfs.File
	skip *atomic.Bool
}

func (f syncSkippingFile) SyncData() error {
	if f.skip.Load() {
		return nil
	}
	return f.File.SyncData()
}

func TestNodeIDsAreSeeded(t *testing.T) {
	var runs [2][2]string
	for i := range runs {
		Run(t, func(t *testing.T) { runs[i] = [2]string{StartNode(t).ID(), StartNode(t).ID()} })
	}
	if runs[0] != runs[1] || runs[0][0] == runs[0][1] {
		t.Errorf("the node IDs of two runs are %v, want the same two distinct IDs", runs)
	}
}

func TestRealTime(t *testing.T) {
	n := StartNode(t)
	db := n.Client()
	appendOne(t, db)
	n.Crash()
	n.Start()
	if got := appendOne(t, db); got != 2 {
		t.Errorf("revision %d after the crash, want 2", got)
	}
}
