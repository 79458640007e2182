package meta

import (
	"context"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/vfs"
)

// Access is what the cluster keeps of who may do what, beside the rules that are declared. Who waits for a change of it waits for that of
// what is declared.
func (m *Meta) Access() authz.State {
	s := m.state.Load().Access
	s.Closed = s.Closed || m.o.Closed && s.Changed.IsZero()
	return s
}

// BeginClosed has the whole cluster know that it began closed, if it did and nobody has closed or opened it since.
func (m *Meta) BeginClosed(ctx context.Context) error {
	if !m.o.Closed || !m.state.Load().Access.Changed.IsZero() {
		return nil
	}
	closed := true
	return m.ChangeAccess(ctx, authz.Change{Close: &closed, First: true})
}

// AccessIn is Access of a folder that nobody has open, as far as it can be made out.
func AccessIn(fsys vfs.FS, dir string) authz.State { return stateIn(fsys, dir).Access() }

// DropTokens revokes all tokens.
func (m *Meta) DropTokens(ctx context.Context) error {
	if len(m.Access().Tokens) == 0 {
		return nil
	}
	return m.ChangeAccess(ctx, authz.Change{Drop: true})
}

// ChangeAccess changes it.
func (m *Meta) ChangeAccess(ctx context.Context, c authz.Change) error {
	c.Time = m.o.Clock.Now().UTC()
	return m.propose(ctx, command{Access: &c})
}

func (s *state) changeAccess(c *authz.Change) error {
	next := *s
	var err error
	if next.Access, err = s.Access.Apply(c); err != nil {
		return err
	}
	if err := next.room(); err != nil && next.Access.Bytes() > s.Access.Bytes() {
		return err
	}
	next.Touched = next.Index
	*s = next
	return nil
}
