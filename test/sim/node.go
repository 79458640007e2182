package sim

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/shard"
)

// node is one member of the group. Only its disk survives a crash.
type node struct {
	id            uint64
	disk          *crashfs.FS
	faults        *faultfs.FS    // wraps disk, to fail in the middle of a write
	shard         *shard.Stepped // nil while the node is down
	pending       []*replica.Write
	skew          time.Duration
	index         *index.Index
	applied       uint64
	offer         *shard.Manifest // a leader's snapshot offer, while the node is far behind
	downUntil     int             // the step until which it stays down
	powerCutStep  int             // the step at which it loses power; 0 if none
	removed       bool            // its directory was lost
	view          cluster.Group   // its last view of the group
	schemaVersion uint64          // the newest schema version that it knows
}

// simLimits returns small limits, so that a short run fills segments and outlasts the deduplication window.
func simLimits() limits.Limits {
	l := limits.Default()
	l.SegmentBytes, l.EntryBytes = 4<<10, 1<<10
	l.IDWindowEvents, l.IDWindow = 200, time.Hour
	return l
}

func (w *simulation) start(n *node) error {
	for {
		err := w.open(n)
		if err == nil {
			break
		}
		opens, err := w.repair(n, err)
		if err != nil {
			return fmt.Errorf("cannot open node %d: %w", n.id, err)
		}
		if !opens {
			return nil
		}
	}
	n.pending = nil
	if n.shard.Truncation() != nil {
		w.stats.Truncations++
	}
	return w.advance(n)
}

func (w *simulation) open(n *node) error {
	// The index is derived data, so start without it and without the tables next to the segments, as if they were
	// deleted.
	mem := vfs.NewMem()
	if err := mem.MkdirAll("data", 0o755); err != nil {
		return err
	}
	ix, err := index.Open(index.Options{Dir: "index", FS: mem, BlockCacheBytes: 1 << 20, HeadsCacheBytes: 1 << 16})
	if err != nil {
		return err
	}
	n.faults = faultfs.New(n.disk)
	s, err := shard.OpenStepped(w.config(n), n.faults, "data", w.voters(), ix)
	if err != nil {
		_ = ix.Close()
		return err
	}
	n.index, n.shard, n.schemaVersion = ix, s, 0
	return nil
}

func (w *simulation) config(n *node) shard.Config {
	c := shard.Config{
		Number: 1, Cluster: "sim", Replica: n.id, Limits: simLimits(),
		Shared:          func() bool { return w.cfg.Seed%2 == 0 }, // half of the runs batch as if the disk were shared
		CatchUpSegments: 1 + int(w.cfg.Seed%3), Salvage: true, NewHistory: w.rng.Uint64, Salt: w.rng.Uint64, Logger: slog.New(slog.NewTextHandler(traceWriter{w, n.id}, &slog.HandlerOptions{ReplaceAttr: withoutTime})),
	}
	if w.cfg.Schemas {
		c.CheckSchemas = w.schemaCheck(n)
	}
	return c
}

// withoutTime removes the timestamp, the only part of a log line that the seed does not determine.
func withoutTime(_ []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

// traceWriter writes a node's log to the trace.
type traceWriter struct {
	w  *simulation
	id uint64
}

func (t traceWriter) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "role=leader") {
		t.w.stats.Elections++
	}
	t.w.trace("  node %d: %s", t.id, strings.TrimSpace(string(p)))
	return len(p), nil
}

func (w *simulation) advance(n *node) error {
	writes, messages, err := n.shard.Advance(w.now.Add(n.skew))
	if err != nil {
		return fmt.Errorf("node %d stopped: %w", n.id, err)
	}
	if m := n.shard.TakeOffer(); m != nil {
		n.offer = m
	}
	n.pending = append(n.pending, writes...)
	w.net = append(w.net, messages...)
	return errors.Join(w.checkSingleLeader(n), w.reads.observe(messages), w.watch(n))
}

// watch compares each newly applied entry with the one previously applied at that index, because committed entries must
// never change.
func (w *simulation) watch(n *node) error {
	s := n.shard.Status()
	if s.Applied <= n.applied {
		return nil
	}
	w.reads.applied = max(w.reads.applied, s.Applied)
	from := n.applied + 1
	if w.cfg.Removals {
		if from = max(from, n.firstIntactEntry()); from > s.Applied {
			return nil
		}
	}
	es, err := n.shard.Entries(from, s.Applied+1)
	if err != nil {
		return w.handleCorruption(n, err)
	}
	for _, e := range es {
		if was, ok := w.seen[e.Index]; ok && (was.Term != e.Term || string(was.Data) != string(e.Data)) {
			return fmt.Errorf("entry %d was committed in term %d, but node %d has it in term %d with different content", e.Index, was.Term, n.id, e.Term)
		}
		w.seen[e.Index] = e
	}
	n.applied = s.Applied
	return nil
}

// store writes a random prefix of the node's pending writes to its disk.
func (w *simulation) store(n *node) error {
	if n.shard == nil || len(n.pending) == 0 {
		return nil
	}
	k := 1 + w.rng.IntN(len(n.pending))
	ws := n.pending[:k]
	n.pending = n.pending[k:]
	if err := n.shard.Store(ws); err != nil {
		return fmt.Errorf("node %d: store: %w", n.id, err)
	}
	n.shard.Wrote(ws)
	return w.advance(n)
}

func (w *simulation) tick(n *node) error {
	w.now = w.now.Add(time.Duration(20+w.rng.IntN(160)) * time.Millisecond)
	if n.shard == nil {
		return nil
	}
	n.shard.Tick()
	return w.advance(n)
}

func (w *simulation) mark(n *node) error {
	if n.shard == nil || len(n.pending) > 0 {
		return nil
	}
	return n.shard.Mark()
}

func (w *simulation) seal(n *node) error {
	if n.shard == nil {
		return nil
	}
	if err := n.shard.Preallocate(); err != nil {
		return err
	}
	before := len(n.index.Ingested())
	if err := n.shard.Seal(); err != nil {
		return fmt.Errorf("node %d: seal: %w", n.id, err)
	}
	w.stats.Sealed += len(n.index.Ingested()) - before
	return nil
}

func (w *simulation) restart(n *node) error {
	if n.shard != nil || n.removed || w.step < n.downUntil && !w.faultsStopped {
		return nil
	}
	w.trace("restart node %d", n.id)
	return w.start(n)
}
