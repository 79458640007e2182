package bkes

import (
	"net"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/environ"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// Settings is the configuration parsed from the BKES environment variables.
type Settings struct {
	Topic    string   // Kafka topic name
	Brokers  []string // HOST:PORT
	Addr     string   // HOST:PORT
	Data     string   // data directory
	LogLevel string   // as in node.Config; empty if unset
	// ReplyBytes limits the size of a Retrieve reply. Java clients reject more than 4 MiB.
	ReplyBytes int
}

// ParseSettings parses variables in the format of os.Environ. An error has code errs.Invalid and names the variable.
func ParseSettings(vars []string) (s Settings, err error) {
	v := environ.New(vars)
	var missing []string
	for _, name := range []string{"KAFKA_TOPIC", "KAFKA_BROKERS"} {
		if v[name] == "" {
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 {
		return s, errs.New(errs.Invalid, "missing environment variables: %s. BKES serves one Kafka topic, for example KAFKA_TOPIC=orders KAFKA_BROKERS=kafka:9092", strings.Join(missing, ", ")).With("field", missing[0])
	}
	s.Topic = v["KAFKA_TOPIC"]
	if err := resource.CheckKafkaTopic(s.Topic); err != nil {
		return s, errs.New(errs.Invalid, "environment variable KAFKA_TOPIC %w", err).With("field", "KAFKA_TOPIC")
	}
	if s.Brokers, err = brokers(v["KAFKA_BROKERS"]); err != nil {
		return s, err
	}
	port, err := v.Port(50030, "API_PORT")
	if err != nil {
		return s, err
	}
	s.Addr = net.JoinHostPort("", strconv.Itoa(port))
	s.Data, _ = v.First("DATA_PATH")
	s.LogLevel = level(v["RUST_LOG"])
	return s, nil
}

// brokers parses a comma-separated list of addresses. The default port is 9092.
func brokers(text string) (all []string, err error) {
	for one := range strings.SplitSeq(text, ",") {
		if one = strings.TrimSpace(one); one == "" {
			continue
		}
		if !strings.Contains(one, ":") {
			one += ":9092"
		}
		if host, port, err := net.SplitHostPort(one); err != nil || host == "" || port == "" || strings.ContainsAny(one, " /") {
			return nil, errs.New(errs.Invalid, "environment variable KAFKA_BROKERS has invalid address %.80q; use host:port, for example kafka:9092", one).With("field", "KAFKA_BROKERS")
		}
		all = append(all, one)
	}
	if len(all) == 0 {
		return nil, errs.New(errs.Invalid, "environment variable KAFKA_BROKERS lists no brokers; use host:port, for example kafka:9092").With("field", "KAFKA_BROKERS")
	}
	return all, nil
}

// level returns the first log level in a RUST_LOG filter such as warn,bkes=debug.
func level(filter string) string {
	for _, word := range strings.FieldsFunc(filter, func(r rune) bool { return r == ',' || r == '=' }) {
		if known := environ.New([]string{"level=" + word}).Level("level"); known != "" {
			return known
		}
	}
	return ""
}

// name returns the Gesta topic name: the Kafka topic name, adapted to Gesta's naming rules.
func (s *Settings) name() string {
	if name := strings.ToLower(s.Topic); event.CheckTopic(name) == nil {
		return name
	}
	return "bkes"
}
