package authn

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Only an authenticated admin, or a local caller of a loopback-only node, may make use of the node's secrets.
func TestExternalResourcesRequireAdmin(t *testing.T) {
	near, far := admin.Caller{Addr: "127.0.0.1:5"}, admin.Caller{Addr: "10.0.0.2:5"}
	with := func(caller admin.Caller, set func(*admin.Caller)) admin.Caller { set(&caller); return caller }
	token := func(c *admin.Caller) { c.Token = "right" }
	wrong := func(c *admin.Caller) { c.Token = "wrong" }
	forwarded := func(c *admin.Caller) { c.Forwarded = true }
	for name, c := range map[string]struct {
		a      AdminAuth
		caller admin.Caller
		want   bool
	}{
		"on this machine":                {AdminAuth{loopbackOnly: true}, near, true},
		"through a proxy here":           {AdminAuth{loopbackOnly: true}, with(near, forwarded), false},
		"on a machine that others reach": {AdminAuth{}, near, false},
		"from elsewhere":                 {AdminAuth{}, far, false},
		"an admin from elsewhere":        {AdminAuth{}, with(far, token), true},
		"an admin through a proxy":       {AdminAuth{loopbackOnly: true}, with(with(near, forwarded), token), true},
		"with a wrong token":             {AdminAuth{}, with(far, wrong), false},
		"with a wrong token, here":       {AdminAuth{loopbackOnly: true}, with(near, wrong), true},
		"insecure mode":                  {AdminAuth{insecure: true}, far, true},
		"the program around the node":    {AdminAuth{}, admin.Caller{Local: true}, true},
	} {
		c.a.token = "right"
		if err := c.a.checkExternal(c.caller); (err == nil) != c.want || err != nil && errs.CodeOf(err) != errs.Forbidden {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// An operator-supplied token is accepted in addition to the node's own, and can be rotated at run time.
func TestAdminTokenFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	a := AdminAuth{token: "own", file: file}
	first, second := strings.Repeat("a", 40), strings.Repeat("b", 40)
	for _, c := range []struct {
		text  string
		valid bool
	}{{first + "\r\n", true}, {"\ufeff" + first, true}, {"\xfe\xff\x00" + strings.Join(strings.Split(first, ""), "\x00"), true},
		{"short", false}, {"", false}, {first + " " + first, false}, {second, true}} {
		write(c.text)
		if _, err := readToken(file); (err == nil) != c.valid {
			t.Errorf("%q: %v", c.text, err)
		}
		want := c.valid && c.text != second
		if got := a.IsAdmin(admin.Caller{Token: admin.Token(first)}); got != want {
			t.Errorf("%q: %v", c.text, got)
		}
	}
	if !a.IsAdmin(admin.Caller{Token: admin.Token(second)}) || !a.IsAdmin(admin.Caller{Token: "own"}) || a.IsAdmin(admin.Caller{}) {
		t.Error("a valid token was rejected, or a caller without one was accepted")
	}
}

// An admin with valid credentials may change access control, in both permissive and enforced mode.
func TestTrustedCallers(t *testing.T) {
	now := time.Unix(1000, 0)
	ops := func(until time.Time) admin.Caller {
		return admin.Caller{Addr: "192.0.2.1:9", Identity: &authz.Identity{Subject: "token:ops", Expires: until}}
	}
	here := admin.Caller{Addr: "127.0.0.1:9", Identity: &authz.Identity{}}
	for name, c := range map[string]struct {
		caller       admin.Caller
		open, closed bool
	}{
		"an admin":                    {ops(time.Time{}), true, true},
		"an admin whose time is over": {ops(now), false, false},
		"anonymous local caller":      {here, true, false},
		"the program around it":       {admin.Caller{Local: true}, true, true},
	} {
		for _, enforced := range []bool{false, true} {
			a := Authorizer{Rules: &authz.Enforcer{}, Admin: &AdminAuth{loopbackOnly: true}}
			a.Rules.Tick(now)
			a.Rules.Set(authz.NewPolicy(authz.PolicySpec{Enforced: enforced, Rules: []authz.Rule{{Name: "admins", Subjects: []string{"token:ops"}, Actions: []authz.Action{authz.Admin}}}}))
			if got := a.isTrusted(c.caller); got != (enforced && c.closed || !enforced && c.open) {
				t.Errorf("%s, closed %v: %v", name, enforced, got)
			}
		}
	}
}
