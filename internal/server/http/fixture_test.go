package http

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(coverageRunner{m}) }

// testTimeout is how long a test waits for an expected result.
const testTimeout = testkit.Timeout

// fixture is a server over a gateway with an in-memory shard.
type fixture struct {
	server   *Server
	gw       *gateway.Gateway
	shard    *gatewaytest.Shard
	topics   *gatewaytest.Topics
	cursors  *gatewaytest.Cursors
	limits   *limits.Limits
	entities *fakeEntities
	cluster  stubCluster
	t        testing.TB
}

func open(t testing.TB, topics ...string) *fixture { return openWith(t, Settings{}, topics...) }

func openWith(t testing.TB, s Settings, topics ...string) *fixture {
	t.Helper()
	l := limits.Default()
	return openOver(t, s, gatewaytest.NewShard(), &l, topics...)
}

// openOver returns a fixture over a custom shard.
func openOver(t testing.TB, s Settings, shard gatewaytest.Replica, l *limits.Limits, topics ...string) *fixture {
	t.Helper()
	f := &fixture{t: t, topics: gatewaytest.NewTopics(topics...), cursors: gatewaytest.NewCursors(), limits: l, entities: &fakeEntities{}}
	f.shard, _ = shard.(*gatewaytest.Shard)
	f.gw = gateway.New(gateway.Options{Log: gatewaytest.Log(f.topics, shard), Topics: f.topics, Cursors: f.cursors, Limits: l, Identity: gateway.Identity{NodeID: "n1", ClusterID: "c1", Version: "v1.2.3", Started: time.Now()}})
	gestav1.RegisterClusterServer(f.gw.Admin(), &f.cluster)
	metrics := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		_, _ = io.WriteString(w, "gesta_up 1\n")
	})
	f.server = New(Options{Gateway: f.gw, Metrics: metrics, Version: func() Version {
		return Version{Version: "v1.2.3", Go: "go1", OS: "linux", Arch: "amd64", Node: "n1", Cluster: "c1"}
	}, Logger: slog.New(slog.DiscardHandler), Settings: s, Entities: f.entities})
	f.server.Open(f.gw)
	return f
}

// listen serves on loopback until the test ends, and returns the address.
func (f *fixture) listen(t testing.TB) (address string) {
	t.Helper()
	l := testkit.Listen(t, "")
	served := make(chan error, 1)
	go func() { served <- f.server.Serve(l) }()
	t.Cleanup(func() {
		if !testkit.IsVirtual(t) {
			http.DefaultClient.CloseIdleConnections()
		}
		ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
		defer cancel()
		if err := f.server.Close(ctx); err != nil {
			t.Errorf("close: %v", err)
		}
		if err := <-served; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	return "http://" + l.Addr().String()
}

// newClient returns a client that also works in virtual time. It uses a new connection for each request.
func newClient(t testing.TB) *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: dialContext(t)}}
}

func dialContext(t testing.TB) func(ctx context.Context, network, addr string) (net.Conn, error) {
	dial := testkit.Dialer(t)
	return func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) }
}

// response is a response with its body fully read.
type response struct {
	*http.Response
	body string
}

// do sends a request and validates the response against the contract. Headers are given as name and value pairs.
func (f *fixture) do(method, path, body string, headers ...string) response {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	f.server.ServeHTTP(w, r)
	a := response{w.Result(), w.Body.String()}
	if reason := sharedContract().check(f.pattern(r), method, r.Header.Get("Content-Type"), body, r.Header.Get("Ce-Type") != "", a); reason != "" {
		f.t.Error(reason)
	}
	return a
}

func (f *fixture) pattern(r *http.Request) string {
	if found := f.server.find(&call{Request: r}); found != nil {
		return found.pattern
	}
	return ""
}

// post sends native JSON.
func (f *fixture) post(t testing.TB, path, body string, headers ...string) response {
	t.Helper()
	return f.do("POST", path, body, append([]string{"Content-Type", "application/json"}, headers...)...)
}

// must appends, and fails the test on an error.
func (f *fixture) must(t testing.TB, path, body string, headers ...string) outcome {
	t.Helper()
	a := f.post(t, path, body, headers...)
	if a.StatusCode != 201 {
		t.Fatalf("POST %s %s: %d %s", path, body, a.StatusCode, a.body)
	}
	return decodeBody[outcome](t, a)
}

// outcome is the response to an append.
type outcome struct {
	Streams []struct {
		Topic         string `json:"topic"`
		Key           string `json:"key"`
		FirstRevision uint64 `json:"first_revision"`
		LastRevision  uint64 `json:"last_revision"`
		FirstOffset   uint64 `json:"first_offset"`
		LastOffset    uint64 `json:"last_offset"`
	} `json:"streams"`
	Position      string   `json:"position"`
	Repeated      bool     `json:"repeated"`
	CreatedTopics []string `json:"created_topics"`
}

