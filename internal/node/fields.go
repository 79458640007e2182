package node

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
)

// Fields returns every setting in documentation order: the server settings, followed by the limits.
func Fields() []Field {
	return append(serverFields(), limitFields()...)
}

// FieldOf returns the setting with the given name in the configuration file.
func FieldOf(name string) (Field, bool) {
	for _, f := range Fields() {
		if f.Name == name {
			return f, true
		}
	}
	return Field{}, false
}

// Flag returns the setting's flag name, without leading dashes.
func (f Field) Flag() string {
	return strings.NewReplacer(".", "-", "_", "-").Replace(f.Name)
}

// Env returns the name of the setting's environment variable.
func (f Field) Env() string {
	return "GESTA_" + strings.ToUpper(strings.NewReplacer(".", "_", "-", "_").Replace(f.Name))
}

// Effective returns the setting's value for display. Secrets are masked.
func (f Field) Effective(c *Config) string {
	if v := f.Get(c); !f.Secret || v == "" {
		return v
	}
	return "(hidden)"
}

func serverFields() []Field {
	return slices.Concat([]Field{
		text(Field{Name: "data", Kind: Path, Default: "./gesta-data", Help: "data directory, created if it does not exist"},
			func(c *Config) *string { return &c.Data }),
		text(Field{Name: "grpc", Kind: Address, Default: "127.0.0.1:7070", Help: "listen address for gRPC. Port 0 selects a free port",
			Reason: "listening on loopback prevents accidental exposure"},
			func(c *Config) *string { return &c.GRPC }),
		text(Field{Name: "http", Kind: Address, Default: "127.0.0.1:7080", Help: "listen address for HTTP (JSON API, health checks and metrics). Port 0 selects a free port"},
			func(c *Config) *string { return &c.HTTP }),
		duration(Field{Name: "drain_timeout", Default: "15s", Range: "0s to 1h", Help: "maximum time that a graceful shutdown waits for in-flight requests before canceling them",
			Reason: "longer than the 10 s request timeout, and shorter than the 30 s after which most supervisors kill a process"},
			func(c *Config) *time.Duration { return &c.DrainTimeout }),
		size(Field{Name: "min_free_disk", Default: "256MiB", Range: "at least 64MiB", Help: "minimum free disk space on the data volume. Below it, appends fail with no_space",
			Reason: "free space is checked twice per second; at 200 MiB/s, the default leaves room for the writes between two checks, the next segment and a clean shutdown. A percentage would waste gigabytes on a large disk"},
			func(c *Config) *int64 { return &c.MinFreeDisk }),
		text(Field{Name: "compress_after", Kind: Text, Default: compressAuto, Range: "auto, never, or a duration such as 12h or 30d",
			Help:   "age at which sealed segments are compressed. With auto, it is 7d",
			Reason: "recent events are read most often, and scattered reads of compressed events take more CPU"},
			func(c *Config) *string { return &c.CompressAfter }),
		duration(Field{Name: "erase_every", Default: "0s", Range: "0s, or 1s to 28d",
			Help: "period at which log files are rewritten for erasures, such as 7d, so that erasures share their rewrites and " +
				"backup uploads. Events are still hidden at once, and --now does not wait. 0s adds no delay. Use the same value on all nodes",
			Reason: "erased events should leave the disks as early as possible, unless an operator accepts the delay"},
			func(c *Config) *time.Duration { return &c.EraseEvery }),
		size(Field{Name: "memory_limit", Default: "0", Range: "0, or at least 64MiB", Help: "soft memory limit for the Go runtime. 0 derives it from the cache sizes, and is 448MiB with their defaults. Views and queries use additional memory, so allow the process 1.25 times this limit plus 448MiB. The GOMEMLIMIT environment variable takes precedence",
			Reason: "garbage collection runs rarely while memory is plentiful, and more often near the limit"},
			func(c *Config) *int64 { return &c.MemoryLimit }),
		boolean(Field{Name: "insecure", Default: "false", Help: "allow listening on non-loopback addresses without TLS. Anyone who can reach the port can then read and write all data"},
			func(c *Config) *bool { return &c.Insecure }),
		boolean(Field{Name: "paused", Default: "false", Help: "start with all subscriptions, sources, timers, retention policies and backups paused until they are explicitly resumed. Use this for a copy of a cluster, such as a restored backup, that must not deliver to the original's sinks or take over its replication slots"},
			func(c *Config) *bool { return &c.Paused }),
		boolean(Field{Name: "refold", Default: "false", Help: "for development on a single node: apply an edit of fold as soon as its handler " +
			"attaches. The node ignores snapshots where the history is complete, admits builds that cannot read all events, " +
			"and rebuilds the kind's views"},
			func(c *Config) *bool { return &c.Refold }),
		text(Field{Name: "tls.cert", Kind: Path, Help: "PEM certificate chain for gRPC and HTTP, reloaded when the file changes. Requires tls.key"},
			func(c *Config) *string { return &c.TLSCert }),
		text(Field{Name: "tls.key", Kind: Path, Help: "PEM private key for tls.cert"},
			func(c *Config) *string { return &c.TLSKey }),
		text(Field{Name: "tls.mode", Kind: Text, Default: "require", Range: "prefer or require", Help: "whether TLS is mandatory once a certificate is configured. With require, only TLS connections are accepted. With prefer, every port accepts both TLS and plaintext, and peers are contacted over TLS if they support it, which allows a rolling migration to TLS. With prefer, non-loopback addresses require --insecure"},
			func(c *Config) *string { return &c.TLSMode }),
		text(Field{Name: "tls.client_ca", Kind: Path, Help: "PEM CA certificates for verifying client certificates (mutual TLS). Requires tls.cert. gRPC clients are asked for a certificate, and access rules refer to them as cert:NAME, where NAME is the first URI or DNS name, or else the common name. Clients without a certificate can send a token"},
			func(c *Config) *string { return &c.TLSClientCA }),
		text(Field{Name: "initial_access", Kind: Text, Default: "open", Range: "permissive, enforced, open or closed", Help: "access control mode of a new cluster: permissive (or open) allows requests without credentials, and enforced (or closed) denies requests that no rule allows. Use the same value on all initial nodes. To change an existing cluster, use gesta access enable or gesta access disable",
			Reason: "trying Gesta should not require credentials"},
			func(c *Config) *string { return &c.InitialAccess }),
		text(Field{Name: "admin_token_file", Kind: Path, Help: "file that contains a permanent admin token for this node, for automation. The file is reread on each use. Unlike this token, the one that the node generates in admin.token in its data directory changes at every start"},
			func(c *Config) *string { return &c.AdminTokenFile }),
		text(Field{Name: "compat_subject", Kind: Text, Range: "an access control subject, such as token:shop", Help: "subject assigned to unauthenticated clients of the compatibility listeners (gesta as) when access control is enabled, since these clients may be unable to send credentials. Anyone who can reach such a listener gets this subject's permissions"},
			func(c *Config) *string { return &c.CompatSubject }),
		text(Field{Name: "secrets", Kind: Path, Help: "directory of the secrets that resources reference, with one file per secret, named after it. A secret that is not found there is read from the environment variable GESTA_SECRET_<NAME>, where <NAME> is its name in uppercase, with hyphens replaced by underscores"},
			func(c *Config) *string { return &c.Secrets }),
		text(Field{Name: "sqlite", Kind: Path, Help: "directory for the database files of SQLite sinks (default: sqlite in the data directory)"},
			func(c *Config) *string { return &c.SQLite }),
		text(Field{Name: "log.level", Kind: Text, Default: "info", Range: "debug, info, warn or error", Help: "minimum log level"},
			func(c *Config) *string { return &c.LogLevel }),
		text(Field{Name: "log.format", Kind: Text, Default: "auto", Range: "auto, text or json", Help: "log format. With auto, logs are text in a terminal and JSON otherwise"},
			func(c *Config) *string { return &c.LogFormat }),
	}, clusterFields(), handlerFields(), timerFields(), observabilityFields(), httpFields())
}

