package source

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/resource"
)

// Pinger is a Connector that can test its access to the upstream system inexpensively.
type Pinger interface {
	// Ping connects and authenticates. Its error contains no secrets.
	Ping(ctx context.Context) error
}

// OpenTarget creates the connector of a source or Kafka-backed topic for a probe, which reads its secrets.
func (m *Sources) OpenTarget(r *resource.Resource) (login.Target, error) {
	connector, err := m.openForCheck(r, nil)
	if err != nil {
		return login.Target{}, err
	}
	target := login.Target{Account: login.AccountOf(connector), Ping: func(context.Context) error { return nil }}
	if remote, ok := connector.(Pinger); ok {
		target.Ping = remote.Ping
	}
	return target, nil
}

// secretVersion returns the version of the secrets for which a source should run.
func (m *Sources) secretVersion(s *source) uint64 {
	return m.opts.LoginMonitor.AdoptedSecrets(s.id, s.name, s.version, m.opts.Secrets.Version(s.secrets))
}

// LocalIDs returns the IDs of the sources and Kafka-backed topics on this node.
func (m *Sources) LocalIDs() (ids []string) {
	for _, r := range m.all.All() {
		ids = append(ids, r.def.id)
	}
	return ids
}

// retryLogin permits an immediate login with a source's current secrets.
func (m *Sources) retryLogin(r *sourceRunner) {
	if m.opts.Logins == nil {
		return
	}
	_ = errs.Guard(func() error { // the worker reports a connector that cannot be created
		connector, err := m.open(&r.def, r.shard, r.log)
		if err == nil {
			login.AccountOf(connector).Retry()
		}
		return err
	})
}
