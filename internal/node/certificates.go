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

// lookAtFilesEvery bounds how often connections have the certificate's files looked at.
const lookAtFilesEvery = 5 * time.Second

// keys are what this node shows, and whom it trusts to vouch for its peers.
type keys struct {
	pair      tls.Certificate   // for clients; none: they are answered in plain text
	own       tls.Certificate   // for other nodes
	authority *x509.CertPool    // nil: peers do not speak TLS
	trusted   string            // the text of the authorities' file
	signer    *x509.Certificate // of own, among the authorities; nil: it is not there
	clients   *x509.CertPool    // of the authorities that vouch for clients; nil: none is asked for a certificate
}

// certificates give the keys for each new connection, read anew when their files have changed: certificates are renewed
// while a node runs.
type certificates struct {
	config *Config
	clock  clock.Clock
	log    *slog.Logger

	mu       sync.Mutex
	looked   time.Time
	files    string // how they were when they were last read
	keys     keys
	reminded time.Time // when the log last said what ends
	former   time.Time // until when the authorities of the file before are trusted too; zero: there are none
}

// formerHolds is how long nodes trust an authority after its file has changed: until the last of them has the new one, and has shown a
// certificate of it.
const formerHolds = time.Hour

// openCertificates reads the files; nil without certificate.
func openCertificates(c *Config, on clock.Clock, log *slog.Logger) (*certificates, error) {
	if c.TLSCert == "" && c.Cluster.PeerCert == "" {
		return nil, nil
	}
	s := &certificates{config: c, clock: on, log: log, looked: on.Now(), files: c.keyFiles()}
	var err error
	s.keys, err = c.readKeys()
	return s, err
}

// current are the keys for a connection that is being made.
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

// renew reads the files if they have changed. What cannot be used is logged once: it may be half written, and is read
// again when it changes.
func (s *certificates) renew() {
	files := s.config.keyFiles() // before they are read: what changes meanwhile is seen the next time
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

// forget ends the trust in the authorities of the file before.
func (s *certificates) forget(now time.Time) {
	if s.former.IsZero() || now.Before(s.former) {
		return
	}
	s.former = time.Time{}
	s.keys.authority = x509.NewCertPool()
	s.keys.authority.AppendCertsFromPEM([]byte(s.keys.trusted))
}

// ends is when the first of the certificates ends.
func (k *keys) ends() (first time.Time) {
	for _, pair := range []tls.Certificate{k.pair, k.own} {
		if leaf := pair.Leaf; leaf != nil && (first.IsZero() || leaf.NotAfter.Before(first)) {
			first = leaf.NotAfter
		}
	}
	return first
}

// server is how clients are answered; nil without certificate. With asks, they are asked for one of theirs; who has none can still send a token.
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

// peers is how nodes prove to each other who they are, asked for each connection; nil without an authority for it.
func (s *certificates) peers() func() *tls.Config {
	if s == nil || s.keys.authority == nil {
		return nil
	}
	return func() *tls.Config {
		k := s.current()
		return &tls.Config{Certificates: []tls.Certificate{k.own}, RootCAs: k.authority, ClientCAs: k.authority}
	}
}

// ClientTLS is how a client reaches the nodes of this one's cluster; nil: in plain text.
func (c *Config) ClientTLS() (*tls.Config, error) {
	if c.TLSCert == "" {
		return nil, nil
	}
	k, err := c.readKeys()
	return &tls.Config{Certificates: []tls.Certificate{k.pair}, RootCAs: k.authority, MinVersion: tls.VersionTLS12}, err // without authority: the machine's
}

// keyFiles differs when the files have changed.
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

// checkNodeUse refuses a certificate that cannot be a node's: nodes are servers and clients of each other.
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

// readAuthorities reads the file of a setting; nil without one.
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

// readPair is tls.LoadX509KeyPair with a limit.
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
