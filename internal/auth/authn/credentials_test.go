package authn

import (
	"net/http"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestRepeatedAuthorizationIsNotAuthenticated(t *testing.T) {
	for _, enforced := range []bool{false, true} {
		s, _ := node(t, &memoryStore{state: authz.State{Enforced: enforced}})
		values := []string{"Bearer " + adminToken, "Bearer " + string(create(t, s, "a", 0)), "Bearer eyJ", ""}
		for _, first := range values {
			for _, second := range values {
				header := http.Header{"Authorization": {first, second}}
				identity, err := s.Identify(t.Context(), authz.NewCredential(header.Values, nil, ""))
				if !enforced && err == nil && identity.Subject == "" {
					err = identity.AuthErr
				}
				var caller admin.Caller
				if caller.ReadHeaders(header.Values); errs.CodeOf(err) != errs.Unauthenticated || caller.Token != "" {
					t.Errorf("enforced %t, %q and %q: %v", enforced, first, second, err)
				}
			}
		}
	}
}

func TestCertificateExpiry(t *testing.T) {
	m := &memoryStore{state: authz.State{Enforced: true}}
	m.allow(t, "app", "subjects: [cert:app]\nactions: [read]\ntopics: [orders]")
	s, now := node(t, m)
	grant := func(expires time.Time) (*authz.Grant, error) {
		identity, err := s.Identify(t.Context(), authz.Credential{Certificate: "app", CertificateExpires: expires})
		if err != nil {
			t.Fatal(err)
		}
		return s.Enforcer.Grant(identity, authz.Read, []byte("orders"))
	}
	expires := now.Now().Add(time.Hour)
	open, err := grant(expires)
	if err != nil {
		t.Fatal(err)
	}
	now.Advance(time.Hour)
	s.tick()
	_, err = grant(expires)
	for _, err := range []error{open.Err(), err} {
		if errs.CodeOf(err) != errs.Unauthenticated || errs.As(err).Details["reason"] != "expired" {
			t.Error("after the expiry:", err)
		}
	}
	for _, year := range []int{2000, 2300, 9999} {
		if _, err := grant(time.Date(year, 12, 31, 0, 0, 0, 0, time.UTC)); err != nil {
			t.Error("a renewed certificate:", err)
		}
	}
}

func TestSecretIsNeverAcceptedAsName(t *testing.T) {
	m := &memoryStore{}
	s, _ := node(t, m)
	issued, ctx := string(create(t, s, "billing", 0)), t.Context()
	failure := func(_ any, err error) error { return err }
	for _, secret := range []string{issued, adminToken} {
		subject := "token:" + secret
		for call, err := range map[string]error{
			"create":  failure(s.CreateToken(ctx, &gestav1.CreateTokenRequest{Name: secret})),
			"revoke":  failure(s.RevokeToken(ctx, &gestav1.RevokeTokenRequest{Name: secret})),
			"block":   failure(s.BlockSubject(ctx, &gestav1.BlockSubjectRequest{Subject: subject})),
			"bare":    failure(s.BlockSubject(ctx, &gestav1.BlockSubjectRequest{Subject: secret})),
			"unblock": failure(s.UnblockSubject(ctx, &gestav1.UnblockSubjectRequest{Subject: subject})),
			"check":   failure(s.CheckAccess(ctx, &gestav1.CheckAccessRequest{Subject: subject, Action: "read"})),
			"name":    failure(s.ValidateRules(admin.Caller{}, nil, []authz.Rule{{Name: secret}}, true)),
			"subject": failure(s.ValidateRules(admin.Caller{}, nil, []authz.Rule{{Subjects: []string{subject}}}, true)),
		} {
			if errs.CodeOf(err) != errs.Invalid || strings.Contains(err.Error(), secret) || strings.Contains(err.Error(), "billing") != (secret == issued) {
				t.Errorf("%s: %v", call, err)
			}
		}
	}

	// A block that an earlier release stored is reported, and can be removed.
	subject := "token:" + issued
	m.state.Blocked.Set(subject, authz.Block{Subject: subject})
	status, err := s.GetAccess(ctx, &gestav1.GetAccessRequest{})
	if err != nil || len(status.GetWarnings()) != 1 || !strings.Contains(status.GetWarnings()[0].GetMessage(), "token billing") {
		t.Error(status.GetWarnings(), err)
	}
	if _, err := s.UnblockSubject(ctx, &gestav1.UnblockSubjectRequest{Subject: subject}); err != nil {
		t.Error(err)
	}
}
