// Package environ provides helpers for parsing the environment variables of the products that Gesta emulates.
//
// It ignores empty variables and the service links that Kubernetes injects into each container, such as
// GOETHE_PORT=tcp://10.0.0.7:1337. It contains nothing specific to one product.
package environ

import (
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Variables maps the names of set variables to their values.
type Variables map[string]string

// New parses variables in the format of os.Environ.
func New(environ []string) Variables {
	v := Variables{}
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		value = strings.TrimSpace(value)
		if value == "" || strings.Contains(value, "://") && strings.Contains(name, "PORT") {
			continue
		}
		v[name] = value
	}
	return v
}

// First returns the value and name of the first listed variable that is set, or empty strings if none is.
func (v Variables) First(names ...string) (value, name string) {
	for _, name := range names {
		if value, set := v[name]; set {
			return value, name
		}
	}
	return "", ""
}

// Port parses the first listed variable that is set as a port, or returns fallback if none is. An error has code
// errs.Invalid and names the variable.
func (v Variables) Port(fallback int, names ...string) (int, error) {
	value, name := v.First(names...)
	if name == "" {
		return fallback, nil
	}
	port, err := strconv.ParseUint(value, 10, 16)
	if err != nil {
		return 0, errs.New(errs.Invalid, "environment variable %s has invalid port %.80q; use a number up to 65535", name, value).With("field", name)
	}
	return int(port), nil
}

// levels maps the log levels of other products to the node's.
var levels = map[string]string{
	"trace": "debug", "debug": "debug", "info": "info", "warn": "warn", "warning": "warn", "error": "error", "fatal": "error", "panic": "error", "off": "error",
}

// Level returns the node log level for the first listed variable that is set, or "" if it is not a known level.
func (v Variables) Level(names ...string) string {
	value, _ := v.First(names...)
	return levels[strings.ToLower(value)]
}
