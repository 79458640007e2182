// Package static discovers peers from a fixed list of at most 100 addresses. The list is validated when it is parsed,
// so Seeds cannot fail. The package does not resolve or contact the hosts.
package static

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// maxAddresses exceeds any real cluster size, so a longer list is a mistake.
const maxAddresses = 100

// Addresses is a list of peers.
type Addresses struct {
	list []string
}

// Parse parses a comma-separated list of HOST:PORT addresses, with IPv6 addresses in brackets. It returns an Invalid
// error for a bad list.
func Parse(list string) (*Addresses, error) {
	addrs := strings.Split(list, ",")
	if len(addrs) > maxAddresses {
		return nil, errs.New(errs.Invalid, "%d peer addresses exceed the limit of %d", len(addrs), maxAddresses)
	}
	for i, addr := range addrs {
		addrs[i] = strings.TrimSpace(addr)
		if err := check(addrs[i]); err != nil {
			return nil, err
		}
		if slices.Contains(addrs[:i], addrs[i]) {
			return nil, errs.New(errs.Invalid, "duplicate peer address %s", addrs[i])
		}
	}
	slices.Sort(addrs)
	return &Addresses{addrs}, nil
}

func check(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return errs.New(errs.Invalid, "invalid peer address %q; use HOST:PORT, for example gesta-1:7090", addr)
	}
	if host == "" || strings.ContainsAny(host, " \t/") {
		return errs.New(errs.Invalid, "invalid host in %q; use HOST:PORT, for example gesta-1:7090", addr)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return errs.New(errs.Invalid, "port in %q must be between 1 and 65535", addr)
	}
	return nil
}

// Seeds returns the sorted list.
func (a *Addresses) Seeds(context.Context) ([]string, error) { return slices.Clone(a.list), nil }
