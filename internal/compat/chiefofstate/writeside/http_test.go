package writeside

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/test/testcluster"
)

// object is a generic JSON object.
type object = map[string]any

// encodeAny returns the JSON encoding of an Any.
func encodeAny(t *testing.T, m *anypb.Any) string {
	t.Helper()
	b, err := proto.Marshal(m)
	if err != nil {
		t.Error(err)
	}
	return base64.StdEncoding.EncodeToString(b)
}

func decoded(t *testing.T, v any) *anypb.Any {
	t.Helper()
	text, _ := v.(string)
	b, err := base64.StdEncoding.DecodeString(text)
	m := &anypb.Any{}
	if err != nil || proto.Unmarshal(b, m) != nil {
		t.Errorf("%v is not an Any", v)
	}
	return m
}

// call makes a request and returns the response and its body.
func call(t *testing.T, method, url, body string, headers ...string) (*http.Response, string) {
	t.Helper()
	q, err := http.NewRequestWithContext(testcluster.Context(t), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if body != "" {
		q.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		q.Header.Set(headers[i], headers[i+1])
	}
	r, err := testcluster.HTTPClient(t).Transport.RoundTrip(q)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return r, string(text)
}

// TestHTTPClients sends commands and gets states as JSON.
func TestHTTPClients(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		conn := start(t, &application{}, func(s *chiefofstate.Settings) { s.WriteSide.Persisted = []string{"X-User", "x-raw-bin"} })
		body := `{"entity_id": "another", "command": "` + strings.TrimRight(encodeAny(t, message("test.Add", "ab")), "=") + `"}`
		r, text := call(t, "POST", conn.web+"/v1/commands/a%2Fb%20c/process", body, "x-user", "ann", "X-Raw-Bin", "plain")
		var got struct {
			State string
			Meta  object
		}
		if err := json.Unmarshal([]byte(text), &got); err != nil || r.StatusCode != http.StatusOK || r.Header.Get("Content-Type") != "application/json" {
			t.Fatalf("%d %v %s, %v", r.StatusCode, r.Header, text, err)
		}
		if m := decoded(t, got.State); string(m.GetValue()) != "ab" {
			t.Errorf("the state is %v", m)
		}
		date, _ := got.Meta["revision_date"].(string)
		if _, err := time.Parse(time.RFC3339, date); err != nil || !strings.HasSuffix(date, "Z") || got.Meta["entity_id"] != "a/b c" || got.Meta["revision_number"] != 1.0 {
			t.Errorf("the meta is %v", got.Meta)
		}
		if headers, err := json.Marshal(got.Meta["headers"]); err != nil ||
			string(headers) != `[{"key":"X-User","string_value":"ann"},{"key":"x-raw-bin","string_value":"plain"}]` {
			t.Errorf("the headers are %s", headers)
		}
		if r, again := call(t, "GET", conn.web+"/v1/entities/a%2Fb%20c/state", ""); r.StatusCode != http.StatusOK || again != text {
			t.Errorf("%d %s; want %s", r.StatusCode, again, text)
		}
	})
}

// TestHTTPErrors covers the error responses.
func TestHTTPErrors(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		conn := start(t, failingApplication())
		command := func(s string) string { return `{"command":"` + encodeAny(t, message("test.Do", s)) + `"}` }
		for _, c := range []struct {
			method, path, body, kind string
			status                   int
			wantText, code           string
		}{
			{"POST", "/v1/commands/e/process", command("plain"), "", 500, `{"error":"ALREADY_EXISTS: account already exists"}`, "6"},
			{"GET", "/v1/entities/e/state", "", "", 500, `{"error":"NOT_FOUND: "}`, "5"},
			{"POST", "/v1/commands//process", command("plain"), "", 404, "", ""},
			{"GET", "/v1/entities//state", "", "", 404, "", ""},
			{"GET", "/v1/entities/e", "", "", 404, "", ""},
			{"GET", "/v1/commands/e/process", "", "", 405, "", ""},
			{"POST", "/v1/commands/e/process", "{", "", 400, "", ""},
			{"POST", "/v1/commands/e/process", "", "", 400, "", ""},
			{"POST", "/v1/commands/e/process", `{"command":"?"}`, "", 400, "", ""},
			{"POST", "/v1/commands/e/process", "{}", "text/plain", 415, "", ""},
		} {
			var more []string
			if c.kind != "" {
				more = []string{"Content-Type", c.kind}
			}
			r, text := call(t, c.method, conn.web+c.path, c.body, more...)
			isJSON := r.Header.Get("Content-Type") == "application/json"
			if r.StatusCode != c.status || c.wantText != "" && text != c.wantText || isJSON != (c.status == 500) || r.Header.Get("Grpc-Status") != c.code {
				t.Errorf("%s %s %s: %d %v %s", c.method, c.path, c.body, r.StatusCode, r.Header, text)
			}
		}
	})
}

// httpWriteHandler is an HTTP write handler, implemented from the protocol documentation.
type httpWriteHandler struct {
	*testing.T
	mu       sync.Mutex
	requests []object
	headers  []http.Header
}

