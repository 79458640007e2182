// Package environ reads the environment variables of other products.
//
// It passes over what Kubernetes puts into each container for a service of the product's name (GOETHE_PORT=tcp://10.0.0.7:1337), and what is
// set to nothing. It knows no product.
package environ

import (
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

// Variables are those that are set, by their names.
type Variables map[string]string

// New takes them as os.Environ gives them.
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

// First gives the value of the first of the names that is set, and which it was; empty: none is.
func (v Variables) First(names ...string) (value, name string) {
	for _, name := range names {
		if value, set := v[name]; set {
			return value, name
		}
	}
	return "", ""
}

// Port reads a port; usual: none of the names is set. The error is invalid, and names the variable.
func (v Variables) Port(usual int, names ...string) (int, error) {
	value, name := v.First(names...)
	if name == "" {
		return usual, nil
	}
	port, err := strconv.ParseUint(value, 10, 16)
	if err != nil {
		return 0, errs.New(errs.Invalid, "environment variable %s has invalid port %.80q; use a number up to 65535", name, value).With("field", name)
	}
	return int(port), nil
}

// levels are the names that other products have for what a node logs.
var levels = map[string]string{
	"trace": "debug", "debug": "debug", "info": "info", "warn": "warn", "warning": "warn", "error": "error", "fatal": "error", "panic": "error", "off": "error",
}

// Level reads a log level in the node's words; empty: none of the names is set to one.
func (v Variables) Level(names ...string) string {
	value, _ := v.First(names...)
	return levels[strings.ToLower(value)]
}
