package node

import (
	"context"
	"slices"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authn"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/meta"
)

// authorizer holds the gateway's callers to the rules.
type authorizer struct{ judge *authz.Judge }

// Authorize refuses who may not do something.
func (a authorizer) Authorize(who gateway.Caller, action gateway.Action, topic []byte) error {
	return a.judge.Allow(identityOf(who), action, topic)
}

// Sees reports whether an answer may tell a caller of something.
func (a authorizer) Sees(who gateway.Caller, action gateway.Action, topic []byte) bool {
	return a.judge.May(identityOf(who), action, topic)
}

// Grant gives an open call its right.
func (a authorizer) Grant(who gateway.Caller, action gateway.Action, topic []byte) (*authz.Grant, error) {
	return a.judge.Grant(identityOf(who), action, topic)
}

// identityOf is who was found at the door. The program around the node is no caller.
func identityOf(who gateway.Caller) *authz.Identity {
	if who.Identity == nil && who.Local {
		return authz.Server()
	}
	return who.Identity
}

// openAdmission makes what finds out who callers are, before there is a gateway.
func (n *Node) openAdmission(o *options) {
	group := n.engine.host.Meta()
	n.issuers = n.newIssuers(o)
	n.admission = authn.New(authn.Options{
		Store: group, Known: n.knowsAccess, Judge: &n.judge, Clock: o.clock, Own: n.ownKeys.own, Self: n.ID(), Ran: !n.folder.fresh, Issuers: n.issuers,
		Others: n.askMembers, MayChange: n.mayChangeAccess, Logger: n.log.With("part", "access"),
		Obstacles: func() []string { return n.obstacles(o) }, Unproved: func() string { return n.unproved(o) },
		Refused: func(r authz.Refusal) {
			n.metrics.refused.WithLabelValues(r.Action).Add(float64(r.Count))
			n.log.Warn("refused", "caller", r.Subject, "addr", r.Addr, "program", r.Program, "action", r.Action, "topic", r.Topic, "reason", r.Reason, "times", r.Count)
		},
	})
	n.admission.Update()
}

// serveAccess answers the calls by which people say who may do what.
func (n *Node) serveAccess() {
	gestav1.RegisterAccessServer(n.gate.Admin(), n.admission)
	if n.engine.peers != nil {
		n.engine.peers.access.Store(n.admission)
	}
}

// knowsAccess reports whether what holds in the cluster has come here. A node that joins has nothing of it at first; a founder's log begins
// with the cluster, which is open then.
func (n *Node) knowsAccess() bool {
	id := n.engine.host.Identity()
	founded := len(id.Founders) == 0 || slices.ContainsFunc(id.Founders, func(f cluster.Founder) bool { return f.Replica == id.Replica })
	return n.engine.peers == nil || founded ||
		slices.ContainsFunc(n.engine.host.Meta().Members(), func(m meta.Member) bool { return m.Replica == id.Replica })
}

// awaitAccess waits a while for what a node that joins must know before it answers anybody. It goes on without when nobody tells it, and
// then refuses who would read or write.
func (n *Node) awaitAccess(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, meta.Patience)
	defer cancel()
	look := time.NewTicker(10 * time.Millisecond)
	defer look.Stop()
	for !n.knowsAccess() {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
	}
	n.admission.Update()
}

// obstacles says what of this node speaks against closing the cluster.
func (n *Node) obstacles(o *options) (all []string) {
	if n.config.DoorCaller == "" {
		for _, d := range o.doors {
			all = append(all, "clients of the "+d.Name+" listener on node "+n.ID()+" usually send no credentials and would be denied; assign them a subject with the compat_subject setting")
		}
	}
	for _, what := range n.issuers.Problems() {
		all = append(all, "on node "+n.ID()+", "+what)
	}
	return all
}

// askMembers asks all other members at once.
func (n *Node) askMembers(ctx context.Context, method string, body []byte) (answers []authn.Answer) {
	nodes := otherNodes{n.engine}
	var others []meta.Member
	for _, m := range nodes.host.Meta().Members() {
		if m.Replica != nodes.Self() {
			others = append(others, m)
		}
	}
	answers = make([]authn.Answer, len(others))
	var asked sync.WaitGroup
	for i, m := range others {
		asked.Go(func() {
			a := &answers[i]
			if a.Node = m.Node; n.engine.peers == nil {
				a.Err = errs.New(errs.Unavailable, "this node has no peer connections")
				return
			}
			a.Body, a.Err = nodes.Call(ctx, m.Replica, method, body)
		})
	}
	asked.Wait()
	return answers
}

// mayChangeAccess refuses who may not say who may do what, also while nobody is refused otherwise: it would hold when the cluster is closed.
func (n *Node) mayChangeAccess(who gateway.Caller) error {
	if n.trusts(who) {
		return nil
	}
	return errs.New(errs.Forbidden, "only an admin may change access control on a node that is exposed to the network; run gesta on the node's host as a user who can read the data directory, or pass the token in %s with --token-file or GESTA_TOKEN", TokenName)
}

// mayReach refuses who may not declare what reaches another system: a stranger could use the node's secrets otherwise.
func (n *Node) mayReach(who gateway.Caller) error {
	if n.trusts(who) {
		return nil
	}
	return n.ownKeys.reaches(who)
}

// trusts reports whether a caller is an admin. It asks again what the gateway has asked: the cluster may have been closed since.
func (n *Node) trusts(who gateway.Caller) bool {
	closed, one := n.judge.Policy().Closed, identityOf(who)
	if (closed || one != nil && one.Subject != "") && n.judge.Admits(one, authz.Admin, nil) {
		return true
	}
	return !closed && n.ownKeys.reaches(who) == nil
}
