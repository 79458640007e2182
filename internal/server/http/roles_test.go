package http

import (
	"context"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

// requiredPermissions lists the permissions of the routes that are not in the admin API's table. A route in neither fails the test.
var requiredPermissions = map[string]authz.Action{
	"GET /v1/streams/{topic}/{key}/events": authz.Read, "HEAD /v1/streams/{topic}/{key}/events": authz.Read, "POST /v1/streams/{topic}/{key}/events": authz.Append,
	"GET /v1/topics/{topic}/events": authz.Read, "HEAD /v1/topics/{topic}/events": authz.Read, "POST /v1/topics/{topic}/events": authz.Append,
	"GET /v1/shards/{shard}/events": authz.Read, "HEAD /v1/shards/{shard}/events": authz.Read,
	"GET /v1/entities/{kind}/{key}/events": authz.Read, "HEAD /v1/entities/{kind}/{key}/events": authz.Read,
	"POST /v1/entities/{kind}/{key}/commands/{command}": authz.Execute, "DELETE /v1/entities/{kind}/{key}": authz.Execute,
	"GET /v1/entities/{kind}/{key}/state":  authz.Read,
	"GET /v1/entities/{kind}/{key}/states": authz.Read,
	"GET /v1/entities/{kind}":              authz.Read,
	"POST /v1/query":                       authz.Discover,
	"POST /v1/transactions":                authz.Execute,
	"POST /v1/commits":                     authz.Append,
	"GET /v1/topics/{topic}/streams":       authz.Read, "HEAD /v1/topics/{topic}/streams": authz.Read,
	"GET /v1/cursors/{name}": authz.UseCursors, "HEAD /v1/cursors/{name}": authz.UseCursors, "PUT /v1/cursors/{name}": authz.UseCursors, "DELETE /v1/cursors/{name}": authz.UseCursors,
}

// openRoutes reveal no log data and need no authentication, because probes have no credentials.
var openRoutes = []string{"/", "/health", "/ready", "/version", "/metrics", "/openapi.yaml", "/openapi.json", "/docs", "/docs.js", "/docs.css"}

// bodies holds valid bodies for routes that validate before they authorize.
var bodies = map[string]string{
	"/v1/streams/{topic}/{key}/events": `{"events":[{"type":"T","data":{}}]}`, "/v1/topics/{topic}/events": `{"events":[{"type":"T","data":{}}]}`,
	"/v1/cursors/{name}": `{"position":"x"}`,
	"/v1/query":          `{"sql":"select 1"}`,
	"/v1/transactions":   `{"commands":[{"kind":"orders","key":"k","command":"c"}]}`,
	"/v1/commits":        `{"streams":[{"topic":"orders","key":"k","events":[{"type":"T","data":{}}]}]}`,
}

func requiredPermission(method, pattern string) authz.Action {
	if a := requiredPermissions[method+" "+pattern]; a != 0 {
		return a
	}
	for _, c := range admin.Calls() {
		if c.Path == pattern && (c.Verb == method || c.Verb == "GET" && method == "HEAD") {
			return c.Permission
		}
	}
	return 0
}

// roleAllows is the model: it reports whether a role, whose only rule grants one action on everything, has the needed
// permission.
func roleAllows(role string, needed authz.Action) bool {
	switch needed {
	case authz.GetIdentity:
		return true
	case authz.Discover:
		return role != "stranger"
	case authz.Describe:
		return slices.Contains([]string{"read", "append", "execute", "serve", "observe", "admin", "erase", "manage_views"}, role)
	case authz.ManageResources, authz.RebuildViews:
		return role == "manage_views" || role == "admin" || role == needed.String()
	case authz.UseCursors:
		return role == "read" || role == "admin"
	}
	return role == "admin" || role == needed.String()
}

// Each route is allowed for exactly the roles that have its permission.
func TestEveryRouteAgainstEveryRole(t *testing.T) {
	f, guard := enforced(t, Settings{})
	f.server.opts.Entities = guardedEntities{guard}
	var rules []authz.Rule
	for _, name := range authz.Actions() {
		rule := authz.Rule{Name: name, Subjects: []string{"token:" + name}, Actions: []authz.Action{authz.ParseAction(name)}}
		if name != "operate" { // a scope would limit it
			rule.Topics, rule.Subscriptions = []string{"*"}, []string{"*"}
		}
		rules = append(rules, rule)
	}
	guard.SetRules(rules...)
	for _, route := range f.server.routes {
		for _, method := range route.methods() {
			needed := requiredPermission(method, route.pattern)
			if slices.Contains(openRoutes, route.pattern) {
				needed = authz.GetIdentity
			}
			if needed == 0 {
				t.Errorf("no permission is defined for %s %s; add it to internal/admin/calls.go or to this test", method, route.pattern)
				continue
			}
			for _, role := range append(authz.Actions(), "known", "stranger") {
				status := f.as(role, method, route.pattern)
				if refused := status == 401 || status == 403; refused == roleAllows(role, needed) {
					t.Errorf("%s %s by %s, which needs %s: %d", method, route.pattern, role, needed, status)
				}
			}
		}
	}
}

var parameters = strings.NewReplacer("{topic}", "orders", "{kind}", "orders", "{name}", "orders", "{key}", "k", "{shard}", "1", "{node}", "n1", "{command}", "c")

// as calls a route with a role and returns the status.
func (f *fixture) as(role, method, pattern string) int {
	body := bodies[pattern]
	if body == "" {
		body = "{}"
	}
	if method == "GET" || method == "HEAD" || method == "DELETE" {
		body = ""
	}
	r := httptest.NewRequest(method, parameters.Replace(pattern), strings.NewReader(body))
	r.Header.Set("Content-Type", typeJSON)
	if role != "stranger" {
		r.Header.Set("Authorization", "Bearer "+role)
	}
	w := httptest.NewRecorder()
	f.server.ServeHTTP(w, r)
	return w.Code
}

// guardedEntities is a fake Entities that only authorizes calls, as the gateway does.
type guardedEntities struct{ guard *gatewaytest.Guard }

func (g guardedEntities) ExecuteOne(_ context.Context, caller gateway.Caller, c *entity.Call) (entity.Outcome, error) {
	return entity.Outcome{}, g.guard.Authorize(caller, authz.Execute, []byte(c.Kind))
}

func (g guardedEntities) Transact(_ context.Context, caller gateway.Caller, t *gateway.Transaction) error {
	t.Position, t.Results = fakeEntityPosition, make([]event.Result, len(t.Commands))
	return g.guard.Authorize(caller, authz.Execute, []byte(t.Commands[0].Kind))
}

func (g guardedEntities) State(_ context.Context, caller gateway.Caller, q *gateway.StateQuery) (entity.Outcome, error) {
	return entity.Outcome{State: &event.State{}}, g.guard.Authorize(caller, authz.Read, []byte(q.Kind))
}

func (g guardedEntities) States(_ context.Context, caller gateway.Caller, q *gateway.StatesQuery) (gateway.States, error) {
	return gateway.States{}, g.guard.Authorize(caller, authz.Read, []byte(q.Kind))
}

func (g guardedEntities) DeleteEntity(_ context.Context, caller gateway.Caller, d *gateway.Deletion) (event.Outcome, error) {
	return event.Outcome{Streams: make([]event.StreamOutcome, 1)}, g.guard.Authorize(caller, authz.Execute, []byte(d.Kind))
}
