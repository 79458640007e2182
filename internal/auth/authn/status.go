package authn

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// Peer methods.
var (
	methodConfirm = peer.NewMethod[peer.Empty, peer.Empty]("access/confirm") // responds once the latest state is in effect
	methodDenials = peer.NewMethod[reportRequest, report]("access/refusals")
)

// report holds a node's denials and its reasons against enabling enforced mode.
type report struct {
	Denials          []authz.Denial `json:"refusals,omitempty"`
	UntrackedDenials uint64         `json:"others,omitempty"`
	Blockers         []string       `json:"obstacles,omitempty"`
	// MissingPeerCredentials describes the peer credentials that nodes lack.
	MissingPeerCredentials []string `json:"unproved,omitempty"`
}

// reportRequest specifies how far back to report denials.
type reportRequest struct {
	Since time.Duration `json:"since"`
}

const (
	// defaultDenialWindow is how far back denials are listed by default.
	defaultDenialWindow = 24 * time.Hour
	// peerTimeout limits requests to other nodes, and lookupTimeout the refresh for an unknown token.
	peerTimeout   = 3 * time.Second
	lookupTimeout = 5 * time.Second
)

// ServePeers registers the handlers for other nodes' requests.
func (s *Server) ServePeers(mux *peer.Mux) {
	methodConfirm.Handle(mux, func(ctx context.Context, _ peer.Empty) (peer.Empty, error) { return peer.Empty{}, s.refresh(ctx) })
	methodDenials.Handle(mux, func(_ context.Context, q reportRequest) (report, error) { return s.localReport(q.Since), nil })
}

func (s *Server) localReport(since time.Duration) (r report) {
	r.Denials, r.UntrackedDenials = s.Enforcer.Denials(s.Clock.Now().Add(-since))
	r.Blockers = s.EnforcementBlockers()
	if up := s.Clock.Now().Sub(s.started); s.Restarted && up < since && !s.Enforcer.Policy().Enforced {
		r.Blockers = append(r.Blockers, fmt.Sprintf("node %s started %s ago and has no record of earlier denials; wait until all clients have connected again, or shorten --since",
			s.NodeID, up.Truncate(time.Second)))
	}
	if s.MissingPeerCredentials != nil {
		if missing := s.MissingPeerCredentials(); missing != "" {
			r.MissingPeerCredentials = []string{missing}
		}
	}
	return r
}

// clusterReport merges the reports of all nodes, and returns the nodes that did not respond.
func (s *Server) clusterReport(ctx context.Context, since time.Duration) (all report, unreachable []string) {
	if since <= 0 {
		since = defaultDenialWindow
	}
	all = s.localReport(since)
	for _, a := range methodDenials.Broadcast(ctx, s.broadcast, reportRequest{since}) {
		r := a.Response
		if a.Err != nil {
			unreachable = append(unreachable, a.Node)
			continue
		}
		all.Denials = append(all.Denials, r.Denials...)
		all.Blockers = append(all.Blockers, r.Blockers...)
		all.MissingPeerCredentials = append(all.MissingPeerCredentials, r.MissingPeerCredentials...)
		all.UntrackedDenials += r.UntrackedDenials
	}
	slices.SortFunc(all.Denials, func(a, b authz.Denial) int { return b.Last.Compare(a.Last) })
	return all, unreachable
}

func (s *Server) broadcast(ctx context.Context, method string, body []byte) []peer.Result[peer.Raw] {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	return s.CallPeers(ctx, method, body)
}

// change commits a change, puts it into effect on this node, and returns the nodes that have not confirmed it.
func (s *Server) change(ctx context.Context, c authz.Change) (unreachable []string, err error) {
	if err := s.Store.ChangeAccess(ctx, c); err != nil {
		return nil, err
	}
	s.Update()
	ctx = context.WithoutCancel(ctx) // the change may have revoked the caller's own permission
	for _, a := range methodConfirm.Broadcast(ctx, s.broadcast, peer.Empty{}) {
		if a.Err != nil {
			unreachable = append(unreachable, a.Node)
		}
	}
	return unreachable, nil
}

// GetAccess returns the access control mode and the callers that are, or would be, denied.
func (s *Server) GetAccess(ctx context.Context, q *gestav1.GetAccessRequest) (*gestav1.GetAccessResponse, error) {
	_ = s.refresh(ctx) // without a leader, report the local state
	state := s.Store.Access()
	all, unreachable := s.clusterReport(ctx, q.GetSince().AsDuration())
	r := &gestav1.GetAccessResponse{Closed: state.Enforced, Changed: timestampOrNil(state.ModeChanged), MoreRefusals: all.UntrackedDenials, SilentNodes: unreachable}
	r.Warnings = append(overgrants(s.Enforcer.Policy().Rules), storedSecrets(s.Enforcer.Policy())...)
	for _, one := range all.Denials {
		r.Refusals = append(r.Refusals, &gestav1.AccessRefusal{
			Subject: one.Subject, Address: one.Addr, Program: one.Program, Action: one.Action, Topic: one.Topic, Reason: one.Reason,
			Last: timestamppb.New(one.Last), Count: one.Count,
		})
	}
	for subject, b := range state.Blocked.All() {
		r.Blocks = append(r.Blocks, &gestav1.SubjectBlock{Subject: subject, Time: timestamppb.New(b.Time), Actor: b.Actor})
	}
	if r.Obstacles = all.Blockers; !state.Enforced {
		r.Obstacles = s.enforcementBlockers(admin.CallerOf(ctx), &all, unreachable)
	}
	return r, nil
}

