package discovery

import (
	"context"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/discovery/dns"
	"github.com/gesta-db/gesta/internal/cluster/discovery/kubernetes"
	"github.com/gesta-db/gesta/internal/cluster/discovery/static"
)

// Finder discovers peers. Seeds returns at least one HOST:PORT address, sorted, or a coded error that includes the
// remedy. Unavailable and NotFound errors may be transient.
type Finder interface {
	Seeds(ctx context.Context) ([]string, error)
}

const usageHint = "use static:HOST:PORT,…, dns:NAME:PORT, srv:NAME, or kubernetes:LABEL=VALUE[,namespace=NAMESPACE][,port=NAME]"

// Parse returns the Finder for a setting in one of the forms listed in the package documentation, or an Invalid error.
// It performs no lookups.
func Parse(setting string) (Finder, error) {
	kind, rest, found := strings.Cut(setting, ":")
	if !found || rest == "" {
		return nil, errs.New(errs.Invalid, "invalid peer discovery setting %q; %s", setting, usageHint)
	}
	switch kind {
	case "static":
		return asFinder(static.Parse(rest))
	case "dns":
		return asFinder(dns.ParseHost(rest))
	case "srv":
		return asFinder(dns.ParseService(rest))
	case "kubernetes":
		return asFinder(kubernetes.Parse(rest))
	}
	return nil, errs.New(errs.Invalid, "unknown peer discovery method %q; %s", kind, usageHint)
}

// asFinder avoids returning a non-nil Finder that holds a nil pointer.
func asFinder[F Finder](f F, err error) (Finder, error) {
	if err != nil {
		return nil, err
	}
	return f, nil
}
