package cluster

import (
	"context"
	"encoding/json"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

// proposeResponse identifies the log entry that holds a proposed change.
type proposeResponse struct {
	Index uint64 `json:"index"`
}

// handlePropose serves methodPropose: it proposes a meta command that a follower forwarded to this node.
func (c *peerRPC) handlePropose(ctx context.Context, body json.RawMessage) (proposeResponse, error) {
	m, err := c.roster.openedMeta()
	if err != nil {
		return proposeResponse{}, err
	}
	index, err := m.Propose(ctx, body)
	return proposeResponse{index}, err
}

// proposeAt forwards a meta command to the given leader and returns the index of its log entry. If leader is 0, it
// looks the leader up.
func (c *peerRPC) proposeAt(ctx context.Context, leader uint64, payload []byte) (uint64, error) {
	var p proposeResponse
	var err error
	if leader == 0 {
		leader, err = c.metaLeader()
	}
	if err == nil {
		p, err = methodPropose.Send(ctx, c.node(leader), payload)
	}
	return p.Index, err
}

// metaLeader returns the meta group's leader. If the local replica has stopped, it uses the other nodes' health
// reports.
func (c *peerRPC) metaLeader() (uint64, error) {
	leader, reason := c.roster.meta.Status().Leader, c.roster.meta.Stopped()
	if reason != nil && c.roster.IsSingleNode() {
		return 0, errs.New(errs.Unavailable, "meta group has stopped; nothing was changed, restart the node (%w)", reason)
	}
	if reason != nil {
		leader = c.health.remoteLeader(metaGroup)
	}
	if leader == 0 {
		return 0, errs.New(errs.NoLeader, "cluster has no leader; retry. If this persists, start the stopped nodes, or see gesta recover if they are permanently lost")
	}
	return leader, nil
}

// fetchMetaState fetches the meta group's state from its leader, for use while the local replica is stopped.
func (c *peerRPC) fetchMetaState(ctx context.Context) ([]byte, error) {
	leader, err := c.metaLeader()
	if err != nil {
		return nil, err
	}
	return methodMetaState.Send(ctx, c.node(leader).WithTimeout(callTimeout), struct{}{})
}

// handleMetaState serves methodMetaState: it returns the meta group's state to a node whose own replica has stopped.
func (c *peerRPC) handleMetaState(ctx context.Context, _ struct{}) (json.RawMessage, error) {
	m, err := c.roster.openedMeta()
	if err != nil {
		return nil, err
	}
	return m.EncodeState(ctx)
}

// retryAtLeader sends an RPC with an empty JSON response to the meta group's leader, which may be this node. It waits
// for a leader as long as a meta proposal would.
func (c *peerRPC) retryAtLeader(ctx context.Context, method string, body []byte) ([]byte, error) {
	for startedAt, outcomeUnknown := time.Now(), false; ; {
		response, err := c.callLeader(ctx, method, body)
		switch errs.CodeOf(err) {
		case errs.NoLeader:
			if !outcomeUnknown && time.Since(startedAt) > meta.LeaderTimeout {
				return nil, err
			}
		case errs.UnknownOutcome: // the request is safe to repeat
			outcomeUnknown = true
		case errs.NotFound:
			if outcomeUnknown {
				return []byte("{}"), nil // an earlier attempt succeeded
			}
			return nil, err
		case "":
			return response, nil
		default:
			if outcomeUnknown {
				return nil, errOutcomeUnknown(err)
			}
			return nil, err
		}
		if retry.Sleep(ctx, reconcileInterval) != nil {
			if outcomeUnknown {
				return nil, errOutcomeUnknown(err)
			}
			return nil, err
		}
	}
}

// errOutcomeUnknown returns the error for a change whose last attempt was rejected after an earlier attempt went
// unanswered.
func errOutcomeUnknown(err error) error {
	return errs.New(errs.UnknownOutcome, "the change may have been applied; check the cluster status before retrying (%w)", err)
}

// callLeader sends an RPC to the meta group's leader once. An unreachable leader results in
// errs.NoLeader.
func (c *peerRPC) callLeader(ctx context.Context, method string, body []byte) ([]byte, error) {
	if _, err := c.roster.openedMeta(); err != nil {
		return nil, err
	}
	leader, err := c.metaLeader()
	if err != nil {
		return nil, err
	}
	response, err := c.node(leader)(ctx, method, body)
	// The leader is down or stopping, so another will be elected.
	if leader != c.roster.self && errs.CodeOf(err) == errs.Unavailable {
		err = errs.New(errs.NoLeader, "cluster leader is unreachable; retry (%w)", err)
	}
	return response, err
}
