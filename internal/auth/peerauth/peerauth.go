// Package peerauth authenticates the other nodes of a cluster in enforced mode. Neither a peer's claimed identity nor
// its source address is trusted: its certificate must be signed by a peer CA and be valid for the host of a cluster
// member.
package peerauth

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/longlock"
	"github.com/gesta-db/gesta/internal/cluster"
)

// A discovery may take discoveryTimeout, and its result is reused for discoveryInterval.
const (
	discoveryTimeout  = time.Second
	discoveryInterval = 5 * time.Second
)

// Authenticator checks the certificates of peers. It is safe for concurrent use.
type Authenticator struct {
	host  *cluster.Host
	find  func(context.Context) ([]string, error)
	clock clock.Clock

	mu        longlock.Mutex
	lastCheck time.Time
	found     []string // cached hosts from find
}

// New returns an Authenticator. find discovers peer addresses, and may be nil.
func New(host *cluster.Host, find func(context.Context) ([]string, error), c clock.Clock) *Authenticator {
	return &Authenticator{host: host, find: find, clock: c}
}

// Check rejects a peer that is not a cluster member while access control is enforced. state is nil for a plaintext
// connection.
func (a *Authenticator) Check(ctx context.Context, state *tls.ConnectionState) error {
	if !a.host.AccessEnforced() {
		return nil
	}
	if state == nil || len(state.VerifiedChains) == 0 {
		return errs.New(errs.Unavailable, "access control is enabled, so nodes must authenticate with mutual TLS; set tls.cert, tls.key and tls.peer_ca on both nodes")
	}
	leaf := state.PeerCertificates[0]
	if a.matchesMember(ctx, leaf) {
		return nil
	}
	return errs.New(errs.Unavailable, "access control is enabled, and the peer certificate (issued for %s) does not match the host of any cluster member; register a new node first with gesta cluster add, or issue a certificate for its advertised peer host",
		namesOf(leaf))
}

// matchesMember reports whether a certificate is valid for the host of a known or discovered node.
func (a *Authenticator) matchesMember(ctx context.Context, leaf *x509.Certificate) bool {
	validFor := func(host string) bool { return leaf.VerifyHostname(host) == nil }
	return slices.ContainsFunc(a.host.PeerHosts(), validFor) || slices.ContainsFunc(a.discovered(ctx), validFor)
}

// discovered returns the hosts found through the join or discover setting. The result is cached briefly.
func (a *Authenticator) discovered(ctx context.Context) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.clock.Now()
	if a.find == nil || now.Sub(a.lastCheck).Abs() < discoveryInterval {
		return a.found
	}
	ctx, cancel := context.WithTimeout(ctx, discoveryTimeout)
	defer cancel()
	if addrs, err := a.find(ctx); err == nil {
		a.found = cluster.HostsOf(addrs)
	}
	a.lastCheck = now
	return a.found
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

// Problem explains why this node could not authenticate to its peers in enforced mode. It returns "" if the node could,
// or if it has no peers. leaf is its peer certificate, or nil if it connects without TLS.
func (a *Authenticator) Problem(leaf *x509.Certificate) string {
	self := a.host.Identity()
	// this node may not have registered yet
	absent := slices.DeleteFunc(a.host.AbsentFounders(), func(f cluster.Founder) bool { return f.Replica == self.Replica })
	if len(a.host.Meta().Members()) < 2 && len(absent) == 0 {
		return ""
	}
	if leaf == nil {
		return "node " + self.Node + " connects to its peers without TLS; set tls.cert, tls.key and tls.peer_ca, and use tls.mode prefer until every node has a certificate"
	}
	if !a.matchesMember(context.Background(), leaf) {
		known, _ := a.host.Meta().Member(self.Replica)
		return fmt.Sprintf("the certificate of node %s is issued for %s; issue one for the host of its peer address %s", self.Node, namesOf(leaf), known.Peer)
	}
	for _, f := range absent {
		return "node " + f.Node + " is an initial member that has not been seen since bootstrap, so its TLS configuration cannot be checked; start it, or remove it (gesta cluster remove " + f.Node + ")"
	}
	return ""
}
