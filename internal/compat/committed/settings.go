package committed

import (
	"cmp"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/compat/environ"
	"github.com/gesta-db/gesta/internal/resource"
)

const variablePrefix = "COMMITTED_"

// Settings is the configuration parsed from Committed's environment variables.
type Settings struct {
	Addr   string // HOST:PORT of the API
	APIURL string // the URL at which clients reach this node; may be empty
	Token  string // empty if the API is open
	Data   string // data directory; empty if unset
	// CertFile and KeyFile enable TLS for the API, and ClientCAFile requires client certificates.
	CertFile, KeyFile, ClientCAFile string

	ReadHeaderTimeout, ReadTimeout, WriteTimeout, IdleTimeout time.Duration

	CORSOrigins   []string
	ProposalBytes int64
	ScrubInterval time.Duration // 0 disables the periodic scrub
	SafeMode      bool          // run no ingestables, syncables or scrubs

	// Node holds the Gesta settings that the variables imply, by name.
	Node map[string]string
	// Ignored lists the variables that have no effect.
	Ignored []string
}

// variables holds the variables that have not been read yet, and the first error.
type variables struct {
	unread environ.Variables
	err    error
}

func (v *variables) take(name string) string {
	value := v.unread[variablePrefix+name]
	delete(v.unread, variablePrefix+name)
	return value
}

func (v *variables) fail(name, format string, args ...any) {
	if name = variablePrefix + name; v.err == nil {
		v.err = errs.New(errs.Invalid, "environment variable "+name+" "+format, args...).With("field", name)
	}
}

func (v *variables) duration(name, fallback string) time.Duration {
	text := cmp.Or(v.take(name), fallback)
	d, err := resource.ParseDuration(text)
	if err != nil {
		v.fail(name, "is %.80q; use a duration such as 30s", text)
	}
	return time.Duration(d)
}

func (v *variables) boolean(name string) bool {
	text := cmp.Or(v.take(name), "false")
	value, err := strconv.ParseBool(text)
	if err != nil {
		v.fail(name, "is %.80q; use true or false", text)
	}
	return value
}

// ParseSettings parses variables in the format of os.Environ. An error has code errs.Invalid and names the variable.
func ParseSettings(vars []string) (*Settings, error) {
	v := &variables{unread: environ.New(vars)}
	level := v.unread.Level(variablePrefix + "LOG_LEVEL")
	v.take("LOG_LEVEL")
	s := &Settings{
		Addr: cmp.Or(v.take("API_ADDR"), ":8080"), Token: v.take("API_TOKEN"), Data: v.take("DATA_DIR"),
		CertFile: v.take("HTTP_TLS_CERT_FILE"), KeyFile: v.take("HTTP_TLS_KEY_FILE"), ClientCAFile: v.take("HTTP_TLS_CLIENT_CA_FILE"),
		ReadHeaderTimeout: v.duration("HTTP_READ_HEADER_TIMEOUT", "10s"), ReadTimeout: v.duration("HTTP_READ_TIMEOUT", "30s"),
		WriteTimeout: v.duration("HTTP_WRITE_TIMEOUT", "90s"), IdleTimeout: v.duration("HTTP_IDLE_TIMEOUT", "2m"),
		CORSOrigins:   strings.Fields(strings.ReplaceAll(v.take("HTTP_CORS_ORIGINS"), ",", " ")),
		ScrubInterval: v.duration("SCRUB_INTERVAL", "1h"), SafeMode: v.boolean("SAFE_MODE"), APIURL: v.take("API_URL"),
		Node: map[string]string{
			// Several servers can run on one host, so Gesta's own listeners use free ports.
			"grpc": "127.0.0.1:0", "http": "127.0.0.1:0", "data": "./data", "insecure": "true", "log.level": level,
			"drain_timeout": v.duration("SHUTDOWN_TIMEOUT", "30s").String(),
			"tls.peer_ca":   v.take("TLS_CA_FILE"), "tls.peer_cert": v.take("TLS_CERT_FILE"), "tls.peer_key": v.take("TLS_KEY_FILE"),
		},
	}
	if (s.CertFile == "") != (s.KeyFile == "") || s.CertFile == "" && s.ClientCAFile != "" {
		v.fail("HTTP_TLS_CERT_FILE", "and %sHTTP_TLS_KEY_FILE must both be set to enable TLS", variablePrefix)
	}
	s.readLimits(v)
	s.readPeers(v)
	maps.DeleteFunc(s.Node, func(_, value string) bool { return value == "" })
	for _, name := range slices.Sorted(maps.Keys(v.unread)) {
		if strings.HasPrefix(name, variablePrefix) {
			s.Ignored = append(s.Ignored, name)
		}
	}
	return s, v.err
}

