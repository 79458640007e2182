package committed

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/compat/committed/jq"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestMain(m *testing.M) {
	if slices.Contains(os.Args, "jq-worker") {
		_ = jq.Serve(os.Stdin, os.Stdout) // the node reports a failure
		return
	}
	os.Exit(m.Run())
}

// start runs a node without connectors, so its syncables deliver nothing.
func start(t *testing.T, variables ...string) *Server {
	t.Helper()
	settings, err := ParseSettings(append(variables, "COMMITTED_MAX_PROPOSAL_BYTES=1000"))
	if err != nil {
		t.Fatal(err)
	}
	s, err := New(Options{Settings: settings, Logger: slog.New(slog.DiscardHandler), Env: func(string) (string, bool) { return "", false }, JQWorker: []string{os.Args[0], "jq-worker"}})
	if err != nil {
		t.Fatal(err)
	}
	n := testcluster.NewNode(t, testcluster.DefaultConfig(t))
	n.AddServer("committed", func(p *node.Components) node.Server {
		s.CheckHost, s.Memory = p.CheckHost, p.Memory.Requests
		s.AwaitStreamed = p.AwaitStreamed
		return s
	})
	n.Start()
	return s
}

// exchange is a request, written as "METHOD PATH", and the expected status and part of the body, as "STATUS TEXT".
type exchange struct{ request, body, want string }

// check sends a request. header holds pairs of names and values.
func (x exchange) check(t *testing.T, s *Server, header ...string) string {
	t.Helper()
	method, path, _ := strings.Cut(x.request, " ")
	var w *httptest.ResponseRecorder
	testkit.Poll(func() bool {
		q := httptest.NewRequest(method, "http://127.0.0.1"+path, strings.NewReader(x.body))
		for pair := range slices.Chunk(header, 2) {
			q.Header.Set(pair[0], pair[1])
		}
		w = httptest.NewRecorder()
		s.httpServer.Handler.ServeHTTP(w, q)
		return w.Code != http.StatusServiceUnavailable
	})
	if status, text, _ := strings.Cut(x.want, " "); fmt.Sprint(w.Code) != status || !strings.Contains(w.Body.String(), text) {
		t.Errorf("%s with %q returned %d %s, want %s", x.request, x.body, w.Code, w.Body, x.want)
	}
	return w.Body.String()
}

const (
	plainType = "[type]\nname = 'Orders'\n"
	validType = plainType + "schemaType = 'JSONSchema'\nvalidate = 1\nschema = '{\"required\": [\"id\"]}'\n"
	hook      = "[syncable]\nname = 'Hook'\ntype = 'http'\n[http]\ntopic = 'orders'\nurl = 'http://127.0.0.1:1/first'\n"
)