// enforcementBlockers returns the reasons against enabling enforced mode.
func (s *Server) enforcementBlockers(caller admin.Caller, all *report, unreachable []string) (reasons []string) {
	p := s.Enforcer.Policy()
	if n := len(all.Denials); n > 0 {
		reasons = append(reasons, fmt.Sprintf("callers would be denied (%d); create rules and credentials for them, or shorten --since to consider only more recent requests", n))
	}
	if all.UntrackedDenials > 0 {
		reasons = append(reasons, "more callers would be denied than the nodes can track; create rules for those listed, then check again later with --since")
	}
	if !slices.ContainsFunc(p.Admins(), s.canAuthenticate) {
		reasons = append(reasons, "no subject has the admin permission except through a node's admin.token file; create a token and a rule that grants it admin")
	}
	if len(unreachable) > 0 {
		reasons = append(reasons, "unreachable nodes: "+strings.Join(unreachable, ", "))
	}
	if caller.Identity != nil && !caller.Local && !s.Enforcer.RulesAllow(caller.Identity, authz.Admin, nil) {
		reasons = append(reasons, "you would lose admin access ("+caller.Identity.String()+"); use an admin token")
	}
	return slices.Concat(reasons, all.MissingPeerCredentials, all.Blockers)
}

// exists reports false for a token subject whose token is missing or expired, and true for every other subject.
func (s *Server) exists(subject string) bool {
	name, is := strings.CutPrefix(subject, "token:")
	if !is {
		return true
	}
	t, known := s.Store.Access().Tokens.Get(name)
	return known && !t.Expired(s.Clock.Now())
}

// canAuthenticate reports whether a caller could authenticate as the subject. A token must be valid, and a user's or
// group's issuer must be configured.
func (s *Server) canAuthenticate(subject string) bool {
	kind, name, _ := strings.Cut(subject, ":")
	if kind != "user" && kind != "group" {
		return s.exists(subject)
	}
	issuer, _, _ := strings.Cut(name, "/")
	return slices.ContainsFunc(s.Enforcer.Policy().Issuers, func(id string) bool { return strings.HasPrefix(id, "issuer:"+issuer+"@") })
}

// CloseAccess enables enforced mode.
func (s *Server) CloseAccess(ctx context.Context, q *gestav1.CloseAccessRequest) (*gestav1.CloseAccessResponse, error) {
	caller := admin.CallerOf(ctx)
	if err := s.AuthorizeChange(caller); err != nil {
		return nil, err
	}
	if err := s.refresh(ctx); err != nil {
		return nil, err
	}
	if !s.Enforcer.Policy().Enforced {
		all, unreachable := s.clusterReport(ctx, q.GetSince().AsDuration())
		slices.Sort(all.MissingPeerCredentials)
		if all.MissingPeerCredentials = slices.Compact(all.MissingPeerCredentials); len(all.MissingPeerCredentials) > 0 {
			return nil, errs.New(errs.Conflict, "cannot enable access control, even with --force, because nodes would be disconnected from the cluster: %s", strings.Join(all.MissingPeerCredentials, "; "))
		}
		if reasons := s.enforcementBlockers(caller, &all, unreachable); len(reasons) > 0 && !q.GetForce() {
			return nil, errs.New(errs.Conflict, "cannot enable access control: %s. See `gesta access status`, or pass --force to enable it anyway", strings.Join(reasons, "; "))
		}
	}
	enforced := true
	unreachable, err := s.change(ctx, authz.Change{Enforce: &enforced})
	return &gestav1.CloseAccessResponse{SilentNodes: unreachable}, err
}

// OpenAccess switches to permissive mode, which allows every request.
func (s *Server) OpenAccess(ctx context.Context, _ *gestav1.OpenAccessRequest) (*gestav1.OpenAccessResponse, error) {
	if err := s.AuthorizeChange(admin.CallerOf(ctx)); err != nil {
		return nil, err
	}
	enforced := false
	unreachable, err := s.change(ctx, authz.Change{Enforce: &enforced})
	return &gestav1.OpenAccessResponse{SilentNodes: unreachable}, err
}

// BlockSubject denies a subject all access.
func (s *Server) BlockSubject(ctx context.Context, q *gestav1.BlockSubjectRequest) (*gestav1.BlockSubjectResponse, error) {
	caller := admin.CallerOf(ctx)
	if err := s.AuthorizeChange(caller); err != nil {
		return nil, err
	}
	subject := q.GetSubject()
	if err := s.checkNotSecret("subject", subject); err != nil {
		return nil, err
	}
	if problem := resource.CheckSubject(subject); problem != "" || subject == authz.Anyone {
		return nil, errs.New(errs.Invalid, "subject is %.80q, %s", subject, cmp.Or(problem, "which would block all callers; specify a single subject")).With("field", "subject")
	}
	if caller.Identity != nil && caller.Identity.HasSubject(subject) {
		return nil, errs.New(errs.Conflict, "cannot block your own subject %s; ask another admin", subject).With("field", "subject")
	}
	unreachable, err := s.change(ctx, authz.Change{Block: &authz.Block{Subject: subject, Time: s.Clock.Now().UTC(), Actor: nameOf(caller)}})
	return &gestav1.BlockSubjectResponse{SilentNodes: unreachable}, err
}

// UnblockSubject removes a block.
func (s *Server) UnblockSubject(ctx context.Context, q *gestav1.UnblockSubjectRequest) (*gestav1.UnblockSubjectResponse, error) {
	if err := s.AuthorizeChange(admin.CallerOf(ctx)); err != nil {
		return nil, err
	}
	subject := q.GetSubject()
	if err := s.checkNotSecret("subject", subject); err != nil && !slices.Contains(s.Enforcer.Policy().Blocked, subject) {
		return nil, err
	}
	_, err := s.change(ctx, authz.Change{Unblock: &subject})
	return &gestav1.UnblockSubjectResponse{}, err
}
