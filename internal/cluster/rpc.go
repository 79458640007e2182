package cluster

import (
	"context"
	"encoding/json"
	"maps"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/meta"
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

// proposeResponse identifies the log entry that holds a proposed change.
type proposeResponse struct {
	Index uint64 `json:"index"`
}

// Call serves a peer's RPC. It returns handled == false if the method does not belong to this package.
func (h *Host) Call(ctx context.Context, method string, body []byte) (response []byte, handled bool, err error) {
	serve, ok := map[string]func(context.Context, []byte) (any, error){
		methodProbe: h.handleProbe, methodJoin: h.handleJoin, methodPropose: h.handlePropose, methodRemove: h.handleRemove, methodTransfer: h.handleTransfer, methodRemovalLock: h.handleRemovalLock, methodProbeReplica: h.handleProbeReplica, methodMetaState: h.handleMetaState,
		methodInstalled: h.handleInstalled, methodDigests: h.handleDigests, methodOffer: h.handleOffer, methodSurvivorInfo: h.handleSurvivorInfo,
	}[method]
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
func (h *Host) call(ctx context.Context, to uint64, method string, request, response any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	if to == h.id.Replica {
		body, _, err = h.Call(ctx, method, body)
	} else {
		body, err = h.o.Transport.Call(ctx, to, method, body)
	}
	if err != nil || response == nil {
		return err
	}
	return json.Unmarshal(body, response)
}

// callWithTimeout is like call, but gives up after limit.
func (h *Host) callWithTimeout(ctx context.Context, limit time.Duration, to uint64, method string, request, response any) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return h.call(ctx, to, method, request, response)
}

func decode[T any](body []byte) (v T, err error) {
	if err := json.Unmarshal(body, &v); err != nil {
		return v, errs.New(errs.Invalid, "cannot decode peer request: %w", err)
	}
	return v, nil
}

func (h *Host) handleProbe(_ context.Context, body []byte) (any, error) {
	p, err := decode[probeInfo](body)
	if err == nil {
		h.recordAddrs(&p)
	}
	return h.probeInfo(), err
}

// probeInfo returns this node's description of itself for a probe.
func (h *Host) probeInfo() probeInfo {
	h.mu.RLock()
	p := probeInfo{Node: h.o.Self.Node, Replica: h.id.Replica, Cluster: h.id.Cluster, Founders: h.id.Founders, Initial: h.initial(), Chosen: h.chosen, Members: maps.Clone(h.knownAddrs)}
	h.mu.RUnlock()
	if m, err := h.openedMeta(); err == nil {
		for _, o := range m.Members() {
			p.Members[o.Replica], _ = h.Addr(o.Replica)
		}
		if len(p.Founders) == 0 {
			p.Founders = []Founder{h.selfAsFounder()}
		}
	}
	p.Members[p.Replica] = h.o.Self.Peer // may differ from the registered address
	return p
}

func (h *Host) handleJoin(ctx context.Context, body []byte) (any, error) {
	j, err := decode[joinRequest](body)
	if err != nil {
		return nil, err
	}
	m, err := h.openedMeta()
	if err != nil {
		return nil, err
	}
	if h.recovering.Load() {
		return nil, errs.New(errs.Unavailable, "node %s is completing a forced recovery and cannot accept new members yet; retry", h.o.Self.Node)
	}
	p := h.probeInfo()
	if j.Cluster != "" && j.Cluster != p.Cluster {
		return nil, errForeignCluster(j.Member.Node, j.Cluster, p.Cluster).With("field", "join")
	}
	if err := h.checkFoundersRegistered(); err != nil {
		return nil, err
	}
	if err := h.checkJoin(m, &j); err != nil {
		return nil, err
	}
	// Otherwise the new node would serve unauthenticated callers until it learned that access control is enforced.
	if err := m.BeginClosed(ctx); err != nil {
		return nil, err
	}
	if err := m.PutMember(ctx, j.Member); err != nil {
		return nil, err
	}
	return joinResponse{Cluster: p.Cluster, Founders: p.Founders, Members: p.Members}, nil
}

func errForeignCluster(node, theirs, ours string) *errs.Error {
	return errs.New(errs.Invalid, "node %s belongs to cluster %s, not %s; to move a node to another cluster, start it with an empty data directory", node, theirs, ours)
}

// checkJoin validates a joining node against the name and address with which it was added. Current and former members
// are left for the meta group to validate.
func (h *Host) checkJoin(m *meta.Meta, j *joinRequest) error {
	o := &j.Member
	_, known := m.Member(o.Replica)
	_, gone := m.Gone(o.Replica)
	if _, taken := h.member(o.Node); known || gone || taken {
		return nil
	}
	e, expected := m.IsExpected(o.Node)
	switch who := m.At(o.Peer); {
	case expected && e.Peer != o.Peer:
		return errs.New(errs.Invalid, "node %s was added with address %s but advertises %s; start it with --peer-advertise %s, or add it again with the correct address", o.Node, e.Peer, o.Peer, e.Peer).With("field", "peer_advertise")
	case who != "" && who != o.Node:
		return errs.New(errs.Exists, "address %s is already used by node %s; start node %s with a different --peer-advertise, or remove the existing node first (gesta cluster remove %s)", o.Peer, who, o.Node, who).With("node", who)
	case j.Wait && !expected:
		return errs.New(errs.Unavailable, "node %s is waiting to be added; run: gesta cluster add %s=%s", o.Node, o.Node, o.Peer).With("node", o.Node)
	}
	return nil
}

// Absent returns the founders that have neither registered nor been removed.
func (h *Host) Absent() (absent []Founder) {
	for _, f := range h.identity().Founders {
		_, known := h.meta.Member(f.Replica)
		if _, gone := h.meta.Gone(f.Replica); !known && !gone {
			absent = append(absent, f)
		}
	}
	return absent
}

// checkFoundersRegistered blocks joins until every founder has registered, so that a new node cannot take a founder's
// name.
func (h *Host) checkFoundersRegistered() error {
	for _, f := range h.Absent() {
		return errs.New(errs.Unavailable, "initial member %s (%s) has not started since the cluster was bootstrapped; start it, or remove it if its data directory is lost (gesta cluster remove %s)", f.Node, f.Peer, f.Node).With("node", f.Node)
	}
	return nil
}

func (h *Host) handlePropose(ctx context.Context, body []byte) (any, error) {
	m, err := h.openedMeta()
	if err != nil {
		return nil, err
	}
	index, err := m.Propose(ctx, body)
	return proposeResponse{index}, err
}

// proposeAt forwards a meta command to the given leader. If leader is 0, it looks the leader up.
func (h *Host) proposeAt(ctx context.Context, leader uint64, payload []byte) (uint64, error) {
	var p proposeResponse
	var err error
	if leader == 0 {
		leader, err = h.metaLeader()
	}
	if err == nil {
		err = h.call(ctx, leader, methodPropose, json.RawMessage(payload), &p)
	}
	return p.Index, err
}

// metaLeader returns the meta group's leader. If the local replica has stopped, it uses the other nodes' health
// reports.
func (h *Host) metaLeader() (uint64, error) {
	leader, reason := h.meta.Status().Leader, h.meta.Stopped()
	if reason != nil && h.Alone() {
		return 0, errs.New(errs.Unavailable, "meta group has stopped; nothing was changed, restart the node (%w)", reason)
	}
	if reason != nil {
		leader = h.remoteLeader(metaGroup)
	}
	if leader == 0 {
		return 0, errs.New(errs.NoLeader, "cluster has no leader; retry. If this persists, start the stopped nodes, or see gesta recover if they are permanently lost")
	}
	return leader, nil
}

// fetchMetaState fetches the meta group's state from its leader, for use while the local replica is stopped.
func (h *Host) fetchMetaState(ctx context.Context) ([]byte, error) {
	leader, err := h.metaLeader()
	if err != nil {
		return nil, err
	}
	var state json.RawMessage
	err = h.callWithTimeout(ctx, callTimeout, leader, methodMetaState, struct{}{}, &state)
	return state, err
}

func (h *Host) handleMetaState(ctx context.Context, _ []byte) (any, error) {
	m, err := h.openedMeta()
	if err != nil {
		return nil, err
	}
	state, err := m.Lend(ctx)
	return json.RawMessage(state), err
}

// retryAtLeader sends an RPC to the meta group's leader, which may be this node. It waits for a leader as long as a
// meta proposal would.
func (h *Host) retryAtLeader(ctx context.Context, method string, request any) error {
	for began, outcomeUnknown := time.Now(), false; ; {
		err := h.callLeader(ctx, method, request)
		switch errs.CodeOf(err) {
		case errs.NoLeader:
			if !outcomeUnknown && time.Since(began) > meta.LeaderTimeout {
				return err
			}
		case errs.UnknownOutcome: // the request is safe to repeat
			outcomeUnknown = true
		case errs.NotFound:
			if outcomeUnknown {
				return nil // an earlier attempt succeeded
			}
			return err
		case "":
			return nil
		default:
			if outcomeUnknown {
				return errOutcomeUnknown(err)
			}
			return err
		}
		select {
		case <-ctx.Done():
			if outcomeUnknown {
				return errOutcomeUnknown(err)
			}
			return err
		case <-time.After(reconcileInterval):
		}
	}
}

// errOutcomeUnknown returns the error for a change whose last attempt was rejected after an earlier attempt went
// unanswered.
func errOutcomeUnknown(err error) error {
	return errs.New(errs.UnknownOutcome, "the change may have been applied; check the cluster status before retrying (%w)", err)
}

func (h *Host) callLeader(ctx context.Context, method string, request any) error {
	if _, err := h.openedMeta(); err != nil {
		return err
	}
	leader, err := h.metaLeader()
	if err != nil {
		return err
	}
	err = h.call(ctx, leader, method, request, nil)
	// The leader is down or stopping, so another will be elected.
	if leader != h.id.Replica && errs.CodeOf(err) == errs.Unavailable {
		err = errs.New(errs.NoLeader, "cluster leader is unreachable; retry (%w)", err)
	}
	return err
}

// Submit accepts commits that a peer forwarded to this node as the shard's leader. They are never forwarded again: if
// this node is not the leader, the peer retries.
func (h *Host) Submit(number uint32, calls []*event.Call) {
	if s := h.Local(number); s != nil && s.Running() {
		if s.Leader() == h.id.Replica {
			s.Submit(calls)
			return
		}
	}
	for _, c := range calls {
		c.Err = errs.New(errs.NoLeader, "node %s is not the leader of shard %d; nothing was written, retry", h.o.Self.Node, number)
		c.Done(c)
	}
}

// Read reads from the local replica on behalf of a peer that has none.
func (h *Host) Read(ctx context.Context, number uint32, spec event.ReadSpec) (event.Reader, error) {
	s := h.Local(number)
	if s == nil {
		return nil, errs.New(errs.NoLeader, "node %s has no replica of shard %d; retry", h.o.Self.Node, number)
	}
	return s.Read(ctx, spec)
}

// Level returns the cluster's feature level.
func (h *Host) Level() uint32 {
	m, err := h.openedMeta()
	if err != nil {
		return 0
	}
	return m.Feature()
}

// Admit rejects a peer that was removed from the cluster or that uses another node's name. The code is always
// Unavailable, because the peer may be forwarding a client's request, and a code such as Exists would be mistaken for
// the result of that request.
func (h *Host) Admit(node string, replica uint64) error {
	m, err := h.openedMeta()
	if err != nil {
		return nil // membership is not known yet
	}
	if name, gone := m.Gone(replica); gone {
		return errs.New(errs.Unavailable, "node %s was removed from the cluster; use another node. It can rejoin as a new node with an empty data directory", name).With("node", name)
	}
	if was, ok := h.member(node); ok && was.Replica != replica {
		return errs.New(errs.Unavailable, "node %s already exists with a different data directory; remove it first (gesta cluster remove %s), or use a different --node-id", node, node).With("node", node)
	}
	return nil
}
