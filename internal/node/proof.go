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

	"github.com/gesta-db/gesta/internal/clock"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/errs"
)

// reviewEvery is how often the connections of other nodes are held to what holds by then.
const reviewEvery = time.Second

// proofs judge who is a node of a closed cluster. What a caller says of itself proves nothing there, nor does its address: its certificate
// must be from the nodes' authority and hold for the host of a node.
type proofs struct {
	host  *cluster.Host
	find  func(context.Context) ([]string, error) // addresses of nodes; nil: there is nobody to ask
	clock clock.Clock

	mu     sync.Mutex
	looked time.Time
	found  []string // their hosts
}

// check refuses who is no node of the cluster while that is closed; shown is nil for a connection in plain text.
func (p *proofs) check(ctx context.Context, shown *tls.ConnectionState) error {
	if !p.host.Closed() {
		return nil
	}
	if shown == nil || len(shown.VerifiedChains) == 0 {
		return errs.New(errs.Unavailable, "access control is enabled, so nodes must authenticate with mutual TLS; set tls.cert, tls.key and tls.peer_ca on both nodes")
	}
	leaf := shown.PeerCertificates[0]
	if p.isHome(ctx, leaf) {
		return nil
	}
	return errs.New(errs.Unavailable, "access control is enabled, and the peer certificate (issued for %s) does not match the host of any cluster member; register a new node first with gesta cluster add, or issue a certificate for its advertised peer host",
		namesOf(leaf))
}

// isHome reports whether a certificate holds for the host of a node.
func (p *proofs) isHome(ctx context.Context, leaf *x509.Certificate) bool {
	holds := func(host string) bool { return leaf.VerifyHostname(host) == nil }
	return slices.ContainsFunc(p.host.Homes(), holds) || slices.ContainsFunc(p.discovered(ctx), holds)
}

// discovered are the hosts of nodes that the settings join or discover find. It asks again now and then.
func (p *proofs) discovered(ctx context.Context) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.clock.Now()
	if p.find == nil || now.Sub(p.looked).Abs() < lookAtFilesEvery {
		return p.found
	}
	ctx, cancel := context.WithTimeout(ctx, reviewEvery)
	defer cancel()
	if addrs, err := p.find(ctx); err == nil {
		p.found = cluster.HostsOf(addrs)
	}
	p.looked = now
	return p.found
}

// namesOf are the hosts that a certificate is for.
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

// keep ends the connections of those that are no nodes, until ctx ends: the cluster may have been closed since they came.
func (p *peers) keep(ctx context.Context) {
	tick := time.NewTicker(reviewEvery)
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

// unproved says what this node lacks to prove itself to the others in a closed cluster; empty: nothing, or there are no others.
func (n *Node) unproved(o *options) string {
	host := n.engine.host
	self := host.Identity().Replica
	absent := slices.DeleteFunc(host.Absent(), func(f cluster.Founder) bool { return f.Replica == self }) // which has just begun
	if n.engine.peers == nil || len(host.Meta().Members()) < 2 && len(absent) == 0 {
		return ""
	}
	if o.certificates.peers() == nil {
		return "node " + n.ID() + " connects to its peers without TLS; set tls.cert, tls.key and tls.peer_ca, and use tls.mode prefer until every node has a certificate"
	}
	if leaf := o.certificates.current().own.Leaf; !n.engine.peers.proofs.isHome(context.Background(), leaf) {
		known, _ := host.Meta().Member(self)
		return fmt.Sprintf("the certificate of node %s is issued for %s; issue one for the host of its peer address %s", n.ID(), namesOf(leaf), known.Peer)
	}
	for _, f := range absent {
		return "node " + f.Node + " is an initial member that has not been seen since bootstrap, so its TLS configuration cannot be checked; start it, or remove it (gesta cluster remove " + f.Node + ")"
	}
	return ""
}
