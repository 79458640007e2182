package node

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/clock"
)

// reloadCheckInterval is the minimum time between checks for changed certificate files. New connections trigger the
// checks.
const reloadCheckInterval = 5 * time.Second

// tlsMaterial holds this node's certificates and the CAs that it trusts.
type tlsMaterial struct {
	serverCert tls.Certificate   // presented to clients; zero if clients use plaintext
	peerCert   tls.Certificate   // presented to other nodes
	peerCAs    *x509.CertPool    // nil if peers do not use TLS
	peerCAPEM  string            // contents of the peer CA file
	signer     *x509.Certificate // the CA that signed peerCert; nil if it is not in the file
	clientCAs  *x509.CertPool    // CAs for client certificates; nil if none are requested

	serverChain, peerChain []*x509.Certificate // the parsed serverCert and peerCert
	lastClientCA           *x509.Certificate   // the client CA that expires last, if any
}

// certificates supplies the TLS material for each new connection. It reloads the files when they change, so that
// certificates can be renewed without a restart.
type certificates struct {
	config  *Config
	clock   clock.Clock
	log     *slog.Logger
	initial tlsMaterial // as loaded at startup

	mu          sync.Mutex
	lastCheck   time.Time
	fingerprint string // fingerprint of the files when they were last read
	keys        tlsMaterial
	lastWarning time.Time // time of the last expiry warning
	graceUntil  time.Time // end of the grace period for the previous CAs; zero if none
}

// caGracePeriod is how long the previous peer CAs remain trusted after the CA file changes. It gives every node time to
// load the new CA and to present a certificate signed by it.
const caGracePeriod = time.Hour

// expiredCertGracePeriod is how long a connection stays open after its client certificate expires. New requests are
// denied during this time, while those in flight complete. Closing the connection makes the client present its renewed
// certificate.
const expiredCertGracePeriod = 10 * time.Second

// openCertificates loads the certificate files. It returns nil if no certificate is configured.
func openCertificates(c *Config, on clock.Clock, log *slog.Logger) (*certificates, error) {
	if c.TLSCert == "" && c.Cluster.PeerCert == "" {
		return nil, nil
	}
	s := &certificates{config: c, clock: on, log: log, lastCheck: on.Now(), fingerprint: c.tlsFilesFingerprint()}
	var err error
	s.keys, err = c.readKeys()
	s.initial = s.keys
	return s, err
}

// current returns the TLS material for a new connection, reloading it first if necessary.
func (cs *certificates) current() tlsMaterial {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if now := cs.clock.Now(); now.Sub(cs.lastCheck).Abs() >= reloadCheckInterval {
		cs.lastCheck = now
		cs.reload()
		cs.expirePreviousCAs(now)
	}
	return cs.keys
}

// reload reads the files again if they have changed. An unusable file may be partially written, so the error is logged
// once and the file is retried when it next changes.
func (cs *certificates) reload() {
	files := cs.config.tlsFilesFingerprint() // taken before reading, so that a concurrent change is detected next time
	if files == cs.fingerprint {
		return
	}
	cs.fingerprint = files
	fresh, err := cs.config.readKeys()
	if err != nil {
		cs.log.Error("failed to reload the changed certificate files; continuing with the previous certificate", "error", err)
		return
	}
	if was := cs.keys.peerCAPEM; fresh.peerCAPEM != was && was != "" && fresh.peerCAs != nil {
		fresh.peerCAs.AppendCertsFromPEM([]byte(was))
		cs.graceUntil = cs.clock.Now().Add(caGracePeriod)
		cs.log.Info("peer CA certificates changed; the previous CAs remain trusted temporarily", "until", cs.graceUntil)
	} else if !cs.graceUntil.IsZero() {
		fresh.peerCAs = cs.keys.peerCAs
	}
	cs.keys = fresh
	cs.log.Info("reloaded TLS certificates", "valid_until", fresh.earliestExpiry())
}

// expirePreviousCAs stops trusting the previous peer CAs once their grace period has ended.
func (cs *certificates) expirePreviousCAs(now time.Time) {
	if cs.graceUntil.IsZero() || now.Before(cs.graceUntil) {
		return
	}
	cs.graceUntil = time.Time{}
	cs.keys.peerCAs = x509.NewCertPool()
	cs.keys.peerCAs.AppendCertsFromPEM([]byte(cs.keys.peerCAPEM))
}

// earliestExpiry returns the time at which the first of the certificates expires.
func (m *tlsMaterial) earliestExpiry() (first time.Time) {
	for _, pair := range []tls.Certificate{m.serverCert, m.peerCert} {
		if leaf := pair.Leaf; leaf != nil && (first.IsZero() || leaf.NotAfter.Before(first)) {
			first = leaf.NotAfter
		}
	}
	return first
}

// server returns the TLS configuration for client-facing listeners, or nil if there is no certificate. If requestCert
// is true, clients are asked for an optional certificate; those without one can still send a token.
func (cs *certificates) server(requestCert bool) *tls.Config {
	if cs == nil || cs.config.TLSCert == "" {
		return nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		pair := cs.current().serverCert
		return &pair, nil
	}}
	if requestCert && cs.keys.clientCAs != nil {
		withClientAuth := c.Clone()
		withClientAuth.NextProtos, withClientAuth.ClientAuth = []string{"h2", "http/1.1"}, tls.VerifyClientCertIfGiven
		c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			now := withClientAuth.Clone()
			now.ClientCAs = cs.current().clientCAs
			now.VerifyConnection = func(state tls.ConnectionState) error {
				if expiry := authz.CertificateExpiry(&state); !expiry.IsZero() {
					closeAfter(hello.Conn, expiry.Add(expiredCertGracePeriod).Sub(cs.clock.Now()))
				}
				return nil
			}
			return now, nil
		}
	}
	return c
}

