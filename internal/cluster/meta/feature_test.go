package meta

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
)

func TestUpgradedNodeWaitsForItsOwnRegistration(t *testing.T) {
	o := options(crashfs.New(1))
	o.Feature = MaxFeatureLevel
	m := open(t, o)
	defer m.Close()
	self := Member{Node: "n1", Replica: o.Replica, Feature: FeatureLayouts}
	if err := m.PutMember(t.Context(), self); err != nil {
		t.Fatal(err)
	}
	if got := m.LevelWarning(MaxFeatureLevel); !strings.Contains(got, "permanently raises") {
		t.Errorf("got the warning %q, want one about the rollback", got)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	wantCode(t, m.RequireFeatureLevel(ctx, MaxFeatureLevel, "the test"), errs.Unavailable)

	self.Feature = MaxFeatureLevel
	if err := m.PutMember(t.Context(), self); err != nil {
		t.Fatal(err)
	}
	if err := m.RequireFeatureLevel(t.Context(), MaxFeatureLevel, "the test"); err != nil {
		t.Error(err)
	}
}
