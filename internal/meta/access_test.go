package meta

import (
	"testing"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/vfs/crashfs"
)

// Whether the cluster is closed, and its tokens, are there after a power cut. Who waits for what is declared hears of them.
func TestAccessSurvives(t *testing.T) {
	disk := crashfs.New(1)
	m := open(t, options(disk))
	member(t, m)
	_, _, changed := m.Declared("")
	yes := true
	for _, c := range []authz.Change{{Close: &yes}, {Issue: &authz.Issued{ID: "1", Name: "billing", Hash: "h"}}} {
		if err := m.ChangeAccess(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		<-changed
		_, _, changed = m.Declared("")
	}
	if err := m.ChangeAccess(t.Context(), authz.Change{Issue: &authz.Issued{ID: "2", Name: "billing"}}); errs.CodeOf(err) != errs.Exists {
		t.Errorf("a second token of a name: %v", err)
	}
	cut := disk.CrashKeepSynced()
	_ = m.Close()
	m = open(t, options(cut))
	defer m.Close()
	if s := m.Access(); !s.Closed || s.Tokens["billing"].ID != "1" {
		t.Fatal(s)
	}
}

// A cluster that was founded closed is so before anything of that is in the log, then for those too that did not found it, until it is opened.
func TestAClusterBeginsClosed(t *testing.T) {
	disk := crashfs.New(1)
	founder := options(disk)
	founder.Closed = true
	m := open(t, founder)
	if !m.Access().Closed {
		t.Fatal("it begins open")
	}
	member(t, m)
	for _, begin := range []func() error{
		func() error { return m.BeginClosed(t.Context()) },
		func() error { no := false; return m.ChangeAccess(t.Context(), authz.Change{Close: &no}) },
		func() error { return m.BeginClosed(t.Context()) },
	} {
		if err := begin(); err != nil {
			t.Fatal(err)
		}
		closed := m.Access().Closed
		_ = m.Close()
		m = open(t, options(disk))
		if m.Access().Closed != closed {
			t.Errorf("who did not found it takes it for closed: %v, a founder: %v", !closed, closed)
		}
		_ = m.Close()
		m = open(t, founder)
	}
	defer m.Close()
	if m.Access().Closed {
		t.Error("it was opened, and is closed again")
	}
}