func TestRoutes(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := start(t)
		proposal := func(entities string) string { return `{"entities": [` + entities + `]}` }
		for _, x := range []exchange{
			{"GET /health", "", `200 {"status":"ok"}`},
			{"GET /docs", "", "200 /docs.js"},
			{"GET /openapi.json", "", `200 "/v1/proposal"`},
			{"GET /v1/type", "", "200 []"},
			{"GET /v1/nothing", "", `404 "code":"not_found"`},
			{"PUT /v1/type/orders", "", "405 method_not_allowed"},
			{"GET /type/orders?start=1", "", "400 invalid_parameter"},

			{"POST /v1/type/orders", "[type]", `400 "code":"invalid_type_config","message":"type.name is missing"`},
			{"POST /v1/type/orders", `{"type": {"name": "a"}}`, "400 Content-Type"},
			{"POST /v1/type/orders", strings.Replace(validType, `["id"]`, "7", 1), "400 type.schema"},
			{"POST /v1/type/" + strings.Repeat("A", 50), plainType, "400 id is too long"},
			{"GET /v1/type/orders/versions", "", "404 type_not_found"},
			{"POST /v1/type/orders", plainType + "extra = 1", `200 "version":1,"warnings":["unknown key type.extra`},
			{"POST /v1/type/orders", plainType, `200 {"id":"orders","version":1}`},
			{"POST /type/committed.documents", plainType, "200 committed.documents"},
			{"POST /v1/proposal", proposal(`{"typeId": "orders", "data": "any"}, {"typeId": "committed.documents", "key": "type/orders"}`), "200"},
			{"POST /v1/type/orders", validType, "400 migration is missing"},
			{"POST /v1/type/orders", validType + "[migration]\ntransform = '.'", `200 "version":2`},
			{"GET /v1/type/orders/versions/1", "", `200 {"id":"orders","name":"Orders","mimeType":"text/toml","data":"[type]\nname = 'Orders'\n"}`},
			{"GET /type/orders/versions/1", "", `200 [{"id":"orders",`},
			{"GET /v1/type/orders/versions/3", "", "404 version_not_found"},
			{"GET /v1/type/orders/versions/x", "", "400 invalid_version"},
			{"DELETE /v1/type/orders", "", "405 types_are_version_only"},
			{"POST /v1/database/db", "[database]\ntype = 'sql'\n[sql]\ndialect = 'postgres'\nconnectionString = '$SHOP'", "400 write ${NAME}"},
			{"DELETE /v1/database/db", "", "405 method_not_allowed"},

			{"POST /v1/proposal", "{", "400 invalid_json"},
			{"POST /v1/proposal", `{"entities": 1}`, "400 invalid_json"},
			{"POST /v1/proposal", proposal(`{"typeId": "orders"} , {"typeId": "orders", "deleted": true}`), "400 entities[1]: json: unknown field"},
			{"POST /v1/proposal", proposal(`{"typeId": "orders", "key": 1}`), "400 key cannot be a JSON number"},
			{"POST /v1/proposal", proposal(`{"typeId": "orders", "kye": "1", "data": {"id": 1}}`), "400 entities[0]: json: unknown field"},
			{"POST /v1/proposal", proposal(`{"typeId": "orders", "data": {"id": 1}}, {"typeId": "orders", "data": {}}`), `400 "message":"entities[1].data.id is missing`},
			{"POST /v1/proposal", "{}", "400 empty_proposal"},
			{"POST /v1/proposal", proposal(`{"typeId": "other"}`), "400 type_not_found"},
			{"POST /v1/proposal", strings.Repeat(" ", 1001), "413 proposal_too_large"},
			{"POST /v1/proposal", proposal(strings.Repeat("{},", 64) + "{}"), "413 proposal_too_large"},
			{"POST /v1/proposal", proposal(`{"typeId": "orders", "key": "a", "data": {"id": 1}}, {"typeId": "orders", "data": {}}`), "400 schema_validation_failed"},
			{"POST /proposal", proposal(`{"typeId": "orders", "key": "b", "delete": true}, {"typeId": "orders", "key": "b", "data": {"id": 1.50}}`), "200"},
			{"GET /proposal?type=orders", "", `200 "key":"b","data":""},{"typeId":"orders","typeName":"Orders","key":"b","data":"{\"id\": 1.50}"}]},` +
				`{"entities":[{"typeId":"orders","typeName":"Orders","key":"","data":"\"any\""}]}`},
			{"GET /proposal", "", "200 []"},
			{"POST /v1/scrub", "", "202"},
			{"GET /proposal?type=orders&number=0", "", "400 invalid_parameter"},

			{"POST /v1/syncable/hook", strings.Replace(hook, "http://", "ftp://", 1), `400 "message":"http.url`},
			{"POST /v1/syncable/hook", strings.Replace(hook, "first", "${UNSET}", 1), "400 http.url refers to the environment variable UNSET"},
			{"POST /v1/syncable/hook", hook, `200 "version":1`},
			{"POST /v1/syncable/hook", strings.Replace(hook, "orders", "committed.documents", 1), "409 config_identity_change_requires_rebuild"},
			{"POST /v1/syncable/hook/rollback", "", "400 missing_parameter"},
			{"POST /v1/syncable/hook/rollback?to=1", "", `200 "version":2`},
			{"DELETE /v1/syncable/hook?keepData=yes", "", "400 invalid_parameter"},
			{"DELETE /v1/syncable/hook?keepdata=true", "", "400 this route accepts keepData"},
			{"DELETE /v1/syncable/hook?keepData", "", "400 invalid_parameter"},
			{"DELETE /v1/syncable/hook?keepData=true;", "", "400 invalid_parameter"},
			{"DELETE /v1/syncable/hook?keepData=false&keepData=true", "", "400 invalid_parameter"},
			{"POST /v1/syncable/hook/rebuild?keepData=true", "", "400 invalid_parameter"},
			{"GET /v1/syncable/hook/errors?limt=1", "", "400 invalid_parameter"},
			{"GET /proposal?consistency=stale", "", "200 []"},
			{"GET /v1/syncable/hook", "", "405 use POST or DELETE"},
			{"DELETE /v1/syncable/hook", "", `200 {"id":"hook","keepData":false}`},
			{"DELETE /v1/ingestable/unknown", "", `200 {"id":"unknown"}`},
			{"GET /v1/syncable/hook/errors", "", `404 "code":"not_found"`},
			{"POST /v1/syncable/hook", hook, `200 "version":1`},
		} {
			x.check(t, s)
		}
		exchange{"POST /v1/type/json", `{"type": {"name": "a"}}`, "200"}.check(t, s, "Content-Type", "application/json; charset=utf-8")
		exchange{"POST /v1/type/forged", plainType, "403 cross-origin"}.check(t, s, "Origin", "https://example.org")
	})
}

