package node

import (
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/action/actionadmin"
)

// serveActions registers the admin API for timers and actions.
func (n *Node) serveActions(o *options) *actionadmin.Server {
	server := actionadmin.NewServer(actionadmin.Options{
		Router: n.engine.router, Meta: n.engine.host.Meta(), Gateway: n.gate, Outbox: n.outbox, Subscriptions: n.consumers,
		Limits: &n.config.Limits, Now: o.clock.Now, TimerNow: n.timerControl.Now, Advance: n.timerControl.Advance,
	})
	gestav1.RegisterActionsServer(n.gate.Admin(), server)
	return server
}

// actionMetrics registers the counter of action outcomes, and returns the function that increments it.
func (m *metrics) actionMetrics() func(kind, outcome string) {
	outcomes := m.counterVec("gesta_actions_total",
		"Commands between entities whose outcome this node has recorded, by the target's kind and the outcome: accepted, rejected, gone or abandoned.", "kind", "outcome")
	for _, outcome := range []string{handling.OutcomeAccepted, handling.OutcomeRejected, handling.OutcomeGone, handling.OutcomeAbandoned} {
		outcomes.WithLabelValues(otherKinds, outcome)
	}
	return func(kind, outcome string) { outcomes.WithLabelValues(m.entity.kinds.served(kind).name, outcome).Inc() }
}
