// Package dns finds peers by a name: the A and AAAA records of a host, each with one port (Host), or the SRV records
// _gesta-peer._tcp of a name, which bring host and port (Service).
//
// It asks as the system is configured (hosts file, search domains, servers), anew each time: nothing is kept. It promises
// addresses that are sorted and different. It does not know whether the records are complete: a name server that answers late, or
// from memory, tells of yesterday's peers.
//
// In Kubernetes the name is that of a headless service with publishNotReadyAddresses, else a node that is not ready yet finds
// nobody, and never becomes ready.
//
// Limits: a call ends after 5 s, which is one timeout of the usual resolver; a name with over 100 records is refused.
package dns

import (
	"context"
	"errors"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

const (
	patience = 5 * time.Second
	most     = 100 // more than a cluster has nodes: the name is another one's
)

// Host is a name with address records, and the port that all peers share.
type Host struct {
	name, port string
	resolver   *net.Resolver // nil: the system's
}

// ParseHost reads NAME:PORT. The error is invalid.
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

// Seeds looks the name up.
func (h *Host) Seeds(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ips, err := h.resolver.LookupNetIP(ctx, "ip", h.name)
	if err != nil {
		return nil, explain(err, h.name, "address")
	}
	addrs := make([]string, len(ips))
	for i, ip := range ips {
		addrs[i] = net.JoinHostPort(ip.Unmap().String(), h.port)
	}
	return bounded(addrs, h.name)
}

// Service is a name whose SRV records tell of the peers.
type Service struct {
	name     string
	resolver *net.Resolver
}

// ParseService reads NAME; what is looked up is _gesta-peer._tcp.NAME. The error is invalid.
func ParseService(name string) (*Service, error) {
	if strings.Contains(name, ":") {
		return nil, errs.New(errs.Invalid, "srv:%s must not include a port, because SRV records provide it; use srv:NAME", name)
	}
	return &Service{name: name}, checkName(name)
}

// Seeds looks the records up. Priority and weight are not heeded, since every peer is asked.
func (s *Service) Seeds(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_, records, err := s.resolver.LookupSRV(ctx, "gesta-peer", "tcp", s.name)
	if err != nil && len(records) == 0 { // with some, the error is about malformed ones that were left out
		return nil, explain(err, "_gesta-peer._tcp."+s.name, "SRV")
	}
	var addrs []string
	for _, r := range records {
		if host := strings.TrimSuffix(r.Target, "."); host != "" && r.Port != 0 { // a target "." says: not offered here
			addrs = append(addrs, net.JoinHostPort(host, strconv.Itoa(int(r.Port))))
		}
	}
	if len(addrs) == 0 {
		return nil, errs.New(errs.NotFound, "SRV records of _gesta-peer._tcp.%s list no peers; each needs a target and a port", s.name)
	}
	return bounded(addrs, s.name)
}

// labels is what a name is made of; underscores are no host's, but some services' names have them.
var labels = regexp.MustCompile(`^[A-Za-z0-9_-]{1,63}(\.[A-Za-z0-9_-]{1,63})*\.?$`)

func checkName(name string) error {
	if len(name) > 253 || !labels.MatchString(name) {
		return errs.New(errs.Invalid, "invalid DNS name %q; use letters, digits, hyphens and dots", name)
	}
	return nil
}

func bounded(addrs []string, name string) ([]string, error) {
	slices.Sort(addrs)
	if addrs = slices.Compact(addrs); len(addrs) > most {
		return nil, errs.New(errs.Invalid, "%s resolves to %d addresses, exceeding the limit of %d; use a name that resolves only to the cluster's nodes", name, len(addrs), most)
	}
	return addrs, nil
}

// explain tells a name that is not there from a name server that does not answer.
func explain(err error, name, records string) error {
	var failed *net.DNSError
	if errors.As(err, &failed) && failed.IsNotFound {
		return errs.New(errs.NotFound, "%s has no %s records; check the name. In Kubernetes, the service must be headless with "+
			"publishNotReadyAddresses, and its pods must be running: %w", name, records, err)
	}
	return errs.New(errs.Unavailable, "cannot look up %s records for %s; check that the name servers are reachable: %w", records, name, err)
}