func TestToken(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := start(t, "COMMITTED_API_TOKEN=secret", "COMMITTED_HTTP_CORS_ORIGINS=https://example.org")
		for _, path := range []string{"/health", "/ready", "/version", "/openapi.yaml", "/docs"} {
			exchange{"GET " + path, "", "200"}.check(t, s)
		}
		for _, r := range slices.Concat(currentRoutes(), legacyRoutes(), []route{{method: "GET", path: "/other"}}) {
			for _, header := range []string{"", "Bearer secre", "Basic secret"} {
				exchange{r.method + " " + r.path, "", `401 "code":"unauthorized"`}.check(t, s, "Authorization", header)
			}
		}
		exchange{"GET /v1/type", "", "200"}.check(t, s, "Authorization", "Bearer secret")
		exchange{"OPTIONS /v1/type", "", "204"}.check(t, s, "Origin", "https://example.org")
		exchange{"OPTIONS /v1/type", "", "401"}.check(t, s, "Origin", "https://other.example.org")
	})
}

// Two servers on one node stand for two nodes, because each has its own catalog and lock.
func TestConcurrentPosts(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := start(t)
		other, _ := New(s.Options)
		other.CheckHost, other.Memory = s.CheckHost, s.Memory
		other.gw.Store(s.gw.Load())
		other.opened, other.started = s.opened, s.started
		exchange{"POST /v1/type/orders", plainType, "200"}.check(t, s)
		exchange{"POST /v1/syncable/hook", hook, "200"}.check(t, s)
		var posts sync.WaitGroup
		for i, server := range []*Server{s, other, s, other} {
			posts.Go(func() {
				exchange{"POST /v1/syncable/hook", strings.Replace(hook, "first", fmt.Sprint("path", i), 1), "200"}.check(t, server)
			})
		}
		posts.Wait()
		var all []configuration
		exchange{"GET /v1/syncable/hook/versions", "", `200 {"version":5,`}.check(t, s)
		if err := json.Unmarshal([]byte(exchange{"GET /v1/syncable", "", "200"}.check(t, other)), &all); err != nil {
			t.Fatal(err)
		}
		if url := webhookURLs(t, s)["hook"]; !strings.Contains(all[0].Data, "'"+url+"'") {
			t.Errorf("the subscription sends to %s, but the document is %s", url, all[0].Data)
		}
	})
}

