package rpc

import (
	"testing"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

// A caller without credentials gets the server's default identity. A caller with credentials gets only its own.
func TestDefaultCallerIdentity(t *testing.T) {
	l, topics := limits.Default(), gatewaytest.NewTopics()
	g := gateway.New(gateway.Options{Log: gatewaytest.Log(topics, gatewaytest.NewShard()), Topics: topics, Limits: &l, Authenticator: gatewaytest.NewEnforcingGuard()})
	o := Options{Caller: authz.NewIdentity("token:shop")}
	for _, c := range []struct {
		credential authz.Credential
		subject    string
		err        errs.Code
	}{
		{authz.Credential{Addr: "10.0.0.1", Program: "p"}, "token:shop", ""}, {authz.Credential{Bearer: "ann"}, "token:ann", ""},
		{authz.Credential{Bearer: "wrong"}, "", errs.Unauthenticated}, {authz.Credential{Scheme: "Basic"}, "", errs.Unauthenticated},
	} {
		caller, err := o.Identify(t.Context(), g, c.credential)
		if c.err != "" && errs.CodeOf(err) != c.err || c.err == "" && (err != nil || caller.Subject != c.subject) {
			t.Errorf("%+v: %v %v", c, caller, err)
		}
	}
	// Credentials meant for an application behind the server are ignored.
	o.IgnoreForeignAuth = true
	for _, c := range []authz.Credential{{Bearer: "eyJhbGciOi"}, {Scheme: "Basic"}} {
		if caller, err := o.Identify(t.Context(), g, c); err != nil || caller.Subject != "token:shop" {
			t.Errorf("%+v: %v %v", c, caller, err)
		}
	}
	if caller, err := o.Identify(t.Context(), g, authz.Credential{Bearer: "gesta_ann"}); err != nil || caller.Subject != "token:gesta_ann" {
		t.Error(caller, err)
	}
	if caller, err := new(Options).Identify(t.Context(), g, authz.Credential{}); err != nil || caller.Subject != "" {
		t.Error(caller, err)
	}
}