// peers returns a function that supplies the mutual TLS configuration for each peer connection. It returns nil if no
// peer CA is configured.
func (cs *certificates) peers() func() *tls.Config {
	if cs == nil || cs.keys.peerCAs == nil {
		return nil
	}
	return func() *tls.Config {
		k := cs.current()
		return &tls.Config{Certificates: []tls.Certificate{k.peerCert}, RootCAs: k.peerCAs, ClientCAs: k.peerCAs}
	}
}

// ClientTLS returns the TLS configuration for a client of this node's cluster, or nil if the cluster uses plaintext.
func (c *Config) ClientTLS() (*tls.Config, error) {
	if c.TLSCert == "" {
		return nil, nil
	}
	k, err := c.readKeys()
	// nil RootCAs selects the system roots
	return &tls.Config{Certificates: []tls.Certificate{k.serverCert}, RootCAs: k.peerCAs, MinVersion: tls.VersionTLS12}, err
}

// tlsFiles returns the names of the TLS files. Those that are not configured are empty.
func (c *Config) tlsFiles() []string {
	return []string{c.TLSCert, c.TLSKey, c.Cluster.PeerCA, c.Cluster.PeerCert, c.Cluster.PeerKey, c.TLSClientCA}
}

// tlsFilesFingerprint returns a string that changes whenever one of the TLS files changes.
func (c *Config) tlsFilesFingerprint() (states string) {
	for _, name := range c.tlsFiles() {
		if i, err := os.Stat(name); err == nil {
			states += fmt.Sprint(i.ModTime().UnixNano(), i.Size())
		}
		states += ";"
	}
	return states
}

func (c *Config) readKeys() (k tlsMaterial, err error) {
	if c.TLSCert != "" {
		if k.serverCert, err = readPair(c.TLSCert, c.TLSKey); err != nil {
			return k, invalidSetting("tls.cert", "and tls.key cannot be loaded: %w", err)
		}
	}
	k.serverChain = chainOf(k.serverCert)
	var clientCAPEM string
	if k.clientCAs, clientCAPEM, err = readCAs("tls.client_ca", c.TLSClientCA); err != nil {
		return k, err
	}
	k.lastClientCA = lastToExpire(parseAuthorities(clientCAPEM))
	if k.peerCAs, k.peerCAPEM, err = readCAs("tls.peer_ca", c.Cluster.PeerCA); err != nil || k.peerCAs == nil {
		return k, err
	}
	setting := "tls.cert"
	if k.peerCert = k.serverCert; c.Cluster.PeerCert != "" {
		setting = "tls.peer_cert"
		if k.peerCert, err = readPair(c.Cluster.PeerCert, c.Cluster.PeerKey); err != nil {
			return k, invalidSetting(setting, "and tls.peer_key cannot be loaded: %w", err)
		}
	}
	k.peerChain = chainOf(k.peerCert)
	k.signer = signerOf(k.peerChain, k.peerCAPEM)
	return k, checkPeerKeyUsage(setting, k.peerCert.Leaf)
}

// checkPeerKeyUsage rejects a certificate that is not valid for both server and client authentication. Nodes act in
// both roles toward each other.
func checkPeerKeyUsage(setting string, leaf *x509.Certificate) error {
	if len(leaf.ExtKeyUsage)+len(leaf.UnknownExtKeyUsage) == 0 || slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageAny) {
		return nil
	}
	for use, name := range map[x509.ExtKeyUsage]string{x509.ExtKeyUsageClientAuth: "clientAuth", x509.ExtKeyUsageServerAuth: "serverAuth"} {
		if !slices.Contains(leaf.ExtKeyUsage, use) {
			return invalidSetting(setting, "has a certificate without the extended key usage %s, so other nodes would reject it. Public CAs no longer issue certificates for both client and server authentication; use a private CA with tls.peer_cert and tls.peer_key", name)
		}
	}
	return nil
}

// readCAs reads the CA file named by a setting. It returns a nil pool if file is empty.
func readCAs(setting, file string) (pool *x509.CertPool, text string, err error) {
	if file == "" {
		return nil, "", nil
	}
	pem, err := readSmallFile(file)
	if err != nil {
		return nil, "", invalidSetting(setting, "cannot be read: %w", err)
	}
	pem, pool = secretfile.Decode(pem), x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, "", invalidSetting(setting, "is %s, which contains no PEM certificate", file)
	}
	return pool, string(pem), nil
}

// readPair is like secretfile.KeyPair, but limits the size of the files.
func readPair(cert, key string) (pair tls.Certificate, err error) {
	certPEM, err := readSmallFile(cert)
	if err != nil {
		return pair, err
	}
	keyPEM, err := readSmallFile(key)
	if err != nil {
		return pair, err
	}
	return tls.X509KeyPair(secretfile.Decode(certPEM), secretfile.Decode(keyPEM))
}

// peerLeaf returns the certificate that this node presents to its peers, or nil if it connects to them without TLS.
func (cs *certificates) peerLeaf() *x509.Certificate {
	if cs.peers() == nil {
		return nil
	}
	return cs.current().peerCert.Leaf
}