// webhookURLs returns the URL of each subscription.
func webhookURLs(t *testing.T, s *Server) map[string]string {
	t.Helper()
	own, _ := s.newSession(authz.Server())
	list, err := gestav1.NewResourcesClient(own.admin).ListResources(t.Context(), &gestav1.ListResourcesRequest{Kind: resource.KindSubscription})
	if err != nil {
		t.Fatal(err)
	}
	urls := map[string]string{}
	for _, r := range list.GetResources() {
		var spec resource.Subscription
		if err := json.Unmarshal(r.GetSpecJson(), &spec); err != nil {
			t.Fatal(err)
		}
		urls[r.GetName()] = spec.To.HTTP.URL.Value
	}
	return urls
}

// A crash can leave resources whose documents were never stored.
func TestReconcile(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := start(t)
		exchange{"POST /v1/type/orders", plainType, "200"}.check(t, s)
		exchange{"POST /v1/syncable/hook", hook, "200"}.check(t, s)
		own, _ := s.newSession(authz.Server())
		operator := *own
		operator.caller.Name = "operator"
		operator.admin = own.gateway.AdminConn(operator.caller)
		c, err := own.loadCatalog(t.Context())
		v := &version{Number: 1, Text: strings.Replace(hook, "first", "unstored", 1)}
		if err != nil || v.parse(document.KindSyncable) != nil {
			t.Fatal(err)
		}
		for id, by := range map[string]*session{"hook": own, "orphan": own, "native": &operator} {
			if _, err := by.apply(t.Context(), c, c.get(document.KindSyncable, id).with(v), &gestav1.ApplyResourcesRequest{}); err != nil {
				t.Fatal(err)
			}
		}
		exchange{"POST /v1/syncable/native", hook, "400 existing Gesta subscription"}.check(t, s)
		if err := own.reconcile(t.Context(), time.Now().Add(-time.Hour)); err != nil || len(webhookURLs(t, s)) != 3 {
			t.Errorf("recent changes were reverted: %v, %v", webhookURLs(t, s), err)
		}
		for range 2 { // one change in each round
			if err := own.reconcile(t.Context(), time.Now().Add(time.Hour)); err != nil {
				t.Fatal(err)
			}
		}
		if got := fmt.Sprint(webhookURLs(t, s)); got != "map[hook:http://127.0.0.1:1/first native:http://127.0.0.1:1/unstored]" {
			t.Errorf("the subscriptions are %s", got)
		}
	})
}

// A deleted syncable must stop at once, even if the first attempt to delete its subscription meets an election.
func TestDeletionOutlastsElection(t *testing.T) {
	var deletions int
	own := &session{admin: func(context.Context, *admin.Call, proto.Message) (proto.Message, error) {
		if deletions++; deletions == 1 {
			return nil, errs.New(errs.NoLeader, "no leader")
		}
		return &gestav1.DeleteResourceResponse{}, nil
	}}
	testkit.VirtualTime(t, func(t *testing.T) {
		if err := own.deleteResource(t.Context(), &gestav1.DeleteResourceRequest{}); err != nil || deletions != 2 {
			t.Errorf("got %v after %d attempts", err, deletions)
		}
	})
}

func TestOpenAPIListsTheRoutes(t *testing.T) {
	var description struct{ Paths map[string]map[string]any }
	if err := yaml.Unmarshal(openAPI, &description); err != nil {
		t.Fatal(err)
	}
	// The deletion of a type or a database always fails, as does GET deadletter.
	got, want := []string{"DELETE /v1/type/{id}", "DELETE /v1/database/{id}", "GET /v1/syncable/{id}/deadletter"}, []string{"GET /health", "GET /ready", "GET /version"}
	for path, methods := range description.Paths {
		for method := range methods {
			got = append(got, strings.ToUpper(method)+" "+path)
		}
	}
	for _, r := range currentRoutes() {
		want = append(want, r.pattern())
	}
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		t.Errorf("openapi.yaml has\n%q\nwant\n%q", got, want)
	}
}
