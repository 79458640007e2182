package node

import (
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
)

// Config holds all server settings. DefaultConfig returns the defaults, and LoadConfig overrides them from a file, the
// environment and flags. Fields describes each setting, and is the source of the flags, the environment variable names
// and docs/reference/configuration.md.
type Config struct {
	Data         string        // data directory
	GRPC         string        // HOST:PORT of the gRPC listener; port 0 selects a free port
	HTTP         string        // HOST:PORT of the HTTP listener; port 0 selects a free port
	DrainTimeout time.Duration // how long shutdown waits for in-flight requests
	MinFreeDisk  int64         // minimum free bytes on the data volume
	MemoryLimit  int64         // soft memory limit in bytes; 0 derives it from the cache sizes
	Insecure     bool          // allows non-loopback listeners without TLS
	Paused       bool          // pauses subscriptions, sources, timers, retention and backups before they start
	Refold       bool          // see entity.Config.Refold
	TLSCert      string        // PEM file
	TLSKey       string        // PEM file
	TLSMode      string        // whether plaintext is accepted in addition to TLS
	TLSClientCA  string        // PEM file; if empty, client certificates are not requested
	LogLevel     string        // debug, info, warn or error
	LogFormat    string        // auto, text or json
	Admin        string        // HOST:PORT of the pprof listener; empty disables it
	TraceEvery   int64         // trace one in this many append stream frames; 0 disables it
	// CompressAfter is the age at which segments are compressed: a duration, "auto" or "never".
	CompressAfter string
	// EraseEvery is the period of the rewrites for erasures; 0 rewrites for each as soon as it is due.
	EraseEvery time.Duration
	// InitialAccess selects whether a new cluster starts in permissive ("open") or enforced ("closed") mode.
	InitialAccess string
	// AdminTokenFile is an optional file that holds a permanent admin token for automation.
	AdminTokenFile string
	// CompatSubject is the subject assigned to clients that send no credentials to a compatibility listener. If it is
	// empty, such clients are anonymous.
	CompatSubject string
	Secrets       string // optional directory of secrets for external systems
	SQLite        string // directory of SQLite sink files; defaults to one in the data directory
	Webhooks      string // optional JSON file that lists webhook handlers
	Web           HTTPConfig
	Cluster       ClusterConfig
	Timers        TimerConfig
	Limits        limits.Limits

	unknownEnv string // space-separated names of the unknown GESTA_ variables that were ignored
}

// DefaultConfig returns a Config with every setting at its default.
func DefaultConfig() Config {
	c := Config{Limits: limits.Default()}
	for _, f := range Fields() {
		if err := f.Set(&c, f.Default); err != nil {
			panic("invalid default for " + f.Name + ": " + err.Error())
		}
	}
	return c
}

// Field describes one setting.
type Field struct {
	Name    string // key in the file, with dots for nesting: "limits.event_bytes"
	Kind    Kind
	Default string
	Help    string // description, without a final period
	Reason  string // rationale for the default; may be empty
	Range   string // allowed values, if Kind does not imply them
	List    bool   // takes comma-separated values, or a YAML list in the file
	Secret  bool   // masked when settings are printed
	Get     func(*Config) string
	Set     func(*Config, string) error
}

// Kind is the type of a setting's value.
type Kind string

// The kinds of settings.
const (
	Text     Kind = "text"
	Address  Kind = "HOST:PORT"
	Path     Kind = "path"
	Size     Kind = "size" // 268435456, 256MiB, 1GiB
	Count    Kind = "number"
	Duration Kind = "duration" // 15s, 1m30s
	Bool     Kind = "true or false"
)
