package meta

import (
	"context"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// InitEnforcedMode records for the whole cluster that it was bootstrapped with access control enforced. It does nothing
// if that is not the case, or if the mode has been set since.
func (m *Meta) InitEnforcedMode(ctx context.Context) error {
	if !m.o.AccessEnforced || !m.state.Load().Access.ModeChanged.IsZero() {
		return nil
	}
	closed := true
	return m.ChangeAccess(ctx, authz.Change{Enforce: &closed, OnlyIfUnset: true})
}

// ReadAccess returns the access-control state in a closed meta directory, as far as it is readable.
func ReadAccess(fsys vfs.FS, dir string) authz.State { return readCatalog(fsys, dir).Access() }

// RevokeAllTokens revokes all tokens.
func (m *Meta) RevokeAllTokens(ctx context.Context) error {
	if m.Access().Tokens.Len() == 0 {
		return nil
	}
	return m.ChangeAccess(ctx, authz.Change{RevokeAll: true})
}

// ChangeAccess applies a change to the access-control state.
func (m *Meta) ChangeAccess(ctx context.Context, c authz.Change) error {
	c.Time = m.o.Clock.Now().UTC()
	return m.propose(ctx, command{Access: &c})
}

// changeAccess applies a change to the access-control state. The size limit rejects it only if it makes that state
// larger.
func (s *state) changeAccess(c *authz.Change) error {
	next := *s
	var err error
	if next.Access, err = s.Access.Apply(c); err != nil {
		return err
	}
	if err := next.checkSize(); err != nil && next.Access.Growth(s.Access) > 0 {
		return err
	}
	next.ResourcesIndex = next.Index
	*s = next
	return nil
}
