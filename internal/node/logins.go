package node

import (
	"context"

	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// WithLogins makes the node share the registry of its connectors' logins with its peers.
func WithLogins(r *login.Registry) Option { return func(o *options) { o.logins = r } }

// openLogins connects the registry to the peers, and creates the monitor that sources and subscriptions consult.
func (n *Node) openLogins(o *options) {
	if o.logins != nil {
		o.logins.Join(&n.engine.mux, n.engine.callOthers, n.health.Threshold())
	}
	o.loginMonitor = login.NewMonitor(login.MonitorOptions{
		Resources: func() ([]login.Resource, <-chan struct{}) {
			all, _, changed := n.engine.host.Meta().Resources("")
			return n.loginResources(o, all), changed
		},
		Running:   func() []string { return append(n.sources.LocalIDs(), n.subscriptions.LocalIDs()...) },
		Threshold: n.health.Threshold(),
	})
}

// startLoginProbes probes the logins of the resources until ctx is done.
func (n *Node) startLoginProbes(ctx context.Context, o *options) {
	if o.idleConnectors {
		return
	}
	n.serving.Go(func() { o.loginMonitor.Run(ctx) })
	n.health.RegisterProbes(ctx, func() (probes []health.Probe) {
		for _, w := range o.loginMonitor.Watches() {
			probe := n.resourceProbe(w.Kind, w.Name, w.Version, w.Probe)
			probe.Due = w.Due
			probes = append(probes, probe)
		}
		return probes
	})
}

// loginResources returns the active resources that open sessions with an external system.
func (n *Node) loginResources(o *options, all []resource.Resource) (found []login.Resource) {
	for i := range all {
		r := &all[i]
		body := externalSpec(r)
		watched := login.Resource{ID: r.ID, Kind: r.Kind, Name: r.Name, Version: r.Version().Change}
		var open func() (login.Target, error)
		switch spec := body.(type) {
		case *resource.Source, *resource.Topic:
			open = func() (login.Target, error) { return n.sources.OpenTarget(r) }
		case *resource.Subscription:
			if spec.Disabled || spec.To.HTTP != nil {
				continue
			}
			open = func() (login.Target, error) { return subscription.OpenTarget(o.sinks[spec.To.Kind()], spec) }
			watched.MayBeOffline = spec.ExpectedDelay != 0
		default:
			continue
		}
		secrets := (&resource.Declaration{Body: body}).Secrets()
		watched.SecretVersion = func() uint64 { return o.secrets.Version(secrets) }
		watched.Open = func() (login.Target, error) {
			if err := o.checkSecrets(secrets); err != nil {
				return login.Target{}, err
			}
			return open()
		}
		found = append(found, watched)
	}
	return found
}
