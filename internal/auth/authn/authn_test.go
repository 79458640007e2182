package authn

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// memoryStore is an in-memory Store shared by several nodes.
type memoryStore struct {
	mu         sync.Mutex
	state      authz.State
	rules      []resource.Resource
	changed    chan struct{}
	refreshed  atomic.Int32
	refreshErr error            // returned by Refresh
	now        func() time.Time // if set, the time of each change
}

func (m *memoryStore) Refresh(context.Context) error { m.refreshed.Add(1); return m.refreshErr }

func (m *memoryStore) Access() authz.State { m.mu.Lock(); defer m.mu.Unlock(); return m.state }

func (m *memoryStore) Resources(string) ([]resource.Resource, uint64, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.rules, 0, m.changed
}

func (m *memoryStore) ChangeAccess(_ context.Context, c authz.Change) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.now != nil {
		c.Time = m.now()
	}
	m.state, err = m.state.Apply(&c)
	return err
}

func (m *memoryStore) allow(t *testing.T, name, spec string) {
	t.Helper()
	found, err := resource.Read(resource.File{Text: []byte("kind: access\nname: " + name + "\n" + spec)})
	if err != nil {
		t.Fatal(err)
	}
	m.rules = append(m.rules, resource.Resource{Kind: "access", Name: name, Versions: []resource.Version{{Spec: found[0].Spec}}})
}

const adminToken = "gesta_own"

// fakeIssuer accepts tokens that start with "ey", unless they end with a dot.
type fakeIssuer struct{}

func (fakeIssuer) Set([]resource.Resource) {}
func (fakeIssuer) Tick()                   {}
func (fakeIssuer) Identify(_ context.Context, t authz.Token, _ bool) (*authz.Identity, string, error) {
	if !strings.HasPrefix(string(t), "ey") || strings.HasSuffix(string(t), ".") {
		return nil, "", errs.New(errs.Unauthenticated, "the token does not hold")
	}
	return &authz.Identity{Subject: "user:corp/ann", Groups: []string{"group:corp/finance"}}, string(t), nil
}

// node returns a Server over m with a manual clock.
func node(t *testing.T, m *memoryStore, others ...*Server) (*Server, *clock.Manual) {
	t.Helper()
	if m.changed == nil {
		m.changed = make(chan struct{})
	}
	at := clock.NewManual(time.Unix(1000, 0))
	s := New(Options{
		Store: m, StateLoaded: func() bool { return true }, Enforcer: &authz.Enforcer{}, Clock: at, NodeID: "n1", Issuers: fakeIssuer{}, Logger: slog.New(slog.DiscardHandler),
		AdminTokenSource: func(t authz.Token) string {
			if t == adminToken {
				return "admin.token"
			}
			return ""
		},
		CallPeers: func(ctx context.Context, method string, body []byte) (all []peer.Result[peer.Raw]) {
			for _, o := range others {
				var mux peer.Mux
				o.ServePeers(&mux)
				resp, err := mux.Serve(ctx, method, body)
				all = append(all, peer.Result[peer.Raw]{Node: o.NodeID, Response: resp, Err: err})
			}
			return all
		},
		EnforcementBlockers: func() []string { return nil }, AuthorizeChange: func(admin.Caller) error { return nil }, OnDenial: func(authz.Denial) {},
	})
	s.Update()
	return s, at
}

func create(t *testing.T, s *Server, name string, lifetime time.Duration) authz.Token {
	t.Helper()
	q := &gestav1.CreateTokenRequest{Name: name}
	if lifetime > 0 {
		q.Lifetime = durationpb.New(lifetime)
	}
	r, err := s.CreateToken(t.Context(), q)
	if err != nil || !strings.HasPrefix(r.GetSecret(), Prefix) || len(r.GetSecret()) < 40 {
		t.Fatal(r, err)
	}
	return authz.Token(r.GetSecret())
}

