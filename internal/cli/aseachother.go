package cli

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/errs"
)

const (
	// peerPort is where the nodes of a deployment listen for each other.
	peerPort = "7090"
	// lookUpWithin bounds the question whether the deployment has a name.
	lookUpWithin = 2 * time.Second
)

// findEachOther gives the settings with which nodes find each other as those of Chief of State do: as pods with a label, or by a name. It
// gives none for a node that is to stay alone.
func findEachOther(ctx context.Context, s *chiefofstate.Settings) (map[string]string, error) {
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

// ownAddressOf is the one of this machine's that a name has; empty: the name is not the deployment's, or there is none.
func ownAddressOf(ctx context.Context, name string) string {
	ctx, cancel := context.WithTimeout(ctx, lookUpWithin)
	defer cancel()
	found, _ := net.DefaultResolver.LookupHost(ctx, name) // there may be no such name, and no name server
	for _, own := range ownAddresses() {
		if slices.Contains(found, own.String()) {
			return own.String()
		}
	}
	return ""
}

// ownAddress is the machine's first one that others can reach.
func ownAddress() string {
	for _, own := range ownAddresses() {
		if own.IsGlobalUnicast() {
			return own.String()
		}
	}
	return "127.0.0.1"
}

func ownAddresses() (ips []net.IP) {
	all, _ := net.InterfaceAddrs()
	for _, one := range all {
		if n, ok := one.(*net.IPNet); ok {
			ips = append(ips, n.IP)
		}
	}
	return ips
}
