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

	"github.com/gesta-db/gesta/internal/clock"
)

// reloadCheckInterval is the minimum time between checks for changed certificate files. New connections trigger the
// checks.
const lookAtFilesEvery = 5 * time.Second

// tlsMaterial holds this node's certificates and the CAs that it trusts.
type keys struct {
	pair      tls.Certificate   // presented to clients; zero if clients use plaintext
	own       tls.Certificate   // presented to other nodes
	authority *x509.CertPool    // nil if peers do not use TLS
	trusted   string            // contents of the peer CA file
	signer    *x509.Certificate // the CA that signed peerCert; nil if it is not in the file
	clients   *x509.CertPool    // CAs for client certificates; nil if none are requested
}

// certificates supplies the TLS material for each new connection. It reloads the files when they change, so that
// certificates can be renewed without a restart.
type certificates struct {
	config *Config
	clock  clock.Clock
	log    *slog.Logger

	mu       sync.Mutex
	looked   time.Time
	files    string // fingerprint of the files when they were last read
	keys     keys
	reminded time.Time // time of the last expiry warning
	former   time.Time // end of the grace period for the previous CAs; zero if none
}

// caGracePeriod is how long the previous peer CAs remain trusted after the CA file changes. It gives every node time to
// load the new CA and to present a certificate signed by it.
const formerHolds = time.Hour

// openCertificates loads the certificate files. It returns nil if no certificate is configured.
func openCertificates(c *Config, on clock.Clock, log *slog.Logger) (*certificates, error) {
	if c.TLSCert == "" && c.Cluster.PeerCert == "" {
		return nil, nil
	}
	s := &certificates{config: c, clock: on, log: log, looked: on.Now(), files: c.keyFiles()}
	var err error
	s.keys, err = c.readKeys()
	return s, err
}

// current returns the TLS material for a new connection, reloading it first if necessary.
func (s *certificates) current() keys {
	s.mu.Lock()
	defer s.mu.Unlock()
	if now := s.clock.Now(); now.Sub(s.looked).Abs() >= lookAtFilesEvery {
		s.looked = now
		s.renew()
		s.forget(now)
	}
	return s.keys
}

// reload reads the files again if they have changed. An unusable file may be partially written, so the error is logged
// once and the file is retried when it next changes.
func (s *certificates) renew() {
	files := s.config.keyFiles() // taken before reading, so that a concurrent change is detected next time
	if files == s.files {
		return
	}
	s.files = files
	fresh, err := s.config.readKeys()
	if err != nil {
		s.log.Error("failed to reload the changed certificate files; continuing with the previous certificate", "error", err)
		return
	}
	if was := s.keys.trusted; fresh.trusted != was && was != "" && fresh.authority != nil {
		fresh.authority.AppendCertsFromPEM([]byte(was))
		s.former = s.clock.Now().Add(formerHolds)
		s.log.Info("peer CA certificates changed; the previous CAs remain trusted temporarily", "until", s.former)
	} else if !s.former.IsZero() {
		fresh.authority = s.keys.authority
	}
	s.keys = fresh
	s.log.Info("reloaded TLS certificates", "valid_until", fresh.ends())
}

// expirePreviousCAs stops trusting the previous peer CAs once their grace period has ended.
func (s *certificates) forget(now time.Time) {
	if s.former.IsZero() || now.Before(s.former) {
		return
	}
	s.former = time.Time{}
	s.keys.authority = x509.NewCertPool()
	s.keys.authority.AppendCertsFromPEM([]byte(s.keys.trusted))
}

// earliestExpiry returns the time at which the first of the certificates expires.
func (k *keys) ends() (first time.Time) {
	for _, pair := range []tls.Certificate{k.pair, k.own} {
		if leaf := pair.Leaf; leaf != nil && (first.IsZero() || leaf.NotAfter.Before(first)) {
			first = leaf.NotAfter
		}
	}
	return first
}

// server returns the TLS configuration for client-facing listeners, or nil if there is no certificate. If requestCert
// is true, clients are asked for an optional certificate; those without one can still send a token.
func (s *certificates) server(asks bool) *tls.Config {
	if s == nil || s.config.TLSCert == "" {
		return nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		pair := s.current().pair
		return &pair, nil
	}}
	if asks && s.keys.clients != nil {
		asking := c.Clone()
		asking.NextProtos, asking.ClientAuth = []string{"h2", "http/1.1"}, tls.VerifyClientCertIfGiven
		c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			now := asking.Clone()
			now.ClientCAs = s.current().clients
			return now, nil
		}
	}
	return c
}

