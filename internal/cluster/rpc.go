package cluster

import (
	"context"
	"encoding/json"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Methods of the RPCs between nodes, with their request and response types.
const (
	methodProbe        = "cluster.probe"    // probeInfo → probeInfo
	methodJoin         = "cluster.join"     // joinRequest → joinResponse
	methodPropose      = "cluster.propose"  // a meta command → proposeResponse
	methodRemove       = "cluster.remove"   // removeRequest → empty
	methodTransfer     = "cluster.transfer" // transferRequest → empty
	methodRemovalLock  = "cluster.spare"    // removalLockRequest → []replica.Member
	methodProbeReplica = "cluster.runs"     // shardRequest → empty
	methodMetaState    = "cluster.lend"     // empty → the meta group's state

	methodInstalled    = "shard.installed" // installResult → empty
	methodDigests      = "shard.digests"   // shardRequest → []shard.Piece
	methodOffer        = "shard.offer"     // shardRequest → an encoded shard.Manifest
	methodSurvivorInfo = "shard.remnant"   // shardRequest → survivorInfo
)

// callTimeout limits one RPC to a node.
const callTimeout = 2 * time.Second

// shardRequest is the request of the RPCs whose only argument is a group number.
type shardRequest struct {
	Shard uint32 `json:"shard"`
}

// rpcHandler serves one RPC method. It takes the JSON request and returns the response to encode.
type rpcHandler func(ctx context.Context, body []byte) (any, error)

// peerRPC sends this package's RPCs and dispatches incoming ones to the components that serve them. It also finds the
// meta group's leader for the RPCs that must run there. It does not change after New.
type peerRPC struct {
	o      *Options
	roster *roster
	health *healthTracker

	handlers map[string]rpcHandler // by method
}

// Call serves a peer's RPC. It returns handled == false if the method does not belong to this package.
func (c *peerRPC) Call(ctx context.Context, method string, body []byte) (response []byte, handled bool, err error) {
	serve, ok := c.handlers[method]
	if !ok {
		return nil, false, nil
	}
	got, err := serve(ctx, body)
	if err != nil {
		return nil, true, err
	}
	response, err = json.Marshal(got)
	return response, true, err
}

// call sends an RPC to a node, which may be this one, and decodes the reply into response unless that is nil.
func (c *peerRPC) call(ctx context.Context, to uint64, method string, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	if to == c.roster.self {
		body, _, err = c.Call(ctx, method, body)
	} else {
		body, err = c.o.Transport.Call(ctx, to, method, body)
	}
	if err != nil || response == nil {
		return err
	}
	return json.Unmarshal(body, response)
}

// callWithTimeout is like call, but gives up after limit.
func (c *peerRPC) callWithTimeout(ctx context.Context, limit time.Duration, to uint64, method string, request, response any) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return c.call(ctx, to, method, request, response)
}

// callAddr sends an RPC to the node at an address, which need not be a member, and decodes the reply into response. It
// gives up after callTimeout.
func (c *peerRPC) callAddr(ctx context.Context, addr, method string, request, response any) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	got, err := c.o.Transport.CallAddr(ctx, addr, method, body)
	if err != nil {
		return err
	}
	return json.Unmarshal(got, response)
}

// decode parses the JSON request of an RPC. A malformed request results in errs.Invalid.
func decode[T any](body []byte) (v T, err error) {
	if err := json.Unmarshal(body, &v); err != nil {
		return v, errs.New(errs.Invalid, "cannot decode peer request: %w", err)
	}
	return v, nil
}

// sender returns the function through which a group's local replica sends Raft messages.
func (c *peerRPC) sender(group uint32) func([]*pb.Message) {
	return func(ms []*pb.Message) { c.o.Transport.Send(group, ms) }
}
