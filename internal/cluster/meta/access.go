package meta

import (
	"context"

	"github.com/gesta-db/gesta/internal/auth/authz"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// BeginClosed records for the whole cluster that it was bootstrapped with access control enforced. It does nothing if
// that is not the case, or if the mode has been set since.
func (m *Meta) BeginClosed(ctx context.Context) error {
	if !m.o.Closed || !m.state.Load().Access.Changed.IsZero() {
		return nil
	}
	closed := true
	return m.ChangeAccess(ctx, authz.Change{Close: &closed, First: true})
}

// AccessIn returns the access-control state in a closed meta directory, as far as it is readable.
func AccessIn(fsys vfs.FS, dir string) authz.State { return stateIn(fsys, dir).Access() }

// DropTokens revokes all tokens.
func (m *Meta) DropTokens(ctx context.Context) error {
	if len(m.Access().Tokens) == 0 {
		return nil
	}
	return m.ChangeAccess(ctx, authz.Change{Drop: true})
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
	if err := next.checkSize(); err != nil && next.Access.Bytes() > s.Access.Bytes() {
		return err
	}
	next.Touched = next.Index
	*s = next
	return nil
}