// readLimits raises the node's limits so that a proposal of the maximum size fits into one commit.
func (s *Settings) readLimits(v *variables) {
	const maxEvent, maxCommit, envelopes = 16 * limits.MiB, 64 * limits.MiB, limits.MiB
	text := cmp.Or(v.take("MAX_PROPOSAL_BYTES"), "16777216")
	size, err := strconv.ParseInt(text, 10, 64)
	if s.ProposalBytes = size; err != nil || size < 1 || size > maxCommit {
		v.fail("MAX_PROPOSAL_BYTES", "is %.80q; use a number of bytes up to %d", text, maxCommit)
		return
	}
	l := limits.Default()
	l.CommitBytes = min(max(l.CommitBytes, int(size)+envelopes), maxCommit)
	entry := (l.MaxEntryBytes()/limits.MiB + 1) * limits.MiB
	for name, bytes := range map[string]int64{
		"commit_bytes": int64(l.CommitBytes), "event_bytes": int64(min(l.CommitBytes, maxEvent)), "in_flight_bytes": max(l.InFlightBytes, entry),
		"uncommitted_bytes": max(l.UncommittedBytes, entry), "segment_bytes": max(l.SegmentBytes, 4*entry),
	} {
		s.Node["limits."+name] = strconv.FormatInt((bytes+limits.MiB-1)/limits.MiB, 10) + "MiB"
	}
	s.Node["limits.commit_streams"] = strconv.Itoa(l.CommitEvents)
}

// readPeers derives the cluster settings. Without peers, the node is standalone and has no peer port.
func (s *Settings) readPeers(v *variables) {
	id, peers, own := cmp.Or(v.take("NODE_ID"), "1"), v.take("PEERS"), v.take("PEER_URL")
	join := v.boolean("JOIN")
	if join && !strings.Contains(peers, ",") {
		v.fail("JOIN", "requires %sPEERS with this node and the existing members", variablePrefix)
	}
	if s.Node["node_id"] = id; peers == "" {
		return
	}
	var members, others []string
	for entry := range strings.SplitSeq(peers, ",") {
		peer, address, _ := strings.Cut(strings.TrimSpace(entry), "=")
		u, err := url.Parse(address)
		if err != nil || u.Hostname() == "" || u.Port() == "" {
			v.fail("PEERS", "has the invalid entry %.80q; use ID=URL entries, as in 1=http://n1:9022,2=http://n2:9022", entry)
			return
		}
		if members = append(members, peer+"="+u.Host); peer == id {
			s.Node["peer_listen"], s.Node["peer_advertise"] = u.Host, u.Host
		} else {
			others = append(others, u.Host)
		}
	}
	if join {
		s.Node["join"], s.Node["join_wait"], members = strings.Join(others, ","), "true", nil
	}
	if s.Node["initial_members"] = strings.Join(members, ","); s.Node["peer_listen"] == "" {
		v.fail("PEERS", "has no entry for this node, whose %sNODE_ID is %.80s", variablePrefix, id)
	}
	if u, err := url.Parse(own); err == nil && net.ParseIP(u.Hostname()).IsUnspecified() {
		s.Node["peer_listen"] = u.Host // the node's own entry may name a proxy
	}
}

// CheckDataDir returns an error if Committed has written to a data directory.
func CheckDataDir(dir string) error {
	for _, name := range []string{"raft", "events", "metadata"} {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil && info.IsDir() {
			return errs.New(errs.Invalid, "%s is a data directory of Committed, whose log Gesta cannot read; set %sDATA_DIR to an empty "+
				"directory, and see docs/migration/committed.md", dir, variablePrefix).With("field", variablePrefix+"DATA_DIR")
		}
	}
	return nil
}
