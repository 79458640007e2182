package committed

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/resource"
)

// Gesta decides by itself which replicas vote, so that their number is odd. The role that a client asks for is only
// recorded. The records are numbered by node ID.
const (
	learners records[bool]   = "members/learners"
	apiURLs  records[string] = "members/api-urls"
)

// The replication factors of a cluster with up to three members, and of a larger one.
const (
	smallFactor = 3
	largeFactor = 5
)

type membership struct {
	NodeID       uint64   `json:"nodeId"`
	LeaderID     uint64   `json:"leaderId"`
	Term         uint64   `json:"term"`
	CommitIndex  uint64   `json:"commitIndex"`
	AppliedIndex uint64   `json:"appliedIndex"`
	IsLeader     bool     `json:"isLeader"`
	Members      []member `json:"members"`
}

type member struct {
	ID   uint64 `json:"id"`
	Role string `json:"role"`
	// Voting reports whether the node's replica votes, whatever its role.
	Voting     bool   `json:"voting"`
	MatchIndex uint64 `json:"matchIndex"`
	Active     bool   `json:"active"`
	APIURL     string `json:"apiUrl,omitempty"`
}

// nodeNumber returns a node's ID as a number, or 0 if it is unknown or not a number.
func nodeNumber(id string) uint64 {
	n, _ := strconv.ParseUint(id, 10, 64)
	return n
}

func (s *session) cluster() gestav1.ClusterClient { return gestav1.NewClusterClient(s.admin) }

// findNode returns a member of the cluster or nil, and the cluster's status.
func (r *request) findNode(id string) (*gestav1.ClusterNode, *gestav1.ClusterStatusResponse, error) {
	status, err := r.cluster().Status(r.ctx, &gestav1.ClusterStatusRequest{})
	return first(status.GetNodes(), func(n *gestav1.ClusterNode) bool { return n.GetNodeId() == id }), status, err
}

// findCurrentNode is like findNode, but sees every change of the membership that any node has confirmed.
func (r *request) findCurrentNode(id string) (*gestav1.ClusterNode, error) {
	// The status is this node's own view, whereas a listing of resources waits for the cluster's metadata.
	if _, err := gestav1.NewResourcesClient(r.admin).ListResources(r.ctx, &gestav1.ListResourcesRequest{Kind: resource.KindView}); err != nil {
		return nil, err
	}
	node, _, err := r.findNode(id)
	return node, err
}

// first returns the first element that matches, or nil.
func first[T any](all []*T, matches func(*T) bool) *T {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return all[i]
	}
	return nil
}

// ofShard reports whether a status is that of the shard which stores the types.
func ofShard[T interface{ GetShard() uint32 }](status T) bool {
	return status.GetShard() == shardNumber
}

func getMembership(r *request) (any, error) {
	isLearner, err := learners.load(r.ctx, r.session) // also confirms that there is a leader
	leaderID := r.leader(r.ctx)
	if err != nil {
		p := problemOf(err)
		p.Details = map[string]string{"leaderId": strconv.FormatUint(nodeNumber(leaderID), 10)}
		return nil, p
	}
	urls, err := apiURLs.load(r.ctx, r.session)
	leader, status, failed := r.findNode(leaderID)
	if err = cmp.Or(err, failed); err != nil {
		return nil, err
	}
	own, led := r.shardStatus(r.ctx), first(leader.GetReplicas(), ofShard)
	m := membership{
		NodeID: nodeNumber(status.GetNodeId()), LeaderID: nodeNumber(leaderID), IsLeader: leaderID == status.GetNodeId(),
		Term: max(own.GetTerm(), led.GetTerm()), CommitIndex: max(own.GetCommitIndex(), led.GetAppliedIndex()), AppliedIndex: max(own.GetAppliedIndex(), led.GetAppliedIndex()),
	}
	for _, n := range status.GetNodes() {
		id, replica := nodeNumber(n.GetNodeId()), first(n.GetReplicas(), ofShard)
		one := member{
			ID: id, Role: "voter", Voting: slices.Contains(first(status.GetGroups(), ofShard).GetVoters(), n.GetNodeId()),
			MatchIndex: replica.GetAppliedIndex(), Active: n.GetConnected() && n.GetState() != "silent", APIURL: urls[id],
		}
		if isLearner[id] {
			one.Role = "learner"
		}
		if one.Active && one.MatchIndex > 0 { // the nodes report at different times, so only their lags are comparable
			one.MatchIndex = m.CommitIndex - min(replica.GetLagEntries(), m.CommitIndex)
		}
		m.Members = append(m.Members, one)
	}
	slices.SortFunc(m.Members, func(a, b member) int { return cmp.Compare(a.ID, b.ID) })
	return m, nil
}

