package node

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

// chainOf returns the certificates of a key pair, starting with the leaf. It omits those that cannot be parsed.
func chainOf(pair tls.Certificate) (chain []*x509.Certificate) {
	for _, der := range pair.Certificate {
		if c, err := x509.ParseCertificate(der); err == nil {
			chain = append(chain, c)
		}
	}
	return chain
}

// parseAuthorities returns the certificates in PEM data.
func parseAuthorities(text string) []*x509.Certificate {
	var all tls.Certificate
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		all.Certificate = append(all.Certificate, block.Bytes)
	}
	return chainOf(all)
}

func compareExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// lastToExpire returns the certificate that expires last, or nil if there is none.
func lastToExpire(all []*x509.Certificate) *x509.Certificate {
	if len(all) == 0 {
		return nil
	}
	return slices.MaxFunc(all, compareExpiry)
}

// signerOf returns the CA in the given PEM data that signed a certificate of the chain. If there are several, it returns
// the one that expires last. It returns nil if there is none, or if the leaf is self-signed.
func signerOf(chain []*x509.Certificate, authorities string) *x509.Certificate {
	return lastToExpire(slices.DeleteFunc(parseAuthorities(authorities), func(ca *x509.Certificate) bool {
		isSigned := func(c *x509.Certificate) bool { return c.CheckSignatureFrom(ca) == nil }
		return ca.Equal(chain[0]) || !slices.ContainsFunc(chain, isSigned)
	}))
}

// checkFiles returns an error if the TLS files cannot be loaded, or if new connections would reject their certificates.
// peerAddr is this node's advertised peer address. Expiry is a separate problem.
func (cs *certificates) checkFiles(peerAddr string) error {
	k, err := cs.config.readKeys()
	if err != nil {
		return err
	}
	now := cs.clock.Now()
	for _, c := range slices.Concat(k.serverChain, k.peerChain) {
		if now.Before(c.NotBefore) {
			return fmt.Errorf("the certificate %q is not valid until %s", c.Subject, c.NotBefore.UTC().Format(time.RFC3339))
		}
	}
	// The peers may trust other CAs than this node does, so only a change for the worse is evidence.
	host, _, _ := net.SplitHostPort(peerAddr)
	if err := k.verifyPeerChain(host, now); err != nil && cs.initial.verifyPeerChain(host, now) == nil {
		return fmt.Errorf("a node with the same tls.peer_ca rejects this node's peer certificate: %w", err)
	}
	return nil
}

// verifyPeerChain verifies the peer certificate as a node with the same CAs would, but accepts one that has expired.
func (m *tlsMaterial) verifyPeerChain(host string, now time.Time) error {
	if len(m.peerChain) == 0 {
		return nil
	}
	o := x509.VerifyOptions{DNSName: host, Roots: m.peerCAs, Intermediates: x509.NewCertPool(), CurrentTime: now}
	for _, c := range m.peerChain[1:] {
		o.Intermediates.AddCert(c)
	}
	_, err := m.peerChain[0].Verify(o)
	var invalid x509.CertificateInvalidError
	if errors.As(err, &invalid) && invalid.Reason == x509.Expired {
		return nil
	}
	return err
}
