package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster"
)

// peerRecheckInterval is how often established peer connections are authenticated again.
const peerRecheckInterval = time.Second

// peerAuth authenticates peers in enforced mode. Neither a peer's claimed identity nor its source address is trusted:
// its certificate must be signed by a peer CA and be valid for the host of a cluster member.
type peerAuth struct {
	host  *cluster.Host
	find  func(context.Context) ([]string, error) // discovers peer addresses; may be nil
	clock clock.Clock

	mu        sync.Mutex
	lastCheck time.Time
	found     []string // cached hosts from find
}

// check rejects a peer that is not a cluster member while access control is enforced. state is nil for a plaintext
// connection.
func (p *peerAuth) check(ctx context.Context, state *tls.ConnectionState) error {
	if !p.host.AccessEnforced() {
		return nil
	}
	if state == nil || len(state.VerifiedChains) == 0 {
		return errs.New(errs.Unavailable, "access control is enabled, so nodes must authenticate with mutual TLS; set tls.cert, tls.key and tls.peer_ca on both nodes")
	}
	leaf := state.PeerCertificates[0]
	if p.matchesMember(ctx, leaf) {
		return nil
	}
	return errs.New(errs.Unavailable, "access control is enabled, and the peer certificate (issued for %s) does not match the host of any cluster member; register a new node first with gesta cluster add, or issue a certificate for its advertised peer host",
		namesOf(leaf))
}

// matchesMember reports whether a certificate is valid for the host of a known or discovered node.
func (p *peerAuth) matchesMember(ctx context.Context, leaf *x509.Certificate) bool {
	holds := func(host string) bool { return leaf.VerifyHostname(host) == nil }
	return slices.ContainsFunc(p.host.PeerHosts(), holds) || slices.ContainsFunc(p.discovered(ctx), holds)
}

// discovered returns the hosts found through the join or discover setting. The result is cached briefly.
func (p *peerAuth) discovered(ctx context.Context) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.clock.Now()
	if p.find == nil || now.Sub(p.lastCheck).Abs() < reloadCheckInterval {
		return p.found
	}
	ctx, cancel := context.WithTimeout(ctx, peerRecheckInterval)
	defer cancel()
	if addrs, err := p.find(ctx); err == nil {
		p.found = cluster.HostsOf(addrs)
	}
	p.lastCheck = now
	return p.found
}

// namesOf lists the hosts for which a certificate is valid, for use in messages.
func namesOf(leaf *x509.Certificate) string {
	names := slices.Clone(leaf.DNSNames)
	for _, ip := range leaf.IPAddresses {
		names = append(names, ip.String())
	}
	if len(names) == 0 {
		return "no host"
	}
	return strings.Join(names, ", ")
}

// recheckLoop periodically closes peer connections that no longer pass authentication, until ctx is done. Access
// control may have been enabled after they were established.
func (p *peers) recheckLoop(ctx context.Context) {
	tick := time.NewTicker(peerRecheckInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			p.transport.Review(ctx)
		}
	}
}

// peerAuthProblem explains why this node could not authenticate to its peers in enforced mode. It returns "" if the
// node could, or if it has no peers.
func (n *Node) peerAuthProblem(o *options) string {
	host := n.engine.host
	self := host.Identity().Replica
	// this node may not have registered yet
	absent := slices.DeleteFunc(host.AbsentFounders(), func(f cluster.Founder) bool { return f.Replica == self })
	if n.engine.peers == nil || len(host.Meta().Members()) < 2 && len(absent) == 0 {
		return ""
	}
	if o.certificates.peers() == nil {
		return "node " + n.ID() + " connects to its peers without TLS; set tls.cert, tls.key and tls.peer_ca, and use tls.mode prefer until every node has a certificate"
	}
	if leaf := o.certificates.current().peerCert.Leaf; !n.engine.peers.auth.matchesMember(context.Background(), leaf) {
		known, _ := host.Meta().Member(self)
		return fmt.Sprintf("the certificate of node %s is issued for %s; issue one for the host of its peer address %s", n.ID(), namesOf(leaf), known.Peer)
	}
	for _, f := range absent {
		return "node " + f.Node + " is an initial member that has not been seen since bootstrap, so its TLS configuration cannot be checked; start it, or remove it (gesta cluster remove " + f.Node + ")"
	}
	return ""
}
