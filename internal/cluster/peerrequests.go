package cluster

import (
	"context"
	"path/filepath"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// Deliver passes Raft messages to a group's local replica. It drops them if there is none.
func (rs *replicaSet) Deliver(group uint32, ms []*pb.Message) {
	if group == metaGroup {
		if m, err := rs.roster.openedMeta(); err == nil {
			m.Deliver(ms)
		}
		return
	}
	if s := rs.Local(group); s != nil {
		s.Deliver(ms)
	}
}

// Unreachable reports that messages to a replica may have been lost.
func (rs *replicaSet) Unreachable(group uint32, to uint64) {
	if group == metaGroup {
		if m, err := rs.roster.openedMeta(); err == nil {
			m.Unreachable(to)
		}
		return
	}
	if s := rs.Local(group); s != nil {
		s.Unreachable(to)
	}
}

// SnapshotLost reports that a snapshot offer did not reach a replica.
func (rs *replicaSet) SnapshotLost(group uint32, to uint64) {
	if group == metaGroup {
		if m, err := rs.roster.openedMeta(); err == nil {
			m.ReportSnapshot(to, false)
		}
		return
	}
	if s := rs.Local(group); s != nil {
		s.ReportSnapshot(to, false)
	}
}

// Submit accepts commits that a peer forwarded to this node as the shard's leader. They are never forwarded again: if
// this node is not the leader, the peer retries.
func (rs *replicaSet) Submit(number uint32, calls []*event.Call) {
	if s := rs.Local(number); s != nil && s.Running() {
		if s.Leader() == rs.roster.self {
			s.Submit(calls)
			return
		}
	}
	for _, c := range calls {
		c.Err = errs.New(errs.NoLeader, "node %s is not the leader of shard %d; nothing was written, retry", rs.o.Self.Node, number)
		c.Done(c)
	}
}

// Read reads from the local replica on behalf of a peer that has none.
func (rs *replicaSet) Read(ctx context.Context, number uint32, spec event.ReadSpec) (event.Reader, error) {
	s := rs.Local(number)
	if s == nil {
		return nil, errs.New(errs.NoLeader, "node %s has no replica of shard %d; retry", rs.o.Self.Node, number)
	}
	return s.Read(ctx, spec)
}

// File is a sealed segment of a local shard, opened for a peer to fetch.
type File struct {
	vfs.File
	Bytes int64
	// Digest is the hash of the segment's content.
	Digest [32]byte
}

// OpenFile opens a sealed segment, or its index table, by file name.
func (rs *replicaSet) OpenFile(number uint32, name string) (*File, error) {
	s := rs.Local(number)
	if s == nil {
		return nil, errs.New(errs.Unavailable, "node %s has no replica of shard %d", rs.o.Self.Node, number)
	}
	o := rs.o.Shard(number)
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
	return nil, errs.New(errs.NotFound, "shard %d has no sealed segment %s on node %s", number, name, rs.o.Self.Node)
}

// handleInstalled serves methodInstalled: it passes the result of a follower's catch-up to the local leader.
func (rs *replicaSet) handleInstalled(_ context.Context, in installResult) (struct{}, error) {
	if s := rs.Local(in.Shard); s != nil {
		s.ReportSnapshot(in.Replica, in.OK)
	}
	return struct{}{}, nil
}

// handleDigests serves methodDigests: it lists the local replica's sealed segments with their hashes, for a peer's
// scrubber to compare.
func (rs *replicaSet) handleDigests(_ context.Context, q shardRequest) ([]shard.SealedSegment, error) {
	s := rs.Local(q.Shard)
	if s == nil {
		return nil, errs.New(errs.Unavailable, "node %s has no replica of shard %d", rs.o.Self.Node, q.Shard)
	}
	segments := []shard.SealedSegment{}
	for _, seg := range s.Segments() {
		if seg.Sealed {
			segments = append(segments, shard.SealedSegment{First: seg.First, Last: seg.Last, Bytes: seg.Bytes, Generation: seg.Generation, Digest: seg.Digest})
		}
	}
	return segments, nil
}

// handleOffer serves methodOffer: it returns a manifest of the local replica's sealed segments, from which a peer can
// repair its own.
func (rs *replicaSet) handleOffer(_ context.Context, q shardRequest) ([]byte, error) {
	s := rs.Local(q.Shard)
	if s == nil {
		return nil, errs.New(errs.Unavailable, "node %s has no replica of shard %d", rs.o.Self.Node, q.Shard)
	}
	m, err := s.Manifest()
	if err != nil {
		return nil, err
	}
	return m.Encode(), nil
}

// handleProbeReplica serves methodProbeReplica. It succeeds only if the local replica of the group is intact.
func (rs *replicaSet) handleProbeReplica(_ context.Context, q shardRequest) (struct{}, error) {
	if !rs.hasIntactReplica(q.Shard) {
		return struct{}{}, errs.New(errs.Unavailable, "the replica of %s on node %s is stopped, or has lost the end of its log and is still catching up", groupName(q.Shard), rs.o.Self.Node)
	}
	return struct{}{}, nil
}

// hasIntactReplica reports whether this node runs a replica of the group that still has every entry that it
// acknowledged. A replica that may have lost the end of its log, for example to corruption, could need the very node
// that is being removed to get those entries back.
func (rs *replicaSet) hasIntactReplica(group uint32) bool {
	if group == metaGroup {
		m, err := rs.roster.openedMeta()
		if err != nil {
			return false
		}
		runs, _ := m.Ready()
		return runs && m.Status().VotingRestriction.UpTo == 0
	}
	s := rs.Local(group)
	return s != nil && s.Running() && s.Status().VotingRestriction.UpTo == 0
}
