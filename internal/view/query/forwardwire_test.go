package query

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

func TestForwardedCallerKeepsItsIdentity(t *testing.T) {
	full := &authz.Identity{
		Subject: "user:corp/ann", Groups: []string{"group:corp/finance"}, GroupsNote: "a note", AuthMethod: "OIDC",
		TokenID: "issuer", Expires: time.Unix(1000, 0).UTC(), Admin: true, Server: true, Addr: "host", Program: "curl",
		AuthErr: errs.New(errs.Unauthenticated, "expired").With("reason", "expired"),
	}
	fields := reflect.ValueOf(full).Elem()
	for i := range fields.NumField() {
		if field := fields.Type().Field(i); field.IsExported() && fields.Field(i).IsZero() {
			t.Errorf("add Identity.%s to forwardedIdentity and to this test", field.Name)
		}
	}
	for _, want := range []gateway.Caller{{}, {Local: true}, {Identity: &authz.Identity{}}, {Identity: full}} {
		sent := want
		sent.Token = "the-secret"
		encoded, err := json.Marshal(forwardedCallerOf(sent))
		if err != nil || strings.Contains(string(encoded), "the-secret") {
			t.Fatalf("got %s, %v; want an encoding without the token", encoded, err)
		}
		var received forwardedCaller
		if err := json.Unmarshal(encoded, &received); err != nil {
			t.Fatal(err)
		}
		if got := received.caller(); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %#v, want %#v", encoded, got.Identity, want.Identity)
		}
	}
}
