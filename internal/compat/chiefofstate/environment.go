package chiefofstate

import (
	"errors"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const readSideVariable = "COS_READ_SIDE_CONFIG__"

// listenConfig collects the variables that determine the listen addresses.
type listenConfig struct {
	protocol          string
	address, httpHost string
	port, httpPort    int
}

// addresses returns the gRPC and HTTP listen addresses. The address of a disabled protocol is empty.
func (l listenConfig) addresses() (grpc, web string) {
	if l.protocol != "http" {
		grpc = net.JoinHostPort(l.address, strconv.Itoa(l.port))
	}
	if l.protocol != "grpc" {
		web = net.JoinHostPort(l.httpHost, strconv.Itoa(l.httpPort))
	}
	return grpc, web
}

// A setter parses the value of an environment variable and stores the result.
type setter func(value string) error

// setters returns the setter of each supported environment variable.
func (s *Settings) setters(l *listenConfig) map[string]setter {
	w, j, k, c := &s.WriteSide, &s.Journal, &s.Keepalive, &s.Compaction
	return map[string]setter{
		"COS_DEPLOYMENT_MODE":      choice(&s.Kubernetes, map[string]bool{"docker": false, "kubernetes": true}),
		"COS_SERVICE_NAME":         text(&s.ServiceName),
		"COS_REPLICA_COUNT":        positive(&s.Replicas),
		"COS_KUBERNETES_APP_LABEL": text(&s.AppLabel),
		"POD_IP":                   text(&s.PodIP),

		"COS_ADDRESS":         text(&l.address),
		"COS_PORT":            port(&l.port),
		"COS_SERVER_PROTOCOL": choice(&l.protocol, map[string]string{"grpc": "grpc", "http": "http", "both": "both"}),
		"COS_HTTP_ADDRESS":    text(&l.httpHost),
		"COS_HTTP_PORT":       port(&l.httpPort),

		"COS_COMMAND_HANDLER_TIMEOUT": seconds(&s.CommandTimeout),
		"COS_GRPC_CALLS_TIMEOUT":      milliseconds(&w.Timeout),
		"COS_NUM_SHARDS":              positive(&s.Tags),
		"COS_SUBSCRIPTION_ENABLED":    boolean(&s.Subscriptions),

		"COS_WRITE_SIDE_PROTOCOL":           choice(&w.HTTP, map[string]bool{"grpc": false, "http": true}),
		"COS_WRITE_SIDE_HOST":               text(&w.Host),
		"COS_WRITE_SIDE_PORT":               port(&w.Port),
		"COS_WRITE_SIDE_USE_TLS":            boolean(&w.TLS),
		"COS_WRITE_SIDE_PROTO_VALIDATION":   boolean(&w.Validate),
		"COS_WRITE_SIDE_EVENT_PROTOS":       list(&w.Events),
		"COS_WRITE_SIDE_STATE_PROTOS":       list(&w.States),
		"COS_WRITE_SIDE_PROPAGATED_HEADERS": list(&w.Propagated),
		"COS_WRITE_PERSISTED_HEADERS":       list(&w.Persisted),

		"COS_GRPC_KEEPALIVE_ENABLED":       boolean(&k.Enabled),
		"COS_GRPC_KEEPALIVE_TIME":          milliseconds(&k.Time),
		"COS_GRPC_KEEPALIVE_TIMEOUT":       milliseconds(&k.Timeout),
		"COS_GRPC_KEEPALIVE_WITHOUT_CALLS": boolean(&k.WithoutCalls),

		"COS_READ_SIDE_ENABLED": boolean(&s.ReadSides.Enabled),
		"COS_READ_SIDE_CONFIG":  text(&s.ReadSides.Config),

		"COS_JOURNAL_LOGICAL_DELETION": boolean(&c.DeleteEvents),
		"COS_DISABLE_SNAPSHOT":         boolean(&c.SnapshotsDisabled),
		"COS_SNAPSHOT_FREQUENCY":       clamped(&c.SnapshotInterval, maxSnapshotInterval),
		"COS_NUM_SNAPSHOTS_TO_RETAIN":  clamped(&c.Retain, maxSnapshots),

		"COS_DB_HOST":     func(v string) error { j.Configured, j.Host = true, v; return nil },
		"COS_DB_PORT":     port(&j.Port),
		"COS_DB_NAME":     text(&j.Database),
		"COS_DB_SCHEMA":   text(&j.Schema),
		"COS_DB_USER":     text(&j.User),
		"COS_DB_PASSWORD": verbatim(&j.Password),

		"LOG_LEVEL":              level(&s.LogLevel),
		"LOG_STYLE":              style(&s.LogFormat),
		"OTEL_JAVAAGENT_ENABLED": trueUnlessFalse(&s.Telemetry),
	}
}

// ParseSettings parses variables in the format of os.Environ. Unset and empty variables take their defaults. It also
// returns the sorted names of the variables that have no effect, including any unknown variable with the prefix COS_.
// An error has code errs.Invalid and names the variable.
func ParseSettings(environ []string) (s Settings, ignored []string, err error) {
	s = defaults()
	l := listenConfig{protocol: "grpc", address: "0.0.0.0", port: 9000, httpHost: "0.0.0.0", httpPort: 9001}
	known := s.setters(&l)
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		if strings.TrimSpace(value) == "" || serviceLink.MatchString(pair) {
			continue
		}
		if rest, one := strings.CutPrefix(name, readSideVariable); one {
			if s.ReadSides.Variables == nil {
				s.ReadSides.Variables = map[string]string{}
			}
			s.ReadSides.Variables[rest] = value
			continue
		}
		set, has := known[name]
		if !has {
			if strings.HasPrefix(name, "COS_") || slices.Contains(ignoredVariables, name) {
				ignored = append(ignored, name)
			}
			continue
		}
		switch err := set(value); {
		case errors.Is(err, errNoEffect):
			ignored = append(ignored, name)
		case err != nil:
			return s, nil, errs.New(errs.Invalid, "environment variable %s: %w", name, err).With("field", name)
		}
	}
	s.GRPC, s.HTTP = l.addresses()
	slices.Sort(ignored)
	return s, slices.Compact(ignored), nil
}

// ignoredVariables lists Chief of State variables that lack the COS_ prefix and have no effect in Gesta.
var ignoredVariables = []string{"JAVA_OPTS", "TRACE_HOST", "TRACE_PORT"}

// serviceLink matches the variables that Kubernetes injects for a service named cos, and Docker for a linked container.
var serviceLink = regexp.MustCompile(
	`^COS_(\w+_)?(SERVICE_HOST|SERVICE_PORT(_\w+)?|PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)=|^COS_(\w+_)?PORT=\w+://`)
