package cluster

import (
	"context"
	"encoding/json"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/shard"
)

// Methods of the RPCs between nodes.
var (
	methodProbe        = peer.NewMethod[probeInfo, probeInfo]("cluster.probe")
	methodJoin         = peer.NewMethod[joinRequest, joinResponse]("cluster.join")
	methodPropose      = peer.NewMethod[json.RawMessage, proposeResponse]("cluster.propose") // a meta command
	methodRemove       = peer.NewMethod[removeRequest, struct{}]("cluster.remove")
	methodTransfer     = peer.NewMethod[transferRequest, struct{}]("cluster.transfer")
	methodRemovalLock  = peer.NewMethod[removalLockRequest, []replica.Member]("cluster.spare")
	methodProbeReplica = peer.NewMethod[shardRequest, struct{}]("cluster.runs")
	methodMetaState    = peer.NewMethod[struct{}, json.RawMessage]("cluster.lend")

	methodInstalled    = peer.NewMethod[installResult, struct{}]("shard.installed")
	methodDigests      = peer.NewMethod[shardRequest, []shard.SealedSegment]("shard.digests")
	methodOffer        = peer.NewMethod[shardRequest, []byte]("shard.offer") // an encoded shard.Manifest
	methodSurvivorInfo = peer.NewMethod[shardRequest, survivorInfo]("shard.remnant")
)

// callTimeout limits one RPC to a node.
const callTimeout = 2 * time.Second

// shardRequest is the request of the RPCs whose only argument is a group number.
type shardRequest struct {
	Shard uint32 `json:"shard"`
}

// peerRPC sends this package's RPCs. It also finds the meta group's leader for the RPCs that must run there. It does
// not change after New.
type peerRPC struct {
	o      *Options
	roster *roster
	health *healthTracker

	local *peer.Mux // serves the RPCs that this node sends to itself
}

// node returns the function that sends RPCs to a node, which may be this one.
func (c *peerRPC) node(id uint64) peer.Sender {
	if id == c.roster.self {
		return c.local.Serve
	}
	return peer.To(c.o.Transport, id)
}

// addr returns the function that sends RPCs to the node at an address, which need not be a member. They time out after
// callTimeout.
func (c *peerRPC) addr(addr string) peer.Sender {
	return peer.Sender(func(ctx context.Context, method string, body []byte) ([]byte, error) {
		return c.o.Transport.CallAddr(ctx, addr, method, body)
	}).WithTimeout(callTimeout)
}

// sender returns the function through which a group's local replica sends Raft messages.
func (c *peerRPC) sender(group uint32) func([]*pb.Message) {
	return func(ms []*pb.Message) { c.o.Transport.Send(group, ms) }
}
