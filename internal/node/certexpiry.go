package node

import (
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/health"
)

const (
	// expiryWarningPeriod is how long before a certificate or token expires the warnings start. It leaves time to request
	// a new one from another team.
	expiryWarningPeriod = 30 * 24 * time.Hour
	// expiryWarningInterval is how often the warning is logged.
	expiryWarningInterval = 24 * time.Hour
)

// nodeCertificate is one of the certificates that this node presents.
type nodeCertificate struct {
	audience string // "clients" or "nodes"
	setting  string
	leaf     *x509.Certificate   // nil if not configured
	chain    []*x509.Certificate // starts with leaf
}

// presented returns this node's client-facing certificate, followed by its peer certificate.
func (cs *certificates) presented() [2]nodeCertificate {
	all := [2]nodeCertificate{{audience: "clients", setting: "tls.cert"}, {audience: "nodes", setting: "tls.cert"}}
	if cs == nil {
		return all
	}
	if cs.config.Cluster.PeerCert != "" {
		all[1].setting = "tls.peer_cert"
	}
	k := cs.current()
	all[0].leaf, all[1].leaf = k.serverCert.Leaf, k.peerCert.Leaf
	all[0].chain, all[1].chain = k.serverChain, k.peerChain
	return all
}

// expiryWarningStart returns when the warnings about a credential start. The warning period is at most a quarter of the
// lifetime, because short-lived credentials are renewed automatically.
func expiryWarningStart(issued, expires time.Time) time.Time {
	return expires.Add(-min(expiryWarningPeriod, expires.Sub(issued)/4))
}

// expiryProblems returns a problem for each certificate that has expired or expires soon. That includes the CAs,
// whose expiry invalidates every certificate that they signed.
func (cs *certificates) expiryProblems(node string) (problems []health.Problem) {
	if cs == nil {
		return nil
	}
	now := cs.clock.Now()
	add := func(c *x509.Certificate, use, cause, remedy string) {
		p := health.Problem{Code: health.CertificateExpiring, Subject: node + "/" + use, Since: expiryWarningStart(c.NotBefore, c.NotAfter), Cause: cause, Remedy: remedy}
		if !now.Before(c.NotAfter) {
			p.Severity = health.Error
		}
		if !now.Before(p.Since) {
			problems = append(problems, p)
		}
	}
	all := cs.presented()
	for i, c := range all {
		if c.leaf == nil || i == 1 && c.setting == all[0].setting && all[0].leaf != nil {
			continue
		}
		end := c.leaf.NotAfter.UTC().Format(time.RFC3339)
		cause := fmt.Sprintf("the certificate in %s expires at %s", c.setting, end)
		if !now.Before(c.leaf.NotAfter) {
			cause = fmt.Sprintf("the certificate in %s expired at %s and %s reject it", c.setting, end, c.audience)
		}
		add(c.leaf, c.audience, cause, "replace the file (no restart is needed)")
		for _, ca := range c.chain[1:] {
			cause := fmt.Sprintf("the CA certificate %q in the chain of %s is valid until %s, after which %s reject the chain",
				ca.Subject, c.setting, ca.NotAfter.UTC().Format(time.RFC3339), c.audience)
			add(ca, c.audience, cause, "replace the file with a chain whose CAs are renewed (no restart is needed)")
		}
	}
	if ca := cs.current().lastClientCA; ca != nil {
		cause := fmt.Sprintf("no CA in tls.client_ca is valid after %s, so all client certificates are rejected from then on",
			ca.NotAfter.UTC().Format(time.RFC3339))
		add(ca, "client_ca", cause, "add a new CA to the file on every node, then give the clients certificates signed by it")
	}
	if signer := cs.current().signer; signer != nil {
		add(signer, "ca", fmt.Sprintf("the CA in tls.peer_ca that signed %s expires at %s, after which nodes reject every certificate that it signed", all[1].setting, signer.NotAfter.UTC().Format(time.RFC3339)),
			"add a new CA to the file on every node, then install certificates signed by the new CA")
	}
	return problems
}

// expiryWarnings returns the expiry problems as sentences, for the log and the node's health report.
func (cs *certificates) expiryWarnings() (notes []string) {
	for _, p := range cs.expiryProblems("") {
		notes = append(notes, p.Cause+"; "+p.Remedy)
	}
	return notes
}

// peerCertExpired returns an explanation if other nodes reject this one because its peer certificate has expired, and
// "" otherwise.
func (cs *certificates) peerCertExpired() string {
	if c := cs.presented()[1]; c.leaf != nil && !cs.clock.Now().Before(c.leaf.NotAfter) {
		return "this node's peer certificate (" + c.setting + ") expired at " + c.leaf.NotAfter.UTC().Format(time.RFC3339) +
			", so it cannot connect to other nodes; replace the file (no restart is needed)"
	}
	return ""
}

// logExpiryWarnings logs the expiry warnings, at most once per expiryWarningInterval.
func (cs *certificates) logExpiryWarnings(log *slog.Logger) {
	if cs == nil {
		return
	}
	now := cs.clock.Now()
	if notes := cs.expiryWarnings(); len(notes) > 0 && (cs.lastWarning.IsZero() || now.Sub(cs.lastWarning) >= expiryWarningInterval) {
		cs.lastWarning = now
		for _, note := range notes {
			log.Warn("certificate needs renewal", "reason", note)
		}
	}
}

// expiryGauge registers the gauge that exports the certificates' expiry times.
func (m *metrics) expiryGauge(of *certificates) {
	m.group([]metricDoc{{Name: "gesta_certificate_expiry_seconds", Help: "Earliest expiry time in this node's client-facing or peer certificate chain, in seconds since the Unix epoch; 0 if there is none.", Labels: []string{"use"}}},
		func(emit func(int, float64, ...string)) {
			for _, c := range of.presented() {
				at := 0.0
				if c.leaf != nil {
					at = float64(slices.MinFunc(c.chain, compareExpiry).NotAfter.Unix())
				}
				emit(0, at, c.audience)
			}
		})
}
