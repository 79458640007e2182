package meta

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/resource"
)

// The access mode and the tokens survive a power failure, and changing them wakes the resource watchers.
func TestAccessSurvivesRestart(t *testing.T) {
	disk := crashfs.New(1)
	m := open(t, options(disk))
	member(t, m)
	_, _, changed := m.Resources("")
	yes := true
	for _, c := range []authz.Change{{Enforce: &yes}, {Issue: &authz.IssuedToken{ID: "1", Name: "billing", Hash: "h"}}} {
		if err := m.ChangeAccess(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		<-changed
		_, _, changed = m.Resources("")
	}
	if err := m.ChangeAccess(t.Context(), authz.Change{Issue: &authz.IssuedToken{ID: "2", Name: "billing"}}); errs.CodeOf(err) != errs.Exists {
		t.Errorf("a second token with the same name: %v", err)
	}
	cut := disk.CrashKeepSynced()
	_ = m.Close()
	m = open(t, options(cut))
	defer m.Close()
	if s := m.Access(); !s.Enforced || s.Tokens.At("billing").ID != "1" {
		t.Fatal(s)
	}
}

// A cluster bootstrapped in enforced mode enforces access control before that is in the log, and then on non-founders
// too, until it is disabled.
func TestBootstrapInEnforcedMode(t *testing.T) {
	disk := crashfs.New(1)
	founder := options(disk)
	founder.AccessEnforced = true
	m := open(t, founder)
	if !m.Access().Enforced {
		t.Fatal("the cluster starts in permissive mode")
	}
	member(t, m)
	for _, begin := range []func() error{
		func() error { return m.InitEnforcedMode(t.Context()) },
		func() error { no := false; return m.ChangeAccess(t.Context(), authz.Change{Enforce: &no}) },
		func() error { return m.InitEnforcedMode(t.Context()) },
	} {
		if err := begin(); err != nil {
			t.Fatal(err)
		}
		closed := m.Access().Enforced
		_ = m.Close()
		m = open(t, options(disk))
		if m.Access().Enforced != closed {
			t.Errorf("enforced on a non-founder: %v, want %v", !closed, closed)
		}
		_ = m.Close()
		m = open(t, founder)
	}
	defer m.Close()
	if m.Access().Enforced {
		t.Error("access control was disabled, but is enforced again")
	}
}

// A restore to a time before a rotation must not revive the secret that it replaced.
func TestRestoreKeepsRotation(t *testing.T) {
	before, _ := applyCommand(t, newState(), command{Access: &authz.Change{Issue: &authz.IssuedToken{Name: "a", ID: "1", Hash: "old"}}})
	rotation := &authz.Change{Time: time.Unix(1000, 0), Rotate: &authz.Rotation{Name: "a", ID: "2", Hash: "new", Overlap: time.Second}}
	after, _ := applyCommand(t, before, command{Access: rotation})
	r, err := NewRestoredState(BackupStates{Before: []byte(encoded(t, before)), Newest: []byte(encoded(t, after))})
	if err != nil {
		t.Fatal(err)
	}
	p := authz.NewPolicy(r.Access().PolicySpec(nil))
	if old := p.Token("old"); p.Token("new") == nil || old == nil || old.Expires.Unix() != 1001 {
		t.Errorf("restored tokens: %+v", p.Tokens)
	}
}

func TestRestoreTakesOnlyAccessFromTheNewestState(t *testing.T) {
	var restored, newest state
	for _, kind := range resource.Kinds() {
		versions := []resource.Version{{Spec: []byte(`{}`)}}
		restored.setResource(resource.Resource{Kind: kind, Name: "old", Versions: versions})
		newest.setResource(resource.Resource{Kind: kind, Name: "new", Versions: versions})
	}
	restored.copyAccess(&newest)
	for _, kind := range resource.Kinds() {
		want := "old"
		if kind == resource.KindAccess || kind == resource.KindIssuer {
			want = "new"
		}
		if got := restored.resourcesOf(kind); len(got) != 1 || got[0].Name != want {
			t.Errorf("kind %s: got %v, want only %s", kind, got, want)
		}
	}
}
