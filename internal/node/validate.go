package node

import (
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

const (
	minFreeDiskLowerBound = 64 * limits.MiB // leaves room for one segment of the default size
	minMemoryLimit        = 64 * limits.MiB
	maxDrainTimeout       = time.Hour
	maxEraseEvery         = 28 * 24 * time.Hour // with the day for late retries, a rewrite starts within 30 days
)

// Validate checks each setting and their combinations. It returns an invalid error that names the offending setting. It
// reads the TLS files, but modifies nothing.
func (c *Config) Validate() error {
	for _, check := range []func() error{c.checkPaths, c.checkAddresses, c.checkSizes, c.checkCompression, c.checkLog, c.checkHTTP, c.checkCompatSubject, c.checkInitialAccess, c.checkTLS, c.checkCluster, c.checkExposure, c.checkAdmin, c.checkTimers, c.checkRefold, c.Limits.Validate} {
		if err := check(); err != nil {
			return err
		}
	}
	return nil
}

// invalidSetting returns the error for a bad setting. The message includes both the setting's name and its flag, so
// that users can find it wherever they set it.
func invalidSetting(name, format string, args ...any) error {
	where := name
	if f, ok := FieldOf(name); ok { // addresses of extra servers may have no setting
		where += " (--" + f.Flag() + ")"
	}
	return errs.New(errs.Invalid, where+" "+format, args...).With("field", name)
}

func (c *Config) checkPaths() error {
	if strings.TrimSpace(c.Data) == "" {
		return invalidSetting("data", "is empty; set it to a directory, for example ./gesta-data")
	}
	if _, err := os.Stat(c.AdminTokenFile); err != nil && authn.LooksLikeToken(c.AdminTokenFile) {
		return invalidSetting("admin_token_file", "does not exist, and its name looks like a token; write the token to a file and give that file's name")
	}
	return nil
}

func (c *Config) checkAddresses() error {
	return checkDistinct(c.clientAddresses())
}

// checkDistinct rejects addresses that are malformed or are used by two listeners.
func checkDistinct(all []address) error {
	taken := map[string]string{}
	for _, a := range all {
		if err := checkAddress(a.setting, a.addr); err != nil {
			return err
		}
		if other := taken[a.addr]; other != "" && !freePort(a.addr) {
			return invalidSetting(a.setting, "is %s, the same as %s; each listener needs its own port", a.addr, other)
		}
		taken[a.addr] = a.setting
	}
	return nil
}

func checkAddress(name, addr string) error {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		return invalidSetting(name, "is %q; expected HOST:PORT, for example 127.0.0.1:7070, or :7070 for all interfaces", addr)
	}
	if n, err := strconv.Atoi(port); err != nil || n < 0 || n > 65535 {
		return invalidSetting(name, "is %q; the port must be a number from 0 to 65535", addr)
	}
	return nil
}

func (c *Config) checkSizes() error {
	switch {
	case c.MinFreeDisk < minFreeDiskLowerBound:
		return invalidSetting("min_free_disk", "is %s; it must be at least %s to leave room for a clean shutdown", sizeText(c.MinFreeDisk), sizeText(minFreeDiskLowerBound))
	case c.MemoryLimit != 0 && c.MemoryLimit < minMemoryLimit:
		return invalidSetting("memory_limit", "is %s; it must be 0 or at least %s", sizeText(c.MemoryLimit), sizeText(minMemoryLimit))
	case c.EraseEvery != 0 && (c.EraseEvery < time.Second || c.EraseEvery > maxEraseEvery):
		return invalidSetting("erase_every", "is %s; it must be 0s, or from 1s to 28d", c.EraseEvery)
	case c.DrainTimeout < 0 || c.DrainTimeout > maxDrainTimeout:
		return invalidSetting("drain_timeout", "is %s; it must be from 0s to %s", c.DrainTimeout, maxDrainTimeout)
	}
	return nil
}

var (
	logLevels  = []string{"debug", "info", "warn", "error"}
	logFormats = []string{"auto", "text", "json"}
	tlsModes   = []string{"prefer", "require"}
)

func (c *Config) checkLog() error {
	if !slices.Contains(logLevels, c.LogLevel) {
		return invalidSetting("log.level", "is %q; it must be one of %s", c.LogLevel, strings.Join(logLevels, ", "))
	}
	if !slices.Contains(logFormats, c.LogFormat) {
		return invalidSetting("log.format", "is %q; it must be one of %s", c.LogFormat, strings.Join(logFormats, ", "))
	}
	return nil
}

