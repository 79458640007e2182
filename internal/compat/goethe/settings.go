package goethe

import (
	"net"
	"strconv"

	"github.com/gesta-db/gesta/internal/compat/environ"
)

// Settings is the configuration parsed from Goethe's environment variables.
type Settings struct {
	GRPC     string // HOST:PORT
	Metrics  string // HOST:PORT
	Data     string // data directory; empty if unset
	LogLevel string // as in node.Config; empty if unset
}

// DefaultDataDir is Goethe's default data directory.
const DefaultDataDir = "/var/lib/goethe/data"

// ParseSettings parses variables in the format of os.Environ. An error has code errs.Invalid and names the variable.
func ParseSettings(vars []string) (s Settings, err error) {
	v := environ.New(vars)
	port, err := v.Port(1337, "GOETHE_PORT", "PORT")
	if err != nil {
		return s, err
	}
	metrics, err := v.Port(5000, "GOETHE_PROMETHEUS_PORT", "PROMETHEUS_PORT")
	if err != nil {
		return s, err
	}
	s.GRPC, s.Metrics = net.JoinHostPort("", strconv.Itoa(port)), net.JoinHostPort("", strconv.Itoa(metrics))
	s.Data, _ = v.First("GOETHE_STORAGE_FILE", "STORAGE_FILE")
	s.LogLevel = v.Level("GOETHE_LOG_LEVEL", "LOG_LEVEL")
	return s, nil
}
