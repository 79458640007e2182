package gateway_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

// Random callers use a few cursors. The model is that a cursor belongs to the subject that created it.
func TestCursorOwnership(t *testing.T) {
	long := "user:corp/" + strings.Repeat("x", 200)
	read := []authz.Action{authz.Read}
	guard := gatewaytest.NewEnforcingGuard(
		authz.Rule{Subjects: []string{authz.Anyone}, Actions: read, Topics: []string{"a"}},
		authz.Rule{Subjects: []string{"token:sharer"}, Actions: read, Topics: []string{"a"}, Cursors: []string{"team-*"}},
		authz.Rule{Subjects: []string{"token:observer"}, Actions: []authz.Action{authz.Observe}},
		authz.Rule{Subjects: []string{"token:admin"}, Actions: []authz.Action{authz.Admin}},
	)
	f := fixtureWithCursors(t, gateway.Options{Authorizer: guard}, 0)
	subjects := []string{"", "token:a", "token:b", long + "1", long + "2", "token:sharer", "token:observer", "token:admin"}
	names := []string{"export", "team-1", "team-2"}
	owners, random := map[string]string{}, rand.New(rand.NewPCG(1, 2))
	for step := range 2000 {
		subject, name := subjects[random.IntN(len(subjects))], names[random.IntN(len(names))]
		caller := gateway.Caller{Identity: authz.NewIdentity(subject)}
		mayChange := func(name string) bool {
			return owners[name] == "" || owners[name] == subject || subject == "token:admin" || subject == "token:sharer" && name != "export"
		}
		hidden := func(name string) bool { return !mayChange(name) && subject != "token:observer" }
		allowed := mayChange(name)
		var err error
		switch random.IntN(3) {
		case 0:
			_, _, err = f.SetCursor(t.Context(), caller, name, token(0), nil)
			if _, exists := owners[name]; !exists {
				owners[name] = subject
			}
		case 1:
			if err = f.DeleteCursor(t.Context(), caller, name); allowed {
				delete(owners, name)
			}
		default:
			_, err = f.GetCursor(t.Context(), caller, name)
			allowed = !hidden(name)
		}
		if denied := errs.CodeOf(err) == errs.Forbidden || errs.CodeOf(err) == errs.Unauthenticated; denied == allowed {
			t.Fatalf("step %d: %q on %s of %q: %v", step, subject, name, owners[name], err)
		}
		var listed []string
		for q, more := (&gestav1.ListCursorsRequest{Limit: 1}), true; more; {
			page, err := f.cursorsOf(caller).ListCursors(t.Context(), q)
			if err != nil {
				t.Fatal(err)
			}
			for _, c := range page.GetCursors() {
				listed, q.After = append(listed, c.GetName()), c.GetName()
			}
			more = page.GetMore()
		}
		if want := slices.DeleteFunc(slices.Sorted(maps.Keys(owners)), hidden); !slices.Equal(listed, want) {
			t.Fatalf("step %d: %q lists %v, want %v", step, subject, listed, want)
		}
	}
}

// Every admin call is tried with each kind of limited operate rule, on objects inside and outside of its scope.
func TestLimitedOperateOnEveryCall(t *testing.T) {
	workers := map[string][]string{
		"subscription/mine": {"shop-a", "shop-b*"}, "subscription/other": {"shop-a", "payroll"}, "subscription/wide": {"sho*"},
		"source/mine": {"payroll"}, "source/other": {"shop-c"},
	}
	for _, c := range []struct {
		rule                   authz.Rule
		subscriptions, sources string // the names that the rule allows; - is the empty name, which selects all
	}{
		{authz.Rule{Subscriptions: []string{"mine"}}, "mine mine@rebuild", ""},
		{authz.Rule{Sources: []string{"min*"}}, "", "mine mine@rebuild"},
		{authz.Rule{Topics: []string{"shop-*"}}, "mine mine@rebuild", "other"},
		{authz.Rule{Topics: []string{"shop-a", "shop-b"}, Sources: []string{"missing"}}, "", "missing"},
		{authz.Rule{Sources: []string{"*"}}, "", "mine mine@rebuild other wide missing -"},
	} {
		c.rule.Subjects, c.rule.Actions = []string{"token:a"}, []authz.Action{authz.Operate}
		guard := &gatewaytest.Guard{}
		guard.Set(authz.NewPolicy(authz.PolicySpec{Enforced: true, Rules: []authz.Rule{c.rule}, Workers: workers}))
		f, caller := fixtureWithCursors(t, gateway.Options{Authorizer: guard}, 0), gateway.Caller{Identity: authz.NewIdentity("token:a")}
		for _, call := range admin.Calls() {
			allowed := map[protoreflect.Name]string{"Subscriptions": c.subscriptions, "Sources": c.sources}[call.Method.Parent().Name()]
			for name := range strings.FieldsSeq("mine mine@rebuild other wide missing -") {
				request := call.NewRequest()
				if field := call.Method.Input().Fields().ByName("name"); field != nil {
					request.ProtoReflect().Set(field, protoreflect.ValueOfString(strings.Trim(name, "-")))
				}
				want := call.Permission == authz.GetIdentity || call.Permission == authz.Discover ||
					call.Permission == authz.Operate && slices.Contains(strings.Fields(allowed), name)
				if _, err := f.Call(t.Context(), caller, call, request); (errs.CodeOf(err) != errs.Forbidden) != want {
					t.Errorf("%+v: %s on %s: %v", c.rule, call.RPC, name, err)
				}
			}
		}
	}
}
