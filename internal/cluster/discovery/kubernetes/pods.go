// Package kubernetes discovers peers by listing the pods with given labels through the Kubernetes API.
//
// The result includes every running pod that has an IP address, whether or not it is ready, because a node that is
// waiting for its peers is not ready and they must still find it. Each address is the pod's IP with the named container
// port, and the list is sorted.
//
// The service account token, the CA and the namespace are reread on every call, because Kubernetes rotates the first
// two. The token is sent only to KUBERNETES_SERVICE_HOST, over TLS verified with that CA, without proxies or redirects.
// No other authentication method is supported. The service account needs only permission to list pods in the namespace.
//
// The package does not know the pods' DNS names. If certificates contain names instead of IP addresses, use dns or srv
// discovery.
//
// A call ends after 10 seconds. A response with more than 100 pods or 16 MiB is rejected, because the labels then match
// more than one cluster.
package kubernetes

import (
	"context"
	"encoding/json"
	"net"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Pods selects the pods with given labels in a namespace.
type Pods struct {
	selector  string // LABEL=VALUE,…
	namespace string // "" selects this pod's namespace
	port      string // a container port's name, or a number
	dir       string // directory of the service account files
}

// Seeds lists the pods and returns their addresses.
func (p *Pods) Seeds(ctx context.Context) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	a, err := p.loadAccess()
	if err != nil {
		return nil, err
	}
	body, err := a.list(ctx, p.selector)
	if err != nil {
		return nil, err
	}
	var pods podList
	if err := json.Unmarshal(body, &pods); err != nil || pods.Kind != "PodList" {
		return nil, a.errUnexpectedResponse("response is not a PodList")
	}
	return p.addresses(pods, a.namespace)
}

// podList holds the parts of the API response that are used.
type podList struct {
	Kind     string
	Metadata struct{ Continue string }
	Items    []pod
}

type pod struct {
	Metadata struct{ Name string }
	Spec     struct {
		Containers     []container
		InitContainers []container // sidecar init containers can also listen
	}
	Status struct{ Phase, PodIP string }
}

type container struct {
	Ports []struct {
		Name          string
		ContainerPort uint16
	}
}

func (p *Pods) addresses(pods podList, namespace string) ([]string, error) {
	if pods.Metadata.Continue != "" || len(pods.Items) > maxPods {
		return nil, errs.New(errs.Invalid, "more than %d pods in namespace %s match labels %s; use labels that match only one cluster's nodes", maxPods, namespace, p.selector)
	}
	var addrs []string
	unnamed := ""
	for _, one := range pods.Items {
		if one.Status.PodIP == "" || one.Status.Phase == "Succeeded" || one.Status.Phase == "Failed" {
			continue // the pod has no address yet, or has released it
		}
		port := one.port(p.port)
		if port == "" {
			unnamed = one.Metadata.Name
			continue
		}
		addrs = append(addrs, net.JoinHostPort(one.Status.PodIP, port))
	}
	switch {
	case len(addrs) == 0 && unnamed != "":
		return nil, errs.New(errs.Invalid, "pod %s in namespace %s has no container port named %q; name the port in the pod spec, or use its number: port=7090", unnamed, namespace, p.port)
	case len(addrs) == 0:
		return nil, errs.New(errs.NotFound, "no pod with an IP address in namespace %s matches labels %s; check the labels and namespace (%d matching pods have no address)", namespace, p.selector, len(pods.Items))
	}
	slices.Sort(addrs)
	return slices.Compact(addrs), nil
}

// port returns the number of the named port, or "" if the pod has no such port.
func (o pod) port(name string) string {
	if _, err := strconv.ParseUint(name, 10, 16); err == nil {
		return name
	}
	for _, c := range slices.Concat(o.Spec.Containers, o.Spec.InitContainers) {
		for _, p := range c.Ports {
			if p.Name == name {
				return strconv.Itoa(int(p.ContainerPort))
			}
		}
	}
	return ""
}
