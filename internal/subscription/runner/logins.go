package runner

import (
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// secretVersion returns the version of the secrets for which a subscription's lanes should run.
func (m *Subscriptions) secretVersion(s *definition) uint64 {
	return m.opts.LoginMonitor.AdoptedSecrets(s.id, s.name, s.version, m.opts.Secrets.Version(s.secrets))
}

// LocalIDs returns the subscription ID of each lane on this node.
func (m *Subscriptions) LocalIDs() (ids []string) {
	for _, r := range m.lanes.All() {
		ids = append(ids, r.sub.id)
	}
	return ids
}

// retryLogins permits an immediate login to the sinks of the given lanes.
func (m *Subscriptions) retryLogins(lanes []*laneRunner) {
	done := map[string]bool{}
	for _, r := range lanes {
		spec := r.sub.spec
		if done[r.sub.id] || !spec.IsExternal() || spec.To.HTTP != nil {
			continue
		}
		done[r.sub.id] = true
		_ = errs.Guard(func() error { // the lane reports a sink that cannot be opened
			target, err := subscription.OpenTarget(m.opts.Factories[spec.To.Kind()], spec)
			if err == nil {
				target.Account.Retry()
				target.Close()
			}
			return err
		})
	}
}
