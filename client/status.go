package client

import (
	"cmp"
	"context"
	"strings"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Status is the status of one node.
type Status struct {
	Addr           string        `json:"addr"` // the address that the client uses
	NodeID         string        `json:"node_id"`
	ClusterID      string        `json:"cluster_id"`
	Version        string        `json:"version"`
	Uptime         time.Duration `json:"uptime_nanos"`
	Ready          bool          `json:"ready"`
	Reasons        []string      `json:"reasons,omitempty"` // why the node is not ready, or warnings if it is
	DiskFreeBytes  uint64        `json:"disk_free_bytes"`
	DiskFloorBytes uint64        `json:"disk_floor_bytes"`
	Topics         uint32        `json:"topics"`
	Shards         []ShardStatus `json:"shards"`
}

// ShardStatus is one node's view of a shard.
type ShardStatus struct {
	Shard            uint32 `json:"shard"`
	History          uint64 `json:"history"`
	Role             string `json:"role"`   // leader, follower or candidate
	Leader           string `json:"leader"` // node ID, if known
	Term             uint64 `json:"term"`
	LastIndex        uint64 `json:"last_index"`
	CommitIndex      uint64 `json:"commit_index"`
	AppliedIndex     uint64 `json:"applied_index"`
	LastOffset       uint64 `json:"last_offset"` // offset of the newest event
	Segments         uint64 `json:"segments"`
	UnsealedSegments uint64 `json:"unsealed_segments"`
	LogBytes         uint64 `json:"log_bytes"` // before compression
	IndexBytes       uint64 `json:"index_bytes"`
	LogDiskBytes     uint64 `json:"log_disk_bytes"` // after compression
	// PreallocatedBytes is the space that the log has reserved for future events.
	PreallocatedBytes uint64 `json:"-"`
}

// Status returns the status of the node that the client is using.
func (c *Client) Status(ctx context.Context) (Status, error) {
	addr := ""
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.StatusResponse, error) {
		addr = strings.TrimPrefix(conn.Target(), passthrough)
		return gestav1.NewNodeClient(conn).Status(ctx, &gestav1.StatusRequest{})
	})
	if err != nil {
		return Status{}, err
	}
	s := Status{
		Addr: addr, NodeID: m.GetNodeId(), ClusterID: m.GetClusterId(), Version: m.GetVersion(), Uptime: m.GetUptime().AsDuration(),
		Ready: m.GetReady(), Reasons: m.GetReasons(), DiskFreeBytes: m.GetDiskFreeBytes(), DiskFloorBytes: m.GetDiskFloorBytes(),
		Topics: m.GetTopics(),
	}
	for _, h := range m.GetShards() {
		s.Shards = append(s.Shards, shardStatus(h))
	}
	return s, nil
}

func shardStatus(h *gestav1.ShardStatus) ShardStatus {
	return ShardStatus{
		Shard: h.GetShard(), History: h.GetHistory(), Role: h.GetRole(), Leader: h.GetLeader(), Term: h.GetTerm(),
		LastIndex: h.GetLastIndex(), CommitIndex: h.GetCommitIndex(), AppliedIndex: h.GetAppliedIndex(), LastOffset: h.GetLastOffset(),
		Segments: h.GetSegments(), UnsealedSegments: h.GetUnsealedSegments(), LogBytes: h.GetLogBytes(), IndexBytes: h.GetIndexBytes(),
		LogDiskBytes: cmp.Or(h.GetLogDiskBytes(), h.GetLogBytes()), PreallocatedBytes: h.GetPreallocatedBytes(),
	}
}