func enforce(t *testing.T, s *Server) {
	t.Helper()
	if _, err := s.CloseAccess(t.Context(), &gestav1.CloseAccessRequest{Force: true}); err != nil {
		t.Fatal(err)
	}
}

func TestIdentify(t *testing.T) {
	m := &memoryStore{}
	s, at := node(t, m)
	token := create(t, s, "billing", time.Hour)
	cases := map[string]struct {
		c       authz.Credential
		subject string
		code    errs.Code // in enforced mode
	}{
		"nothing":                   {authz.Credential{Addr: "10.0.0.1"}, "", ""},
		"a token":                   {authz.Credential{Bearer: token}, "token:billing", ""},
		"a token and a certificate": {authz.Credential{Bearer: token, Certificate: "proxy"}, "token:billing", ""},
		"a certificate":             {authz.Credential{Certificate: "web-1"}, "cert:web-1", ""},
		"the node's own":            {authz.Credential{Bearer: adminToken}, "admin", ""},
		"a wrong token":             {authz.Credential{Bearer: "gesta_wrong", Certificate: "web-1"}, "", errs.Unauthenticated},
		"an issuer's token":         {authz.Credential{Bearer: "ey.J", Certificate: "web-1"}, "user:corp/ann", ""},
		"an issuer's wrong token":   {authz.Credential{Bearer: "ey.", Certificate: "web-1"}, "", errs.Unauthenticated},
		"a proxy's password":        {authz.Credential{Scheme: "Basic"}, "", errs.Unauthenticated},
		"no token behind Bearer":    {authz.Credential{Scheme: "Bearer"}, "", errs.Unauthenticated},
	}
	for _, open := range []bool{true, false} {
		if !open {
			enforce(t, s)
		}
		for name, c := range cases {
			caller, err := s.Identify(t.Context(), c.c)
			if open && err != nil || !open && errs.CodeOf(err) != c.code {
				t.Errorf("%s, open %v: %v", name, open, err)
			}
			if err == nil && (caller.Subject != c.subject || (caller.AuthErr != nil) != (c.code != "")) {
				t.Errorf("%s, open %v: %+v", name, open, caller)
			}
		}
	}
	if all, _ := s.Enforcer.Denials(time.Time{}); len(all) == 0 || slices.ContainsFunc(all, func(r authz.Denial) bool { return r.Action != "log in" }) {
		t.Error("invalid credentials are listed as", all)
	}
	at.Advance(time.Hour)
	s.tick()
	caller, err := s.Identify(t.Context(), authz.Credential{Bearer: token})
	if err != nil || errs.As(s.Enforcer.Allow(caller, authz.Discover, nil)).Details["reason"] != "expired" {
		t.Error("an expired token was accepted", caller, err)
	}
}

// A new token works immediately on a node that has not seen it, and invalid tokens may arrive in any number.
func TestUnknownTokenTriggersRefresh(t *testing.T) {
	m := &memoryStore{}
	first, _ := node(t, m)
	enforce(t, first)
	second, _ := node(t, m)
	first.CallPeers = func(context.Context, string, []byte) []peer.Result[peer.Raw] {
		return []peer.Result[peer.Raw]{{Node: "n2", Err: errs.New(errs.Unavailable, "away")}}
	}
	r, err := first.CreateToken(t.Context(), &gestav1.CreateTokenRequest{Name: "a"})
	if err != nil || len(r.GetSilentNodes()) != 1 || r.GetSilentNodes()[0] != "n2" {
		t.Fatal(r, err)
	}
	if caller, err := second.Identify(t.Context(), authz.Credential{Bearer: authz.Token(r.GetSecret())}); err != nil || caller.Subject != "token:a" {
		t.Error(caller, err)
	}
	m.refreshErr = errs.New(errs.NoLeader, "no leader")
	if _, err := second.Identify(t.Context(), authz.Credential{Bearer: "gesta_new"}); errs.CodeOf(err) != errs.Unavailable {
		t.Errorf("unknown token without a leader: %v", err)
	}
	if caller, err := second.Identify(t.Context(), authz.Credential{Bearer: authz.Token(r.GetSecret())}); err != nil || caller.Subject != "token:a" {
		t.Error("a partitioned node rejected a known token", caller, err)
	}
}

func TestLookupsAreShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l coalescer
		runs, end := 0, make(chan struct{})
		refresh := func(context.Context) error { runs++; <-end; return nil }
		go func() { _ = l.do(t.Context(), refresh) }()
		synctest.Wait()
		for range 20 {
			go func() { _ = l.do(t.Context(), refresh) }()
		}
		synctest.Wait()
		close(end)
		synctest.Wait()
		if runs != 2 { // callers that arrive during a run need another, because their tokens may be newer
			t.Errorf("%d look-ups", runs)
		}
	})
}

// Enabling enforced mode fails with the reasons if it would lock out a caller.
func TestEnableEnforcement(t *testing.T) {
	m := &memoryStore{}
	s, _ := node(t, m)
	asks := func(force bool) error {
		_, err := s.CloseAccess(t.Context(), &gestav1.CloseAccessRequest{Force: force})
		return err
	}
	refused := func(reason string) {
		t.Helper()
		if err := asks(false); errs.CodeOf(err) != errs.Conflict || !strings.Contains(err.Error(), reason) {
			t.Errorf("want %q: %v", reason, err)
		}
	}
	refused("no subject has the admin permission")
	m.allow(t, "admins", "subjects: [token:ops, user:corp/ann]\nactions: [admin]")
	refused("no subject has the admin permission") // neither the token nor the issuer exists
	create(t, s, "ops", 0)
	orders, _ := s.Identify(t.Context(), authz.Credential{Addr: "10.0.0.7", Program: "orders"})
	_ = s.Enforcer.Allow(orders, authz.Append, []byte("orders"))
	refused("callers would be denied (1)")
	status, err := s.GetAccess(t.Context(), &gestav1.GetAccessRequest{})
	if err != nil || status.GetClosed() || len(status.GetRefusals()) != 1 || status.GetRefusals()[0].GetProgram() != "orders" || len(status.GetObstacles()) != 1 {
		t.Fatal(status, err)
	}
	m.allow(t, "orders", "subjects: [anyone]\nactions: [append]\ntopics: [orders]")
	s.EnforcementBlockers = func() []string { return []string{"node n1 has no certificate"} }
	refused("no certificate")
	s.EnforcementBlockers = func() []string { return nil }
	missing := "node n1 speaks in plain text"
	s.MissingPeerCredentials = func() string { return missing }
	refused(missing)
	if err := asks(true); errs.CodeOf(err) != errs.Conflict || !strings.Contains(err.Error(), missing) {
		t.Errorf("nodes would be disconnected: %v", err)
	}
	missing = ""
	if err := asks(false); err != nil {
		t.Fatal(err)
	}
	if err := s.Enforcer.Allow(orders, authz.Read, []byte("orders")); errs.CodeOf(err) != errs.Unauthenticated {
		t.Errorf("want Unauthenticated in enforced mode, got %v", err)
	}
	if _, err := s.OpenAccess(t.Context(), &gestav1.OpenAccessRequest{}); err != nil || s.Enforcer.Allow(orders, authz.Read, []byte("orders")) != nil {
		t.Error("access control is still permissive", err)
	}
	for i := range 1001 { // more than are tracked
		_ = s.Enforcer.Allow(authz.NewIdentity("token:many"), authz.Read, fmt.Append(nil, "t", i))
	}
	m.allow(t, "many", "subjects: [token:many]\nactions: [read]\ntopics: ['*']")
	refused("than the nodes can track")
}

