package cluster

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/vfs"
)

const (
	// catchUpRateBusy limits this node's segment fetches, in bytes per second across all shards, while clients are
	// appending anywhere in the cluster. It leaves most of the CPU and of a typical disk to appends and heartbeats. On
	// a slower disk, at most two chunks are queued ahead of them; see vfs.Push.
	catchUpRateBusy = 128 << 20
	// catchUpRateIdle is the limit while the cluster is idle. It leaves heartbeats enough CPU and bandwidth on a fast
	// network.
	catchUpRateIdle = 1 << 30
	// idleAppendRate is the number of appends per second up to which the cluster counts as idle. It covers the server's
	// own writes and an occasional client.
	idleAppendRate = 50
)

// catchUpRate returns the rate limit for segment fetches, based on the load that the nodes last reported.
func catchUpRate(nodes []Node) int64 {
	appends := 0.0
	for _, n := range nodes {
		appends += n.Health.Load.Appends
	}
	if appends > idleAppendRate {
		return catchUpRateBusy
	}
	return catchUpRateIdle
}

// peerSource fetches segments from another replica.
type peerSource struct {
	t     Transport
	to    uint64
	group uint32
}

// Fetch streams a file, starting at the given byte offset.
func (s peerSource) Fetch(ctx context.Context, file string, from int64, take func([]byte) error) error {
	return s.t.Fetch(ctx, s.to, s.group, file, from, take)
}

// installResult reports to a leader whether a replica installed the snapshot that it offered.
type installResult struct {
	Shard   uint32 `json:"shard"`
	Replica uint64 `json:"replica"`
	OK      bool   `json:"ok"`
}

// onSnapshotOffer starts catching up from segments when the local replica is too far behind for log replication. An
// offer that arrives while the shard's directory is claimed is dropped; the leader repeats it.
func (h *Host) onSnapshotOffer(number uint32, m shard.Manifest) {
	if !h.claim(number) {
		return
	}
	h.running.Go(func() {
		err := h.catchUp(number, m)
		if err != nil {
			h.o.Logger.Warn("failed to catch up from segments; retrying", "shard", number, "error", err)
		}
		h.unclaim(number)
		h.reportInstalled(m.Sender, installResult{number, h.id.Replica, err == nil})
	})
}

// claim takes exclusive use of a shard's directory for an operation that changes it as a whole. It returns false if the
// directory is already claimed or the host is closing.
func (h *Host) claim(number uint32) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.claimed[number] || h.context.Err() != nil {
		return false
	}
	h.claimed[number] = true
	return true
}

func (h *Host) unclaim(number uint32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.claimed, number)
}

func (h *Host) isClaimed(number uint32) bool {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.claimed[number]
}

// catchUp fetches the segments in the manifest while the replica keeps running, then installs them and reopens the
// replica.
func (h *Host) catchUp(number uint32, m shard.Manifest) error {
	o := h.shardOptions(number)
	h.o.Logger.Info("replica is far behind; fetching segments", "shard", number, "segments", len(m.Segments), "from", h.name(m.Sender))
	sources := []shard.Source{peerSource{h.o.Transport, m.Sender, number}}
	for _, id := range h.OthersOf(number) {
		if id != m.Sender {
			sources = append(sources, peerSource{h.o.Transport, id, number})
		}
	}
	if err := shard.Fetch(h.context, shard.FetchOptions{FS: o.FS, Dir: o.Dir, Manifest: m, Sources: sources, Pace: h.catchUpLimiter}); err != nil {
		return err
	}
	if err := h.closeReplica(number); err != nil {
		return err
	}
	_, err := shard.Install(o.Config, o.FS, o.Dir, m)
	sh, _ := h.meta.Shard(number)
	if e := h.openShard(sh); e != nil {
		return e
	}
	if err == nil {
		h.o.Logger.Info("replica caught up from segments", "shard", number, "index", m.Index)
	}
	return err
}

// OthersOf returns the replicas of a shard other than this node's.
func (h *Host) OthersOf(number uint32) []uint64 {
	s, _ := h.meta.Shard(number)
	return slices.DeleteFunc(slices.Clone(s.Replicas), func(id uint64) bool { return id == h.id.Replica })
}

func (h *Host) reportInstalled(leader uint64, in installResult) {
	if err := h.callWithTimeout(h.context, callTimeout, leader, methodInstalled, in, nil); err != nil {
		h.o.Logger.Debug("failed to report installed segments to the leader; it will offer them again", "error", err)
	}
}

func (h *Host) handleInstalled(_ context.Context, body []byte) (any, error) {
	in, err := decode[installResult](body)
	if s := h.Local(in.Shard); err == nil && s != nil {
		s.ReportSnapshot(in.Replica, in.OK)
	}
	return struct{}{}, err
}

// SnapshotLost reports that a snapshot offer did not reach a replica.
func (h *Host) SnapshotLost(group uint32, to uint64) {
	if group == metaGroup {
		if m, err := h.openedMeta(); err == nil {
			m.ReportSnapshot(to, false)
		}
		return
	}
	if s := h.Local(group); s != nil {
		s.ReportSnapshot(to, false)
	}
}

// File is a sealed segment of a local shard, opened for a peer to fetch.
type File struct {
	vfs.File
	Bytes int64
	// Digest is the hash of the segment's content.
	Digest [32]byte
}

// OpenFile opens a sealed segment, or its index table, by file name.
func (h *Host) OpenFile(number uint32, name string) (*File, error) {
	s := h.Local(number)
	if s == nil {
		return nil, errs.New(errs.Unavailable, "node %s has no replica of shard %d", h.o.Self.Node, number)
	}
	o := h.o.Shard(number)
	for _, seg := range s.Segments() {
		if !seg.Sealed || name != seg.Name && name != filepath.Base(shard.IndexFile("", seg.First)) {
			continue
		}
		f, err := shard.OpenSegment(o.FS, o.Dir, number, name)
		if err != nil {
			return nil, err
		}
		size, err := f.Size()
		return &File{File: f, Bytes: size, Digest: seg.Digest}, err
	}
	return nil, errs.New(errs.NotFound, "shard %d has no sealed segment %s on node %s", number, name, h.o.Self.Node)
}
