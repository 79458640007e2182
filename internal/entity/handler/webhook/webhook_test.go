package webhook

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/entity"
)

// hookAt returns a hook that posts to url.
func hookAt(t *testing.T, url string, log io.Writer) *hook {
	c := Config{URL: url, InFlight: 16, Timeout: 10 * time.Second}
	client := newClient(&c)
	t.Cleanup(client.CloseIdleConnections)
	return &hook{config: c, client: client, log: slog.New(slog.NewTextHandler(log, nil)), ctx: t.Context()}
}

// Repeated requests reuse their connections.
func TestConnectionsAreReused(t *testing.T) {
	var made atomic.Int32
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"decisions":[]}`) }))
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			made.Add(1)
		}
	}
	s.Start()
	defer s.Close()
	h := hookAt(t, s.URL, io.Discard)
	for range 20 {
		var all sync.WaitGroup
		for range h.config.InFlight {
			all.Go(func() {
				if r := h.post(&entity.Task{}, &request{}); r.Failed {
					t.Error(r.Failure)
				}
			})
		}
		all.Wait()
	}
	if n := int(made.Load()); n > 2*h.config.InFlight { // allow for dials that race with a connection becoming idle
		t.Errorf("%d connections for %d requests at once", n, h.config.InFlight)
	}
}

// A redirect is not followed, and its target is not revealed to callers.
func TestRedirectsAreNotFollowed(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" {
			t.Error("the redirect was followed with", r.Method)
		}
		http.Redirect(w, r, "/elsewhere", http.StatusFound)
	}))
	defer s.Close()
	if r := hookAt(t, s.URL, io.Discard).post(&entity.Task{}, &request{}); !r.Failed || r.Away || !strings.Contains(r.Failure, "302") || strings.Contains(r.Failure, "elsewhere") {
		t.Errorf("%+v", r)
	}
}

// The body of a failed response is reported to operators, but is neither logged nor returned to callers.
func TestFailedResponseIsNotLogged(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "invalid phone 555-0142", http.StatusInternalServerError)
	}))
	defer s.Close()
	var log strings.Builder
	r := hookAt(t, s.URL, &log).post(&entity.Task{}, &request{})
	if d, _ := r.Err.(entity.Diagnostic); !strings.Contains(string(d), "555-0142") || strings.Contains(r.Failure+log.String(), "555-0142") || !strings.Contains(log.String(), "500") {
		t.Errorf("got %+v, and the log %s", r, log.String())
	}
}

// The webhook's address appears in the log, but not in errors for callers.
func TestUnreachableWebhook(t *testing.T) {
	var log strings.Builder
	r := hookAt(t, "http://127.0.0.1:1/decide?key=s3cret", &log).post(&entity.Task{}, &request{})
	if !r.Failed || !r.Away || strings.Contains(r.Failure, "127.0.0.1") {
		t.Errorf("%+v", r)
	}
	if !strings.Contains(log.String(), "127.0.0.1:1") {
		t.Error("got log", log.String())
	}
}

// A crash during a task is a failure. A closed idle connection is harmless, and a timeout means that the webhook is
// unavailable.
func TestBrokenConnections(t *testing.T) {
	var crashes atomic.Bool
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if crashes.Load() {
			panic(http.ErrAbortHandler)
		}
		_, _ = io.WriteString(w, `{"decisions":[]}`)
	}))
	defer s.Close()
	h := hookAt(t, s.URL, io.Discard)
	for range 20 {
		if r := h.post(&entity.Task{}, &request{}); r.Failed {
			t.Fatal(r.Failure)
		}
		s.CloseClientConnections()
	}
	crashes.Store(true)
	if r := h.post(&entity.Task{}, &request{}); !r.Failed || r.Away {
		t.Errorf("%+v", r)
	}
	h.client.Timeout = time.Nanosecond
	if r := h.post(&entity.Task{}, &request{}); !r.Away {
		t.Errorf("%+v", r)
	}
}

// An invalid configuration is rejected when it is parsed, and the error names the field.
func TestParseValidatesConfig(t *testing.T) {
	lim := limits.Default()
	const good = `"url":"http://h","service":"s","kinds":[{"name":"k"}]`
	for text, field := range map[string]string{
		`{"handlers":[{` + good + `}]} {}`:                                                         "webhooks",
		`{"handlers":[{` + good + `,"inflight":3}]}`:                                               "webhooks",
		`{"handlers":[{` + good + `},{"url":"there"}]}`:                                            "handlers[1].url",
		`{"handlers":[{` + good + `,"in_flight":5000}]}`:                                           "handlers[0].in_flight",
		`{"handlers":[{` + good + `,"timeout":"soon"}]}`:                                           "handlers[0].timeout",
		`{"handlers":[{"url":"http://h","kinds":[{"name":"k"}]}]}`:                                 "handlers[0].service",
		`{"handlers":[{"url":"http://h","service":"s"}]}`:                                          "handlers[0].kinds",
		`{"handlers":[{"url":"http://h","service":"s","kinds":[{"nam":"k"}]}]}`:                    "handlers[0].kinds",
		`{"handlers":[{"url":"http://h","service":"s","kinds":[{"name":"K!"}]}]}`:                  "handlers[0].kinds[0].name",
		`{"handlers":[{"url":"http://h","service":"s","kinds":[{"name":"k","timeout":"4000s"}]}]}`: "handlers[0].kinds[0].timeout",
		`{"handlers":[{"url":"http://h","kinds":[{"name":"k","state":{"schema":"{"}}]}]}`:          "handlers[0].kinds",
	} {
		_, err := Parse([]byte(text), &lim)
		if e := errs.As(err); e == nil || e.Code != errs.Invalid || e.Details["field"] != field || !strings.HasPrefix(e.Message, field) {
			t.Errorf("%s: got %v, want an error for %s", text, err, field)
		}
	}
	if all, err := Parse([]byte(`{"handlers":[{`+good+`}]}`), &lim); err != nil || len(all) != 1 || all[0].InFlight != defaultInFlight {
		t.Errorf("%+v %v", all, err)
	}
}

// Events that exceed one request are folded in parts, each starting from the state that the previous one returned.
func TestLongHistoriesAreFoldedInParts(t *testing.T) {
	states := true
	var requests []string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q request
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
			t.Error(err)
		}
		n := 0
		if q.State != nil {
			_ = json.Unmarshal(q.State.Data, &n)
		}
		n += len(q.Events)
		requests = append(requests, fmt.Sprintf("%d events to %d, %d commands, %v", len(q.Events), q.Revision, len(q.Commands), q.WantState))
		a := map[string]any{"decisions": []any{map[string]any{"reply": map[string]any{"data": n}}}}
		if q.WantState {
			a = map[string]any{}
			if states {
				a["state"] = map[string]any{"data": n}
			}
		}
		_ = json.NewEncoder(w).Encode(a)
	}))
	defer s.Close()
	decide := func() *entity.Result {
		h := hookAt(t, s.URL, io.Discard)
		h.config.RequestBytes, h.pending = 1000, map[uint64]*pendingTask{}
		var l *pendingTask
		for part := range 3 {
			task := &entity.Task{ID: 7, Kind: "k", Key: "a", Revision: 30, More: part < 2}
			for i := range 10 {
				e := eventwire.AppendEvent(nil, &eventwire.Event{ID: "e", Type: "E", Data: make([]byte, 200)})
				task.Events = append(task.Events, eventwire.AppendRecorded(nil, e, 1, uint64(10*part+i+1), []byte("k"), []byte("a"), 0))
			}
			if l = h.collect(task); task.More {
				h.foldExcess(l)
			}
		}
		return h.decide(l, &entity.Task{ID: 7, Revision: 30, Commands: []*entity.Command{{}}})
	}
	if r := decide(); r.Failed || string(r.Decisions[0].Reply.Data) != "30" || !strings.HasSuffix(requests[len(requests)-1], "to 30, 1 commands, false") {
		t.Errorf("%+v after %q", r, requests)
	}
	states = false
	if r := decide(); !r.Failed || errs.CodeOf(r.Err) != errs.TooLarge || errs.As(r.Err).Details["limit"] != "request_bytes" {
		t.Errorf("%+v", r)
	}
}

// embedded stands in for a transport that an embedding program has installed.
type embedded struct{ http.RoundTripper }

// A webhook works even if the embedding program has replaced http.DefaultTransport.
func TestReplacedDefaultTransport(t *testing.T) {
	usual := http.DefaultTransport
	t.Cleanup(func() { http.DefaultTransport = usual })
	http.DefaultTransport = embedded{usual}
	s := httptest.NewServer(http.NotFoundHandler())
	defer s.Close()
	resp, err := newClient(&Config{InFlight: 1, Timeout: time.Minute}).Get(s.URL)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
}
