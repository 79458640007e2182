package compatcmd

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
)

const (
	// peerPort is the port of the peer listener in a Chief of State deployment.
	peerPort = "7090"
	// lookupTimeout limits the DNS lookup of the deployment's service name.
	lookupTimeout = 2 * time.Second
)

// discoverySettings returns the settings that make nodes discover each other as Chief of State nodes do: by a
// Kubernetes pod label or by a DNS name. It returns nil for a standalone node.
func discoverySettings(ctx context.Context, s *chiefofstate.Settings) (map[string]string, error) {
	own, how := s.PodIP, "kubernetes:app="+s.AppLabel+",port="+peerPort
	switch {
	case s.Kubernetes && s.AppLabel == "":
		return nil, errs.New(errs.Invalid, "COS_KUBERNETES_APP_LABEL is required when COS_DEPLOYMENT_MODE is kubernetes; set it to the value of the pods' app label").
			With("field", "COS_KUBERNETES_APP_LABEL")
	case !s.Kubernetes:
		how = "dns:" + s.ServiceName + ":" + peerPort
		named := ownAddressOf(ctx, s.ServiceName)
		if named == "" && s.Replicas == 1 {
			return nil, nil
		}
		own = cmp.Or(own, named)
	}
	return map[string]string{
		"peer_listen": ":" + peerPort, "peer_advertise": net.JoinHostPort(cmp.Or(own, ownAddress()), peerPort), "discover": how, "founders": strconv.Itoa(s.Replicas),
	}, nil
}

// ownAddressOf returns the local IP address to which name resolves, or "" if there is none.
func ownAddressOf(ctx context.Context, name string) string {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found, _ := net.DefaultResolver.LookupHost(ctx, name) // the name, or a DNS server, may not exist
	for _, own := range ownAddresses() {
		if slices.Contains(found, own.String()) {
			return own.String()
		}
	}
	return ""
}

// ownAddress returns this machine's first global unicast address.
func ownAddress() string {
	for _, own := range ownAddresses() {
		if own.IsGlobalUnicast() {
			return own.String()
		}
	}
	return "127.0.0.1"
}

// ownAddresses returns the IP addresses of this machine's network interfaces.
func ownAddresses() (ips []net.IP) {
	all, _ := net.InterfaceAddrs()
	for _, one := range all {
		if n, ok := one.(*net.IPNet); ok {
			ips = append(ips, n.IP)
		}
	}
	return ips
}