func (c *Config) checkTLS() error {
	k := &c.Cluster
	switch {
	case !slices.Contains(tlsModes, c.TLSMode):
		return invalidSetting("tls.mode", "is %q; it must be one of %s", c.TLSMode, strings.Join(tlsModes, ", "))
	case (k.PeerCert == "") != (k.PeerKey == "") || k.PeerCert != "" && k.PeerCA == "":
		return invalidSetting("tls.peer_cert", "and tls.peer_key must be set together, and require tls.peer_ca")
	case c.prefersTLS() && c.TLSCert == "" && k.PeerCert == "":
		return invalidSetting("tls.mode", "is prefer, which requires tls.cert and tls.key")
	case c.TLSCert == "" && c.TLSClientCA != "":
		return invalidSetting("tls.client_ca", "requires tls.cert and tls.key, because client certificates need TLS")
	case c.TLSCert == "" && c.TLSKey == "" && k.PeerCert == "":
		return nil
	case c.TLSCert == "" && c.TLSKey != "":
		return invalidSetting("tls.cert", "is required when tls.key is set")
	case c.TLSCert != "" && c.TLSKey == "":
		return invalidSetting("tls.key", "is required when tls.cert is set")
	}
	_, err := c.readKeys()
	return err
}

// prefersTLS reports whether plaintext connections are accepted in addition to TLS.
func (c *Config) prefersTLS() bool { return c.TLSMode == "prefer" }

// acceptsPlaintext reports whether clients can connect without TLS.
func (c *Config) acceptsPlaintext() bool { return c.TLSCert == "" || c.prefersTLS() }

// acceptsPlaintextPeers reports whether unauthenticated peers are accepted in permissive mode.
func (c *Config) acceptsPlaintextPeers() bool { return c.Cluster.PeerCA == "" || c.prefersTLS() }

// checkExposure rejects non-loopback listeners that accept plaintext, unless the operator has set insecure.
func (c *Config) checkExposure() error {
	if k := c.Cluster; c.prefersTLS() && !c.Insecure && k.PeerListen != "" && !authn.IsLoopback(k.PeerListen) {
		return c.plaintextExposedError("peer_listen", k.PeerListen)
	}
	if k := c.Cluster; k.PeerListen != "" && k.PeerCA == "" && !c.Insecure && !authn.IsLoopback(k.PeerListen) {
		return invalidSetting("peer_listen", "is %s, which is reachable from other hosts, but peer authentication is not configured; set --tls-cert, --tls-key and --tls-peer-ca, listen on 127.0.0.1, or pass --insecure to accept that anyone can impersonate a node", k.PeerListen)
	}
	return c.checkSecured(c.clientAddresses())
}

func (c *Config) plaintextExposedError(setting, addr string) error {
	return invalidSetting(setting, "is %s, which is reachable from other hosts, and --tls-mode prefer accepts plaintext; pass --insecure until all nodes and clients use TLS, or omit --tls-mode", addr)
}

func (c *Config) checkSecured(all []address) error {
	for _, a := range all {
		if c.prefersTLS() && !c.Insecure && !authn.IsLoopback(a.addr) {
			return c.plaintextExposedError(a.setting, a.addr)
		}
		if c.TLSCert == "" && !c.Insecure && !authn.IsLoopback(a.addr) {
			return invalidSetting(a.setting, "is %s, which is reachable from other hosts, but TLS is not configured; set --tls-cert and --tls-key, listen on 127.0.0.1, or pass --insecure to accept that anyone can read and write all data", a.addr)
		}
	}
	return nil
}

// checkClients validates all client-facing addresses, including those of extra servers.
func (c *Config) checkClients(all []address) error {
	if err := checkDistinct(all); err != nil {
		return err
	}
	return c.checkSecured(all)
}

// exposed reports whether other hosts can connect to the server without TLS.
func (c *Config) exposed(clients []address) bool {
	open := c.acceptsPlaintext() && slices.ContainsFunc(clients, func(a address) bool { return !authn.IsLoopback(a.addr) })
	return open || c.Cluster.PeerListen != "" && c.acceptsPlaintextPeers() && !authn.IsLoopback(c.Cluster.PeerListen)
}
