package gateway

import (
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/errs"
)

// Cluster serves the cluster admin API. The gateway first validates whatever it can without cluster state. A draining
// node still accepts cluster changes, because they may concern the drain.
type Cluster interface {
	gestav1.ClusterServer
	// Ready reports whether this node has caught up and can serve calls. The strings are the reasons if it cannot, and
	// warnings otherwise.
	Ready() (bool, []string)
}

// Node states.
const (
	NodeReady    = "ready"
	NodeNotReady = "not_ready"
	NodeDraining = "draining"
	NodeStopping = "stopping"
	NodeSilent   = "silent" // no message received for several seconds
)

// checkRequest rejects cluster requests that are invalid regardless of cluster state.
func checkRequest(request proto.Message) error {
	switch q := request.(type) {
	case *gestav1.ClusterAddRequest:
		if q.GetNodeId() != "" && q.GetPeerAddress() == "" {
			return errs.New(errs.Invalid, "a peer address is required for node %s", q.GetNodeId()).With("field", "peer_address")
		}
		return checkNode(q)
	case *gestav1.ClusterRemoveRequest:
		return checkNode(q)
	case *gestav1.ClusterDrainRequest:
		return checkNode(q)
	case *gestav1.ClusterTransferRequest:
		return checkNode(q)
	case *gestav1.MoveShardRequest:
		return checkMove(q)
	case *gestav1.AddShardRequest:
		if q.GetFactor() != 0 {
			return checkFactor(q.GetFactor())
		}
	case *gestav1.ReplicateShardRequest:
		if err := checkShard(q.GetShard()); err != nil {
			return err
		}
		return checkFactor(q.GetFactor())
	}
	return nil
}

func checkNode(q interface{ GetNodeId() string }) error {
	if q.GetNodeId() == "" {
		return errs.New(errs.Invalid, "a node ID is required").With("field", "node_id")
	}
	return nil
}

func checkMove(q *gestav1.MoveShardRequest) error {
	for _, end := range []struct{ field, node string }{{"from_node_id", q.GetFromNodeId()}, {"to_node_id", q.GetToNodeId()}} {
		if end.node == "" {
			return errs.New(errs.Invalid, "both the source and the destination node are required").With("field", end.field)
		}
	}
	return checkShard(q.GetShard())
}

func checkShard(shard uint32) error {
	if shard == 0 {
		return errs.New(errs.Invalid, "a shard number is required; shard 0 is the meta group, which runs on every node").With("field", "shard")
	}
	return nil
}

func checkFactor(factor uint32) error {
	switch factor {
	case 1, 3, 5:
		return nil
	}
	return errs.New(errs.Invalid, "factor is %d, but must be 1, 3 or 5: an even number of replicas adds no fault tolerance", factor).
		With("field", "factor")
}