// addMember admits a node that waits to join. Repeating the request continues it.
func addMember(r *request) (any, error) {
	if err := r.gateway.Allow(r.caller, authz.Admin, nil); err != nil {
		return nil, err
	}
	body, err := r.body(64*limits.KiB, "request_too_large")
	if err != nil {
		return nil, err
	}
	var q struct {
		ID      uint64
		URL     string
		Learner bool
	}
	err = json.Unmarshal(body, &q)
	peer, invalid := url.Parse(q.URL)
	if err != nil || invalid != nil || q.ID == 0 || peer.Hostname() == "" || peer.Port() == "" {
		return nil, newProblem(http.StatusBadRequest, "invalid_member", `the body must have a positive id and the peer URL, as in {"id": 4, "url": "http://n4:9022"}`)
	}
	id := strconv.FormatUint(q.ID, 10)
	node, err := r.findCurrentNode(id)
	if err == nil && node == nil { // first, because a repeated request cannot tell a new member from a voter
		err = learners.put(r.ctx, r.session, q.ID, q.Learner)
	}
	if err == nil && node.GetPeerAddress() != peer.Host {
		_, err = r.cluster().Add(r.ctx, &gestav1.ClusterAddRequest{NodeId: id, PeerAddress: peer.Host})
	}
	if code := errs.CodeOf(err); code == errs.Invalid || code == errs.Exists || code == errs.Conflict {
		return nil, withCode(err, http.StatusBadRequest, "invalid_member")
	}
	if err == nil && node != nil && !q.Learner { // a voter is never demoted
		err = learners.put(r.ctx, r.session, q.ID, q.Learner)
	}
	if err == nil {
		err = r.awaitMember(id, true)
	}
	return confirmed(err)
}

// awaitMember waits until a node is a member or is none, and until the replication factor suits the number of members.
func (r *request) awaitMember(id string, wanted bool) error {
	pending := errs.New(errs.Unavailable, "node %s has not joined; start it with COMMITTED_JOIN=true and an empty data directory", id)
	if !wanted {
		pending = errs.New(errs.Unavailable, "node %s is still a member", id)
	}
	var err error
	_ = poll(r.ctx, func() (bool, error) {
		node, status, failed := r.findNode(id)
		if err = pending; failed == nil && (node != nil) == wanted {
			err = r.adjustFactor(len(status.GetNodes()))
		}
		return err == nil, nil
	})
	return err
}

// adjustFactor sets the replication factor for a number of members. In Committed, each member has a replica.
func (r *request) adjustFactor(members int) error {
	factor := uint32(smallFactor)
	if members > smallFactor {
		factor = largeFactor
	}
	list, err := r.cluster().ListShards(r.ctx, &gestav1.ListShardsRequest{})
	if err == nil && first(list.GetShards(), ofShard).GetFactor() != factor {
		_, err = r.cluster().ReplicateShard(r.ctx, &gestav1.ReplicateShardRequest{Shard: shardNumber, Factor: factor})
	}
	return err
}

// confirmed returns the response to a change of the membership.
func confirmed(err error) (any, error) {
	if err != nil && problemOf(err).status == http.StatusServiceUnavailable {
		return nil, withCode(err, http.StatusServiceUnavailable, "membership_unconfirmed")
	}
	return reply{status: http.StatusNoContent}, err
}

// memberID returns the node ID in the request's path.
func (r *request) memberID() (string, error) {
	if err := r.gateway.Allow(r.caller, authz.Admin, nil); err != nil {
		return "", err
	}
	if n := nodeNumber(r.id()); n > 0 {
		return strconv.FormatUint(n, 10), nil
	}
	return "", newProblem(http.StatusBadRequest, "invalid_member_id", "the ID is %.40q; it must be a positive integer", r.id())
}

func promoteMember(r *request) (any, error) {
	id, err := r.memberID()
	if err != nil {
		return nil, err
	}
	isLearner, err := learners.load(r.ctx, r.session)
	node, failed := r.findCurrentNode(id)
	switch err = cmp.Or(err, failed); {
	case err != nil:
		return confirmed(err)
	case node == nil || !isLearner[nodeNumber(id)]:
		return nil, newProblem(http.StatusBadRequest, "not_a_learner", "node %s is not a learner of this cluster", id)
	}
	return confirmed(learners.put(r.ctx, r.session, nodeNumber(id), false))
}

// removeMember removes a node, or cancels its admission. It succeeds if there is none.
func removeMember(r *request) (any, error) {
	id, err := r.memberID()
	if err != nil {
		return nil, err
	}
	node, status, err := r.findNode(id)
	if err != nil {
		return confirmed(err)
	}
	isLearner, err := learners.load(r.ctx, r.session)
	isOtherVoter := func(n *gestav1.ClusterNode) bool { return n != node && !isLearner[nodeNumber(n.GetNodeId())] }
	switch {
	case err != nil:
		return confirmed(err)
	case node != nil && !slices.ContainsFunc(status.GetNodes(), isOtherVoter):
		return nil, newProblem(http.StatusConflict, "would_remove_last_voter", "node %s is the last voter; add or promote another one first", id)
	}
	if _, err = r.cluster().Remove(r.ctx, &gestav1.ClusterRemoveRequest{NodeId: id}); errs.CodeOf(err) == errs.NotFound {
		err = nil
	}
	if err == nil && id != status.GetNodeId() { // a removed node shuts down
		err = r.awaitMember(id, false)
	}
	return confirmed(err)
}

// publishAPIURL records this node's COMMITTED_API_URL for the other members.
func (s *Server) publishAPIURL(ctx context.Context) {
	own, _ := s.newSession(authz.Server()) // cannot fail after Open
	id := nodeNumber(own.gateway.Identity().NodeID)
	_ = poll(ctx, func() (bool, error) {
		urls, err := apiURLs.load(ctx, own)
		if err == nil && urls[id] != s.Settings.APIURL {
			err = apiURLs.put(ctx, own, id, s.Settings.APIURL)
		}
		return err == nil, nil
	})
}
