package entity

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/errs/errfield"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// CheckAttach returns the error with which Attach would refuse one of a handler's kinds, if the topic had the given
// migrations and compaction policy. It changes nothing.
//
// Unlike Attach, it does not count a build that has recently left as restarting, because a rollback looks the same.
func (d *Dispatcher) CheckAttach(ctx context.Context, h *Hello, k KindConfig, m Migrations, policy Compaction) error {
	k.migrations = func() Migrations { return m }
	k.AllowUnreadable = k.AllowUnreadable || d.cfg.Refold
	if err := policy.check(&k, h); err != nil {
		return err
	}
	if err := d.checkReadable(ctx, &k, h); err != nil && errs.CodeOf(err) != errs.NotFound { // Attach creates the topic
		return err
	}
	if k.unreadable != "" && !k.AllowUnreadable && !d.core.directory.isAttached(newProfile(&k)) {
		return errUnreadableEvents(&k, h, k.unreadable)
	}
	return nil
}

// ReadBuild is like ReadHello for the declaration of a started build, which need not have kinds.
func ReadBuild(m *gestav1.BuildDeclaration, lim *limits.Limits) (*Hello, error) {
	if err := event.CheckTopic(m.GetService()); err != nil {
		return nil, invalidField("service", "%s", errfield.Reason(err))
	}
	if len(m.Build) > maxTextBytes {
		return nil, invalidField("build", "is %d bytes; the maximum is %d", len(m.Build), maxTextBytes)
	}
	if len(m.Kinds) == 0 {
		return &Hello{Service: m.Service, Build: m.Build}, nil
	}
	for _, k := range m.Kinds {
		if err := declared.Validate(k); err != nil {
			return nil, err
		}
	}
	return ReadHello(&gestav1.Hello{
		Protocol: Protocol, Service: m.Service, Build: m.Build, Kinds: m.Kinds, Descriptors: m.Descriptors, Started: true,
	}, lim)
}