// peers returns a function that supplies the mutual TLS configuration for each peer connection. It returns nil if no
// peer CA is configured.
func (s *certificates) peers() func() *tls.Config {
	if s == nil || s.keys.authority == nil {
		return nil
	}
	return func() *tls.Config {
		k := s.current()
		return &tls.Config{Certificates: []tls.Certificate{k.own}, RootCAs: k.authority, ClientCAs: k.authority}
	}
}

// ClientTLS returns the TLS configuration for a client of this node's cluster, or nil if the cluster uses plaintext.
func (c *Config) ClientTLS() (*tls.Config, error) {
	if c.TLSCert == "" {
		return nil, nil
	}
	k, err := c.readKeys()
	// nil RootCAs selects the system roots
	return &tls.Config{Certificates: []tls.Certificate{k.pair}, RootCAs: k.authority, MinVersion: tls.VersionTLS12}, err
}

// tlsFilesFingerprint returns a string that changes whenever one of the TLS files changes.
func (c *Config) keyFiles() (states string) {
	for _, name := range []string{c.TLSCert, c.TLSKey, c.Cluster.PeerCA, c.Cluster.PeerCert, c.Cluster.PeerKey, c.TLSClientCA} {
		if i, err := os.Stat(name); err == nil {
			states += fmt.Sprint(i.ModTime().UnixNano(), i.Size())
		}
		states += ";"
	}
	return states
}

func (c *Config) readKeys() (k keys, err error) {
	if c.TLSCert != "" {
		if k.pair, err = readPair(c.TLSCert, c.TLSKey); err != nil {
			return k, refuse("tls.cert", "and tls.key cannot be loaded: %w", err)
		}
	}
	if k.clients, _, err = readAuthorities("tls.client_ca", c.TLSClientCA); err != nil {
		return k, err
	}
	if k.authority, k.trusted, err = readAuthorities("tls.peer_ca", c.Cluster.PeerCA); err != nil || k.authority == nil {
		return k, err
	}
	setting := "tls.cert"
	if k.own = k.pair; c.Cluster.PeerCert != "" {
		setting = "tls.peer_cert"
		if k.own, err = readPair(c.Cluster.PeerCert, c.Cluster.PeerKey); err != nil {
			return k, refuse(setting, "and tls.peer_key cannot be loaded: %w", err)
		}
	}
	k.signer = signerOf(k.own.Leaf, k.trusted)
	return k, checkNodeUse(setting, k.own.Leaf)
}

// checkPeerKeyUsage rejects a certificate that is not valid for both server and client authentication. Nodes act in
// both roles toward each other.
func checkNodeUse(setting string, leaf *x509.Certificate) error {
	if len(leaf.ExtKeyUsage)+len(leaf.UnknownExtKeyUsage) == 0 || slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageAny) {
		return nil
	}
	for use, name := range map[x509.ExtKeyUsage]string{x509.ExtKeyUsageClientAuth: "clientAuth", x509.ExtKeyUsageServerAuth: "serverAuth"} {
		if !slices.Contains(leaf.ExtKeyUsage, use) {
			return refuse(setting, "has a certificate without the extended key usage %s, so other nodes would reject it. Public CAs no longer issue certificates for both client and server authentication; use a private CA with tls.peer_cert and tls.peer_key", name)
		}
	}
	return nil
}

// readCAs reads the CA file named by a setting. It returns a nil pool if file is empty.
func readAuthorities(setting, file string) (pool *x509.CertPool, text string, err error) {
	if file == "" {
		return nil, "", nil
	}
	pem, err := readSmall(file)
	if err != nil {
		return nil, "", refuse(setting, "cannot be read: %w", err)
	}
	pool = x509.NewCertPool()
	if !pool.AppendCertsFromPEM(pem) {
		return nil, "", refuse(setting, "is %s, which contains no PEM certificate", file)
	}
	return pool, string(pem), nil
}

// readPair is like tls.LoadX509KeyPair, but limits the size of the files.
func readPair(cert, key string) (pair tls.Certificate, err error) {
	certPEM, err := readSmall(cert)
	if err != nil {
		return pair, err
	}
	keyPEM, err := readSmall(key)
	if err != nil {
		return pair, err
	}
	return tls.X509KeyPair(certPEM, keyPEM)
}
