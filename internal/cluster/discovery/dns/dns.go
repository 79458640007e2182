// Package dns discovers peers through DNS. [Host] uses the A and AAAA records of a name with a fixed port, and
// [Service] uses the _gesta-peer._tcp SRV records of a name, which provide hosts and ports.
//
// Each call uses the system's resolver configuration (hosts file, search domains and servers), and nothing is cached.
// Results are sorted and distinct. They may be incomplete or stale if a name server lags or caches records.
//
// In Kubernetes, use a headless service with publishNotReadyAddresses. Otherwise a node that is not ready yet finds no
// peers, and never becomes ready.
//
// A lookup ends after 5 seconds, which is one timeout of a typical resolver. A name with more than 100 records is
// rejected.
package dns

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/lazy"
)

const (
	lookupTimeout = 5 * time.Second
	maxAddresses  = 100 // exceeds any real cluster size, so more records mean a wrong name
)

// Host is a name with address records, and the port that all peers use.
type Host struct {
	name, port string
	resolver   *net.Resolver // nil selects the system's resolver
}

// ParseHost parses NAME:PORT. It returns an Invalid error for bad input.
func ParseHost(text string) (*Host, error) {
	name, port, err := net.SplitHostPort(text)
	if err != nil {
		return nil, errs.New(errs.Invalid, "invalid DNS discovery target %q; use dns:NAME:PORT, for example dns:gesta-peers:7090", text)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return nil, errs.New(errs.Invalid, "port in dns:%s must be between 1 and 65535", text)
	}
	return &Host{name: name, port: port}, checkName(name)
}

// Seeds resolves the name.
func (h *Host) Seeds(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	ips, err := h.resolver.LookupNetIP(ctx, "ip", h.name)
	if err != nil {
		return nil, lookupError(err, h.name, "address")
	}
	addrs := make([]string, len(ips))
	for i, ip := range ips {
		addrs[i] = net.JoinHostPort(ip.Unmap().String(), h.port)
	}
	return sortAndLimit(addrs, h.name)
}

// Service is a name whose SRV records list the peers.
type Service struct {
	name     string
	resolver *net.Resolver
}

// ParseService parses NAME, for a lookup of _gesta-peer._tcp.NAME. It returns an Invalid error for bad input.
func ParseService(name string) (*Service, error) {
	if strings.Contains(name, ":") {
		return nil, errs.New(errs.Invalid, "srv:%s must not include a port, because SRV records provide it; use srv:NAME", name)
	}
	return &Service{name: name}, checkName(name)
}

// Seeds resolves the SRV records. It ignores priority and weight, because every peer is contacted.
func (s *Service) Seeds(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	_, records, err := s.resolver.LookupSRV(ctx, "gesta-peer", "tcp", s.name)
	if err != nil && len(records) == 0 { // if there are records, the error only reports skipped malformed ones
		return nil, lookupError(err, "_gesta-peer._tcp."+s.name, "SRV")
	}
	var addrs []string
	for _, r := range records {
		// the target "." means that the service is not offered
		if host := strings.TrimSuffix(r.Target, "."); host != "" && r.Port != 0 {
			addrs = append(addrs, net.JoinHostPort(host, strconv.Itoa(int(r.Port))))
		}
	}
	if len(addrs) == 0 {
		return nil, errs.New(errs.NotFound, "SRV records of _gesta-peer._tcp.%s list no peers; each needs a target and a port", s.name)
	}
	return sortAndLimit(addrs, s.name)
}

// nameRE matches a DNS name. It allows underscores, which are invalid in host names but occur in service names.
var nameRE = lazy.Regexp(`^[A-Za-z0-9_-]{1,63}(\.[A-Za-z0-9_-]{1,63})*\.?$`)

func checkName(name string) error {
	if len(name) > 253 || !nameRE().MatchString(name) {
		return errs.New(errs.Invalid, "invalid DNS name %q; use letters, digits, hyphens and dots", name)
	}
	return nil
}

func sortAndLimit(addrs []string, name string) ([]string, error) {
	slices.Sort(addrs)
	if addrs = slices.Compact(addrs); len(addrs) > maxAddresses {
		return nil, errs.New(errs.Invalid, "%s resolves to %d addresses, exceeding the limit of %d; use a name that resolves only to the cluster's nodes", name, len(addrs), maxAddresses)
	}
	return addrs, nil
}

// lookupError distinguishes a name that does not exist from an unresponsive name server.
func lookupError(err error, name, records string) error {
	var failed *net.DNSError
	if errors.As(err, &failed) && failed.IsNotFound {
		return errs.New(errs.NotFound, "%s has no %s records; check the name. In Kubernetes, the service must be headless with "+
			"publishNotReadyAddresses, and its pods must be running: %w", name, records, err)
	}
	return errs.New(errs.Unavailable, "cannot look up %s records for %s; check that the name servers are reachable: %w", records, name, err)
}
