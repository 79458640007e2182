package clusteradmin

import (
	"net"
	"strconv"
	"strings"
	"unicode"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// checkAdd rejects a request that lacks the node ID or the peer address.
func checkAdd(q *gestav1.ClusterAddRequest) error {
	if q.GetNodeId() != "" && q.GetPeerAddress() == "" {
		return errs.New(errs.Invalid, "a peer address is required for node %s", q.GetNodeId()).With("field", "peer_address")
	}
	return requireNode(q.GetNodeId())
}

// requireNode rejects an empty node ID.
func requireNode(id string) error {
	if id == "" {
		return errs.New(errs.Invalid, "a node ID is required").With("field", "node_id")
	}
	return nil
}

// checkPeerAddress rejects an address that other nodes could not connect to.
func checkPeerAddress(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	n, portErr := strconv.Atoi(port)
	ip, why := net.ParseIP(host), ""
	switch {
	case err != nil, strings.ContainsFunc(host, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) || r == '/' }):
		why = "expected HOST:PORT, for example 10.0.0.4:7090"
	case host == "", ip != nil && ip.IsUnspecified():
		why = "the host must be an address that other nodes can connect to"
	case portErr != nil, n < 1, n > 65535:
		why = "the port must be a number from 1 to 65535"
	default:
		return nil
	}
	return errs.New(errs.Invalid, "invalid peer_address %q: %s", addr, why).With("field", "peer_address")
}

// checkMove rejects a request that lacks the source node, the destination node or the shard.
func checkMove(q *gestav1.MoveShardRequest) error {
	for _, end := range []struct{ field, node string }{{"from_node_id", q.GetFromNodeId()}, {"to_node_id", q.GetToNodeId()}} {
		if end.node == "" {
			return errs.New(errs.Invalid, "both the source and the destination node are required").With("field", end.field)
		}
	}
	return requireShard(q.GetShard())
}

// requireShard rejects shard 0, which is also the value of an unset field.
func requireShard(shard uint32) error {
	if shard == 0 {
		return errs.New(errs.Invalid, "a shard number of 1 or higher is required; shard 0 is the meta group, which runs on every node").With("field", "shard")
	}
	return nil
}

// checkFactor rejects an unsupported replication factor.
func checkFactor(factor uint32) error {
	switch factor {
	case 1, 3, 5:
		return nil
	}
	return errs.New(errs.Invalid, "factor is %d, but must be 1, 3 or 5: an even number of replicas adds no fault tolerance", factor).
		With("field", "factor")
}
