package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/auth/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/admin"
)

// Only an authenticated admin, or a local caller of a loopback-only node, may make use of the node's secrets.
func TestExternalResourcesRequireAdmin(t *testing.T) {
	near, far := gateway.Caller{Addr: "127.0.0.1:5"}, gateway.Caller{Addr: "10.0.0.2:5"}
	with := func(caller gateway.Caller, set func(*gateway.Caller)) gateway.Caller { set(&caller); return caller }
	token := func(c *gateway.Caller) { c.Token = "right" }
	wrong := func(c *gateway.Caller) { c.Token = "wrong" }
	forwarded := func(c *gateway.Caller) { c.Forwarded = true }
	for name, c := range map[string]struct {
		a      adminAuth
		caller gateway.Caller
		want   bool
	}{
		"on this machine":                {adminAuth{loopbackOnly: true}, near, true},
		"through a proxy here":           {adminAuth{loopbackOnly: true}, with(near, forwarded), false},
		"on a machine that others reach": {adminAuth{}, near, false},
		"from elsewhere":                 {adminAuth{}, far, false},
		"an admin from elsewhere":        {adminAuth{}, with(far, token), true},
		"an admin through a proxy":       {adminAuth{loopbackOnly: true}, with(with(near, forwarded), token), true},
		"with a wrong token":             {adminAuth{}, with(far, wrong), false},
		"with a wrong token, here":       {adminAuth{loopbackOnly: true}, with(near, wrong), true},
		"insecure mode":                  {adminAuth{insecure: true}, far, true},
		"the program around the node":    {adminAuth{}, gateway.Caller{Local: true}, true},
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
	a := adminAuth{token: "own", file: file}
	first, second := strings.Repeat("a", 40), strings.Repeat("b", 40)
	for _, c := range []struct {
		text  string
		valid bool
	}{{first + "\r\n", true}, {"\ufeff" + first, true}, {"short", false}, {"", false}, {first + " " + first, false}, {second, true}} {
		write(c.text)
		if _, err := readToken(file); (err == nil) != c.valid {
			t.Errorf("%q: %v", c.text, err)
		}
		want := c.valid && c.text != second
		if got := a.isAdmin(gateway.Caller{Token: admin.Token(first)}); got != want {
			t.Errorf("%q: %v", c.text, got)
		}
	}
	if !a.isAdmin(gateway.Caller{Token: admin.Token(second)}) || !a.isAdmin(gateway.Caller{Token: "own"}) || a.isAdmin(gateway.Caller{}) {
		t.Error("a valid token was rejected, or a caller without one was accepted")
	}
	conf := testConfig(t, t.TempDir())
	conf.AdminTokenFile = filepath.Join(t.TempDir(), "missing")
	if _, err := Start(t.Context(), conf); errs.CodeOf(err) != errs.Invalid || errs.As(err).Details["field"] != "admin_token_file" {
		t.Errorf("a missing file: %v", err)
	}
	conf.AdminTokenFile = strings.Repeat("3f", 32)
	if _, err := Start(t.Context(), conf); errs.CodeOf(err) != errs.Invalid || strings.Contains(err.Error(), conf.AdminTokenFile) {
		t.Errorf("a token instead of a file name: %v", err)
	}
}

func TestAdminTokenIsRegeneratedAndPrivate(t *testing.T) {
	conf := testConfig(t, t.TempDir())
	var tokens []string
	for range 2 {
		n := start(t, conf)
		name := filepath.Join(conf.Data, TokenName)
		info, err := os.Stat(name)
		if err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Fatal(info, err)
		}
		text, err := os.ReadFile(name)
		if err != nil || strings.TrimSpace(string(text)) != n.adminAuth.token {
			t.Fatalf("%s %v", text, err)
		}
		tokens = append(tokens, n.adminAuth.token)
		if err := n.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if tokens[0] == tokens[1] || !strings.HasPrefix(tokens[0], "gesta_") {
		t.Error(tokens)
	}
}

// An admin with valid credentials may change access control, in both permissive and enforced mode.
func TestTrustedCallers(t *testing.T) {
	now := time.Unix(1000, 0)
	ops := func(until time.Time) gateway.Caller {
		return gateway.Caller{Addr: "192.0.2.1:9", Identity: &authz.Identity{Subject: "token:ops", Until: until}}
	}
	here := gateway.Caller{Addr: "127.0.0.1:9", Identity: &authz.Identity{}}
	for name, c := range map[string]struct {
		caller       gateway.Caller
		open, closed bool
	}{
		"an admin":                    {ops(time.Time{}), true, true},
		"an admin whose time is over": {ops(now), false, false},
		"anonymous local caller":      {here, true, false},
		"the program around it":       {gateway.Caller{Local: true}, true, true},
	} {
		for _, closed := range []bool{false, true} {
			n := &Node{adminAuth: adminAuth{loopbackOnly: true}}
			n.authorizer.Tick(now)
			n.authorizer.Set(authz.NewPolicy(authz.PolicySpec{Closed: closed, Rules: []authz.Rule{{Name: "admins", Subjects: []string{"token:ops"}, Actions: []authz.Action{authz.Admin}}}}))
			if got := n.isTrusted(c.caller); got != (closed && c.closed || !closed && c.open) {
				t.Errorf("%s, closed %v: %v", name, closed, got)
			}
		}
	}
}