func (h *httpWriteHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var q object
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil || r.Method != http.MethodPost || r.Header.Get("Content-Type") != "application/json" {
		h.Errorf("%s %v: %v", r.Method, r.Header, err)
	}
	h.mu.Lock()
	h.requests, h.headers = append(h.requests, q), append(h.headers, r.Header)
	h.mu.Unlock()
	var a object
	switch r.URL.Path {
	case "/v1/writeside/handleCommand":
		text := string(decoded(h.T, q["command"]).GetValue())
		switch text {
		case "no":
			http.Error(w, strings.Repeat("ä", 300), http.StatusConflict)
			return
		case "created":
			w.WriteHeader(http.StatusCreated)
		case "nothing":
		default:
			a = object{"event": encodeAny(h.T, message("test.Added", text)), "events": []string{}}
		}
	case "/v1/writeside/handleEvent":
		value := append(decoded(h.T, q["prior_state"]).GetValue(), decoded(h.T, q["event"]).GetValue()...)
		a = object{"resulting_state": encodeAny(h.T, message("test.List", string(value)))}
		if strings.HasSuffix(string(value), "bad") {
			http.Error(w, "cannot fold", http.StatusInternalServerError)
			return
		}
	default:
		h.Errorf("unexpected request path %s", r.URL.Path)
	}
	if a == nil {
		a = object{}
	}
	_ = json.NewEncoder(w).Encode(a)
}

// TestHTTPHandler runs commands through an HTTP write handler.
func TestHTTPHandler(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		h := &httpWriteHandler{T: t}
		server := testcluster.ServeHTTP(t, h)
		s := settings(splitHostPort(t, server.Listener.Addr().String()))
		s.WriteSide.HTTP, s.WriteSide.Propagated, s.WriteSide.Persisted = true, []string{"X-Tenant", "x-raw-bin"}, []string{"x-user"}
		conn := startWith(t, s)
		ctx := metadata.AppendToOutgoingContext(testcluster.Context(t), "x-tenant", "t1", "x-raw-bin", "\xff", "x-user", "ann")
		client := cospb.NewChiefOfStateServiceClient(conn)
		r, err := client.ProcessCommand(ctx, &cospb.ProcessCommandRequest{EntityId: "e", Command: message("test.Add", "a")})
		if err != nil || string(r.GetState().GetValue()) != "a" {
			t.Fatal(r, err)
		}
		if r := send(t, conn, "e", "nothing"); !proto.Equal(r.GetState(), message("test.List", "a")) || r.GetMeta().GetHeaders()[0].GetStringValue() != "ann" {
			t.Errorf("a command without events: %v", r)
		}
		h.mu.Lock()
		first, event, heads := h.requests[0], h.requests[1], h.headers
		h.mu.Unlock()
		if m, _ := first["prior_event_meta"].(object); m["entity_id"] != "e" || len(m) != 1 || decoded(t, first["prior_state"]).GetTypeUrl() != "type.googleapis.com/google.protobuf.Empty" {
			t.Errorf("the first command came as %v", first)
		}
		if m, _ := event["event_meta"].(object); m["revision_number"] != 1.0 {
			t.Errorf("the event came as %v", event)
		}
		if heads[0].Get("X-Tenant") != "t1" || heads[0].Get("X-Raw-Bin") != "/w==" || heads[0].Get("X-User") != "" || heads[1].Get("X-Tenant") != "" {
			t.Errorf("the headers are %v", heads)
		}
		for command, want := range map[string]string{
			"no":      "HTTP command handler request failed with status 409 Conflict: " + strings.Repeat("ä", 200),
			"created": "HTTP command handler request failed with status 201 Created: {}\n",
			"bad":     "HTTP event handler request failed with status 500 Internal Server Error: cannot fold\n",
		} {
			if s, _ := mustFail(t, conn, "e", command); s.Code() != codes.Internal || s.Message() != want {
				t.Errorf("%s: %v; want %s", command, s, want)
			}
		}
		server.Close()
		if s, _ := mustFail(t, conn, "e", "a"); s.Code() != codes.Internal {
			t.Errorf("unreachable handler: %v", s)
		}
	})
}

// TestBodiesOfUnknownLength sends many concurrent commands without a Content-Length.
func TestBodiesOfUnknownLength(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		a, begun, release := blockingApplication()
		conn := start(t, a)
		const callers = 8
		body := `{"command":"` + encodeAny(t, message("test.Do", "hold")) + `"}`
		var all sync.WaitGroup
		for i := range callers {
			all.Go(func() {
				q, err := http.NewRequestWithContext(t.Context(), http.MethodPost, fmt.Sprint(conn.web, "/v1/commands/", i, "/process"), struct{ io.Reader }{strings.NewReader(body)})
				if err != nil {
					t.Error(err)
					return
				}
				q.Header.Set("Content-Type", "application/json; charset=utf-8")
				r, err := testcluster.HTTPClient(t).Transport.RoundTrip(q)
				if err != nil {
					t.Error(err)
					return
				}
				defer r.Body.Close()
				if text, err := io.ReadAll(r.Body); r.StatusCode != http.StatusOK {
					t.Errorf("%d %s %v", r.StatusCode, text, err)
				}
			})
		}
		for range callers {
			<-begun
		}
		close(release)
		all.Wait()
	})
}
