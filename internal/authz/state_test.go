package authz

import (
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestState(t *testing.T) {
	now := time.Unix(1000, 0).UTC()
	yes, no, a, eve := true, false, "a", "user:corp/eve"
	token := func(name string, lifetime time.Duration) *Change {
		one := &IssuedToken{ID: name, Name: name, Hash: name, Created: now}
		if lifetime > 0 {
			one.Expires = now.Add(lifetime)
		}
		return &Change{Time: now, Issue: one}
	}
	var s State
	for i, c := range []struct {
		change *Change
		code   errs.Code
		want   string // mode, tokens and blocked subjects
	}{
		{token("a", 0), "", "false 1 0"},
		{token("a", 0), errs.Exists, "false 1 0"},
		{token("b", time.Minute), "", "false 2 0"},
		{&Change{Enforce: &yes}, "", "true 2 0"},
		{&Change{Revoke: &a}, "", "true 1 0"},
		{&Change{Revoke: &a}, errs.NotFound, "true 1 0"},
		{&Change{Block: &Block{Subject: eve}}, "", "true 1 1"},
		{&Change{Block: &Block{Subject: eve}}, "", "true 1 1"},
		{&Change{Unblock: &eve}, "", "true 1 0"},
		{&Change{Unblock: &eve}, errs.NotFound, "true 1 0"},
		{&Change{Enforce: &no}, "", "false 1 0"},
		{&Change{RevokeAll: true}, "", "false 0 0"},
		{&Change{Enforce: &yes, OnlyIfUnset: true, Time: now}, "", "true 0 0"},
		{&Change{Enforce: &no, Time: now}, "", "false 0 0"},
		{&Change{Enforce: &yes, OnlyIfUnset: true, Time: now}, "", "false 0 0"},
	} {
		next, err := s.Apply(c.change)
		if errs.CodeOf(err) != c.code {
			t.Fatalf("change %d: %v", i, err)
		}
		if got := fmt.Sprint(next.Enforced, next.Tokens.Len(), next.Blocked.Len()); got != c.want {
			t.Fatalf("change %d: %s, want %s", i, got, c.want)
		}
		s = next
	}
}

// An expired token's name can be reused, and a change does not modify the previous state.
func TestExpiredTokenCanBeReplaced(t *testing.T) {
	now := time.Unix(1000, 0)
	first, _ := State{}.Apply(&Change{Time: now, Issue: &IssuedToken{ID: "1", Name: "a", Expires: now.Add(time.Minute)}})
	later := now.Add(time.Minute)
	second, err := first.Apply(&Change{Time: later, Issue: &IssuedToken{ID: "2", Name: "a"}})
	if err != nil || second.Tokens.At("a").ID != "2" || first.Tokens.At("a").ID != "1" {
		t.Error(err, first, second)
	}
}