// limitFields returns a setting for each limit. A starting node looks up many settings, so they are built only once.
var limitFields = sync.OnceValue(func() []Field {
	rows := limits.Table()
	fields := make([]Field, len(rows))
	for i, row := range rows {
		fields[i] = limitField(row)
	}
	return fields
})

func limitField(row limits.Row) Field {
	kind, parse := Count, parseCount
	switch row.Unit {
	case limits.Bytes:
		kind, parse = Size, parseSize
	case limits.Duration:
		kind, parse = Duration, parseDuration
	}
	allowed := row.Text(row.Min) + " to " + row.Text(row.Max)
	if defaults := limits.Default(); row.Name == "segment_bytes" {
		allowed += fmt.Sprintf(". Less than %dMiB requires a lower limits.commit_bytes or limits.commit_events than the default", (4*defaults.MaxEntryBytes()+limits.MiB-1)/limits.MiB)
	}
	return Field{
		Name: "limits." + row.Name, Kind: kind, Default: row.Text(row.Default),
		Help: "limit: " + row.Description, Reason: row.Reason, Range: allowed,
		Get: func(c *Config) string { return row.Text(row.Get(&c.Limits)) },
		Set: func(c *Config, s string) error {
			v, err := parse(s)
			if err == nil {
				row.Set(&c.Limits, v)
			}
			return err
		},
	}
}