// A restart loses the record of would-be denials, so an empty record is not proof that there are none.
func TestEnableEnforcementAfterRestart(t *testing.T) {
	m := &memoryStore{}
	m.allow(t, "admins", "subjects: [token:ops]\nactions: [admin]")
	s, at := node(t, m)
	create(t, s, "ops", 0)
	s.Restarted = true
	at.Advance(time.Minute)
	if _, err := s.CloseAccess(t.Context(), &gestav1.CloseAccessRequest{}); errs.CodeOf(err) != errs.Conflict || !strings.Contains(err.Error(), "started 1m0s ago") {
		t.Error(err)
	}
	if _, err := s.CloseAccess(t.Context(), &gestav1.CloseAccessRequest{Since: durationpb.New(time.Minute)}); err != nil {
		t.Error("with a shorter --since:", err)
	}
	if status, err := s.GetAccess(t.Context(), &gestav1.GetAccessRequest{}); err != nil || len(status.GetObstacles()) != 0 {
		t.Error("want no obstacles in enforced mode:", status, err)
	}
}

// Admins cannot lock themselves out with a rule or a block.
func TestAdminsCannotLockThemselvesOut(t *testing.T) {
	m := &memoryStore{}
	m.allow(t, "admins", "subjects: [token:ops]\nactions: [admin]")
	s, _ := node(t, m)
	ops, err := s.Identify(t.Context(), authz.Credential{Bearer: create(t, s, "ops", 0)})
	if err != nil {
		t.Fatal(err)
	}
	caller := admin.Caller{Identity: ops}
	if _, err := s.ValidateRules(caller, nil, nil, false); err != nil {
		t.Errorf("permissive mode cannot lock out a caller: %v", err)
	}
	enforce(t, s)
	if _, err := s.ValidateRules(caller, nil, nil, false); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("the last rule is removed: %v", err)
	}
	if _, err := s.ValidateRules(caller, nil, nil, true); err != nil {
		t.Errorf("by force: %v", err)
	}
	revoke := func() error {
		_, err := s.RevokeToken(admin.WithCaller(t.Context(), caller), &gestav1.RevokeTokenRequest{Name: "ops"})
		return err
	}
	if err := revoke(); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("the last admin revoked their own token: %v", err)
	}
	if _, err := s.BlockSubject(admin.WithCaller(t.Context(), caller), &gestav1.BlockSubjectRequest{Subject: "token:ops"}); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("an admin blocked their own subject: %v", err)
	}
	m.allow(t, "others", "subjects: [token:other]\nactions: [admin]")
	create(t, s, "other", 0)
	if err := revoke(); err != nil {
		t.Errorf("another admin remains: %v", err)
	}
}

func TestCheck(t *testing.T) {
	m := &memoryStore{}
	m.allow(t, "readers", "subjects: [token:a, group:corp/all]\nactions: [read]\ntopics: [orders]")
	s, _ := node(t, m)
	create(t, s, "a", 0)
	if _, err := s.BlockSubject(t.Context(), &gestav1.BlockSubjectRequest{Subject: "user:corp/eve"}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		subject, action, topic string
		allowed                bool
		by                     string
	}{
		{"token:a", "read", "orders", true, "rule readers"},
		{"token:a", "read", "payroll", false, "no rule allows it"},
		{"token:b", "read", "orders", false, "the token does not exist"},
		{"group:corp/all", "read", "orders", true, "rule readers"},
		{"user:corp/eve", "read", "orders", false, "the subject is blocked"},
	} {
		r, err := s.CheckAccess(t.Context(), &gestav1.CheckAccessRequest{Subject: c.subject, Action: c.action, Topic: c.topic, Groups: []string{"group:corp/x"}})
		if err != nil || r.GetAllowed() != c.allowed || !strings.HasPrefix(r.GetBy(), c.by) {
			t.Errorf("%+v: %v, %v", c, r, err)
		}
	}
	for _, q := range []*gestav1.CheckAccessRequest{{Subject: "ann", Action: "read"}, {Subject: "token:a", Action: "write"}} {
		if _, err := s.CheckAccess(t.Context(), q); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%v: %v", q, err)
		}
	}
}