// eventPage is the response to a read.
type eventPage struct {
	Events   []nativeEvent `json:"events"`
	Position string        `json:"position"`
	Head     string        `json:"head"`
	Next     string        `json:"next"`
	Resolved uint64        `json:"resolved_offset"`
	Empty    string        `json:"empty"`
	Scan     struct {
		Examined uint64    `json:"examined"`
		Time     time.Time `json:"time"`
		Opaque   int       `json:"opaque"`
	} `json:"scan"`
}

// nativeEvent is an event in the native JSON format.
type nativeEvent struct {
	Match         textMatch         `json:"match"`
	Offset        uint64            `json:"offset"`
	Revision      uint64            `json:"revision"`
	Topic         string            `json:"topic"`
	Key           string            `json:"key"`
	ID            string            `json:"id"`
	Type          string            `json:"type"`
	SchemaVersion uint32            `json:"schema_version"`
	RecordedTime  time.Time         `json:"recorded_time"`
	Time          time.Time         `json:"time"`
	Source        string            `json:"source"`
	Metadata      map[string]string `json:"metadata"`
	Tags          []string          `json:"tags"`
	ContentType   string            `json:"content_type"`
	Data          json.RawMessage   `json:"data"`
	DataBase64    []byte            `json:"data_base64"`
	DataSize      int               `json:"data_size"`
	Preview       *string           `json:"data_preview"`
	PreviewBase64 []byte            `json:"data_preview_base64"`
}

func decodeBody[T any](t testing.TB, a response) (v T) {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(a.body))
	d.DisallowUnknownFields()
	if err := d.Decode(&v); err != nil {
		t.Fatalf("%v: %d %s", err, a.StatusCode, a.body)
	}
	return v
}

func (f *fixture) page(t testing.TB, path string, headers ...string) (eventPage, response) {
	t.Helper()
	a := f.do("GET", path, "", headers...)
	if a.StatusCode != 200 {
		t.Fatalf("GET %s: %d %s", path, a.StatusCode, a.body)
	}
	return decodeBody[eventPage](t, a), a
}

func wantProblem(t testing.TB, a response, status int, code, field string) problem {
	t.Helper()
	if a.Header.Get("Content-Type") != problemType {
		t.Fatalf("not a problem document: %d %s", a.StatusCode, a.body)
	}
	p := decodeBody[problem](t, a)
	if a.StatusCode != status || p.Status != status || string(p.Code) != code || p.Field != field || p.Detail == "" || p.Title == "" {
		t.Errorf("got %d %+v; want %d %s, field %q", a.StatusCode, p, status, code, field)
	}
	return p
}

// sseEvent is a server-sent event. Its comment field is true if it consists only of a comment.
type sseEvent struct {
	name, id, data string
	comment        bool
}

// sse reads the server-sent events of one connection.
type sse struct {
	resp   *http.Response
	lines  *bufio.Scanner
	cancel context.CancelFunc
}

func subscribe(t testing.TB, address, lastID string) *sse {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	r, err := http.NewRequestWithContext(ctx, "GET", address, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Accept", "text/event-stream")
	if lastID != "" {
		r.Header.Set("Last-Event-ID", lastID)
	}
	resp, err := newClient(t).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	if got := resp.Header.Get("Content-Type"); resp.StatusCode != 200 || got != "text/event-stream" {
		body, _ := io.ReadAll(resp.Body)
		t.Fatalf("%d %s: %s", resp.StatusCode, got, body)
	}
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, 8<<20)
	return &sse{resp, lines, cancel}
}

// next returns the next event, or false at the end of the stream.
func (s *sse) next() (e sseEvent, ok bool) {
	some := false
	for s.lines.Scan() {
		line := s.lines.Text()
		name, value, _ := strings.Cut(line, ":")
		value = strings.TrimPrefix(value, " ")
		switch {
		case line == "" && some:
			return e, true
		case line == "":
			continue
		case name == "":
			e.comment = true
		case name == "event":
			e.name = value
		case name == "id":
			e.id = value
		case name == "data":
			e.data = value
		}
		some = name != "retry" || some
	}
	return e, false
}

func (s *sse) close() {
	s.cancel()
	_ = s.resp.Body.Close()
}

// newPipe returns a body that starts and then stalls until it is closed.
func newPipe() (body io.Reader, closeIt func()) {
	r, w := io.Pipe()
	go func() { _, _ = io.WriteString(w, `{"events":`) }()
	return r, func() { _, _ = w.Close(), r.Close() }
}
