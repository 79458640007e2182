package http

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/testkit"
)

// receiver is a webhook that records its requests.
type receiver struct {
	*httptest.Server
	mu       sync.Mutex
	requests []*http.Request
	bodies   []string
}

func startReceiver(t testing.TB, resp http.HandlerFunc) *receiver {
	t.Helper()
	r := &receiver{}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		body, _ := io.ReadAll(request.Body)
		r.mu.Lock()
		r.requests, r.bodies = append(r.requests, request), append(r.bodies, string(body))
		r.mu.Unlock()
		if resp != nil {
			resp(w, request)
		}
	}))
	t.Cleanup(r.Close)
	return r
}

func resolveSecret(t resource.Text) (string, error) {
	if t.Secret != "" {
		return "hidden-" + t.Secret, nil
	}
	return t.Value, nil
}

func tryOpen(t testing.TB, url, spec string, withState bool) (*Sink, error) {
	t.Helper()
	to := &resource.HTTP{}
	if err := json.Unmarshal([]byte(spec), to); err != nil {
		t.Fatal(err)
	}
	to.URL = resource.Text{Value: url}
	return Open(&resource.Subscription{To: &resource.To{HTTP: to}, WithState: withState}, resolveSecret)
}

func open(t testing.TB, url, spec string, withState bool) *Sink {
	t.Helper()
	o, err := tryOpen(t, url, spec, withState)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(o.Close)
	return o
}

func eventAt(t testing.TB, offset uint64, data string) subscription.Event {
	t.Helper()
	rec := eventwire.Event{ID: fmt.Sprint("e", offset), Type: "Paid", Source: "/shop", Data: []byte(data)}
	d := subscription.Event{Restart: 1767323045000, Recorded: eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &rec), offset, offset, []byte("orders"), []byte("k"), 1e18)}
	if err := eventwire.ViewRecorded(d.Recorded, &d.View); err != nil {
		t.Fatal(err)
	}
	return d
}

const paidEventJSON = `{"specversion":"1.0","id":"e1","source":"/shop","type":"Paid","subject":"k","gestatopic":"orders","gestarevision":1,"gestaoffset":1,"gestarecorded":"2001-09-09T01:46:40Z","data":{"total":1.50},"gestarestart":"1767323045000"`

func TestBodies(t *testing.T) {
	r := startReceiver(t, nil)
	one, two := eventAt(t, 1, `{"total":1.50}`), eventAt(t, 2, `{"total":2}`)
	two.State, two.Repeated, two.Late = &event.State{}, true, true
	two.State.Data = []byte(`{"sum": 3.10}`)
	const second = `{"specversion":"1.0","id":"e2","source":"/shop","type":"Paid","subject":"k","gestatopic":"orders","gestarevision":2,"gestaoffset":2,"gestarecorded":"2001-09-09T01:46:40Z","data":{"total":2},"gestarestart":"1767323045000","gestarepeated":true,"gestalate":true}`
	for _, c := range []struct {
		declared  string
		withState bool
		events    []subscription.Event
		mediaType string
		want      string
	}{
		{`{}`, false, []subscription.Event{one}, "application/cloudevents+json", paidEventJSON + "}"},
		{`{"batch": 10}`, false, []subscription.Event{one, two}, "application/cloudevents-batch+json", "[" + paidEventJSON + "}," + second + "]"},
		{`{}`, true, []subscription.Event{two}, "application/json", `{"event":` + second + `,"state":{"sum": 3.10}}`},
		{`{"batch": 10}`, true, []subscription.Event{one}, "application/json", `[{"event":` + paidEventJSON + `},"state":null}]`},
		{`{"body": "{\"order\": key, \"total\": data.total}"}`, false, []subscription.Event{one}, "application/json", `{"order":"k","total":1.50}`},
		{`{"body": "data.total", "batch": 5}`, false, []subscription.Event{one, two}, "application/json", `[1.50,2]`},
	} {
		if err := open(t, r.URL, c.declared, c.withState).Deliver(t.Context(), c.events); err != nil {
			t.Fatal(err)
		}
		last := len(r.requests) - 1
		if got := r.bodies[last]; got != c.want || r.requests[last].Header.Get("Content-Type") != c.mediaType {
			t.Errorf("%s: %s\n%s, want\n%s", c.declared, r.requests[last].Header.Get("Content-Type"), got, c.want)
		}
	}
	var f *subscription.Failure
	if err := open(t, r.URL, `{"body": "data.none"}`, false).Deliver(t.Context(), []subscription.Event{one}); !errors.As(err, &f) || f.Fault != subscription.FaultEvent || !strings.Contains(f.Message, "to.http.body") {
		t.Error(err)
	}
}

// TestDeletedStream checks that tombstones are posted, unless the custom body needs their data.
func TestDeletedStream(t *testing.T) {
	r := startReceiver(t, nil)
	one, gone := eventAt(t, 1, `{"total":1.50}`), eventAt(t, 2, "")
	c := event.NewErasureTombstone("orders", "k", "e2", event.Expect{}, time.Unix(1, 0))
	gone.Recorded = eventwire.AppendRecorded(nil, c.Streams[0].Events[0].Bytes, 2, 2, []byte("orders"), []byte("k"), 1e18)
	if err := eventwire.ViewRecorded(gone.Recorded, &gone.View); err != nil {
		t.Fatal(err)
	}
	for spec, want := range map[string][]string{
		`{"body": "data.total"}`:                              {"1.50"},
		`{"body": "data.total", "batch": 5}`:                  {"[1.50]"},
		`{"body": "{\"type\": type, \"total\": data.total}"}`: {`{"type":"Paid","total":1.50}`, `{"type":"gesta.deleted"}`},
	} {
		r.bodies = nil
		if err := open(t, r.URL, spec, false).Deliver(t.Context(), []subscription.Event{one, gone}); err != nil || !slices.Equal(r.bodies, want) {
			t.Errorf("%s: %q, %v", spec, r.bodies, err)
		}
	}
}

func TestIdempotencyKey(t *testing.T) {
	r := startReceiver(t, nil)
	o := open(t, r.URL, `{"body": "key"}`, false)
	one := eventAt(t, 1, `{}`)
	moved := eventAt(t, 1, `{}`)
	moved.View.Offset = 7
	again := eventAt(t, 1, `{}`)
	again.Restart++
	other := eventAt(t, 1, `{}`)
	other.Subscription = "other_1"
	for _, e := range []subscription.Event{one, moved, again, eventAt(t, 2, `{}`), other} {
		if err := o.Deliver(t.Context(), []subscription.Event{e}); err != nil {
			t.Fatal(err)
		}
	}
	key := func(i int) string { return r.requests[i].Header.Get("Idempotency-Key") }
	if len(key(0)) != 64 || key(0) != key(1) || key(0) == key(2) || key(0) == key(3) || key(0) == key(4) {
		t.Errorf("%s %s %s %s %s", key(0), key(1), key(2), key(3), key(4))
	}
	if h := r.requests[2].Header; h.Get("Gesta-Restart") != "1767323045001" || h.Get("Gesta-Revision") != "1" || h.Get("Gesta-Late") != "" {
		t.Error(h)
	}
	if err := open(t, r.URL, `{"batch": 2}`, false).Deliver(t.Context(), []subscription.Event{one}); err != nil || key(5) != "" {
		t.Errorf("a batch has the key %s: %v", key(5), err)
	}
}

func TestSignatures(t *testing.T) {
	r := startReceiver(t, nil)
	o := open(t, r.URL, `{"sign": ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", {"secret": "new"}], "headers": {"Authorization": {"secret": "token"}, "Host": "mail.example", "Content-Type": "text/x"}}`, false)
	if err := o.Deliver(t.Context(), []subscription.Event{eventAt(t, 1, `{}`)}); err != nil {
		t.Fatal(err)
	}
	h := r.requests[0].Header
	var want []string
	old, _ := base64.StdEncoding.DecodeString("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
	for _, key := range [][]byte{old, []byte("hidden-new")} {
		mac := hmac.New(sha256.New, key)
		fmt.Fprintf(mac, "%s.%s.%s", h.Get("webhook-id"), h.Get("webhook-timestamp"), r.bodies[0])
		want = append(want, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	}
	if h.Get("webhook-signature") != strings.Join(want, " ") || h.Get("webhook-id") != h.Get("Idempotency-Key") {
		t.Errorf("%v, want %s", h, want)
	}
	if h.Get("Authorization") != "hidden-token" || r.requests[0].Host != "mail.example" || h.Get("Content-Type") != "text/x" {
		t.Errorf("%s %v", r.requests[0].Host, h)
	}
}

func TestStatuses(t *testing.T) {
	var status int
	var header string
	r := startReceiver(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Location", "https://elsewhere.example/hidden-token")
		w.Header().Set("Retry-After", header)
		w.WriteHeader(status)
		fmt.Fprint(w, "you sent hidden-token")
	})
	o := open(t, r.URL, `{"batch": 10, "headers": {"Authorization": {"secret": "token"}}}`, false)
	one, two := []subscription.Event{eventAt(t, 1, `{}`)}, []subscription.Event{eventAt(t, 1, `{}`), eventAt(t, 2, `{}`)}
	for _, c := range []struct {
		status int
		header string
		events []subscription.Event
		fault  subscription.Fault
		wait   time.Duration
	}{
		{301, "", one, subscription.FaultStop, 0}, {308, "", one, subscription.FaultStop, 0}, {410, "", one, subscription.FaultStop, 0},
		{400, "", one, subscription.FaultUnknown, 0}, {404, "", one, subscription.FaultUnknown, 0}, {422, "", one, subscription.FaultUnknown, 0}, {500, "", one, subscription.FaultUnknown, 0},
		{401, "", one, subscription.FaultSink, 0}, {403, "", one, subscription.FaultSink, 0}, {407, "", one, subscription.FaultSink, 0},
		{429, "7", one, subscription.FaultSink, 7 * time.Second}, {503, "7", one, subscription.FaultSink, 7 * time.Second}, {503, "", one, subscription.FaultUnknown, 0},
		{429, "999999999", one, subscription.FaultSink, time.Hour}, {429, "soon", one, subscription.FaultSink, 0}, {429, "Wed, 21 Oct 2015 07:28:00 GMT", one, subscription.FaultSink, 0},
		{413, "", two, subscription.FaultSize, 0}, {413, "", one, subscription.FaultSize, 0}, {504, "", two, subscription.FaultSize, 0}, {504, "", one, subscription.FaultUnknown, 0},
		{408, "", two, subscription.FaultSize, 0},
	} {
		status, header = c.status, c.header
		var f *subscription.Failure
		err := o.Deliver(t.Context(), c.events)
		if !errors.As(err, &f) || f.Fault != c.fault || f.Code != fmt.Sprint(c.status) || f.RetryAfter != c.wait {
			t.Errorf("%d %s: %+v", c.status, c.header, f)
		}
		if strings.Contains(err.Error(), "hidden-token") {
			t.Errorf("%d: %v", c.status, err)
		}
	}
	for _, method := range r.requests {
		if method.Method != http.MethodPost {
			t.Errorf("a redirect was followed by a %s", method.Method)
		}
	}
}

func TestConnectionRefused(t *testing.T) {
	var f *subscription.Failure
	for _, url := range []string{"http://ada:hidden-word@" + testkit.FreeAddr(t), "http://nowhere.invalid"} {
		o := open(t, url, `{}`, false)
		if err := o.Deliver(t.Context(), []subscription.Event{eventAt(t, 1, `{}`)}); !errors.As(err, &f) || f.Fault != subscription.FaultSink || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s: %+v", url, f)
		}
		if o.Reach(t.Context()) == nil {
			t.Errorf("%s is reached", url)
		}
	}
}

func TestBrokenConnection(t *testing.T) {
	r := startReceiver(t, func(w http.ResponseWriter, _ *http.Request) { panic(http.ErrAbortHandler) })
	var f *subscription.Failure
	if err := open(t, r.URL, `{}`, false).Deliver(t.Context(), []subscription.Event{eventAt(t, 1, `{}`)}); !errors.As(err, &f) || f.Fault != subscription.FaultUnknown || !strings.Contains(f.Summary(), "connection was closed") {
		t.Errorf("%+v", f)
	}
}

func TestTimeouts(t *testing.T) {
	late := make(chan struct{})
	r := startReceiver(t, func(http.ResponseWriter, *http.Request) { <-late })
	defer close(late)
	o := open(t, r.URL, `{"batch": 5}`, false)
	o.timeout = 50 * time.Millisecond
	var f *subscription.Failure
	for events, fault := range map[int]subscription.Fault{1: subscription.FaultUnknown, 2: subscription.FaultSize} {
		if err := o.Deliver(t.Context(), []subscription.Event{eventAt(t, 1, `{}`), eventAt(t, 2, `{}`)}[:events]); !errors.As(err, &f) || f.Fault != fault || !strings.Contains(f.Summary(), "timed out") {
			t.Errorf("%d events: %+v", events, f)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := o.Deliver(ctx, []subscription.Event{eventAt(t, 1, `{}`)}); err == nil {
		t.Error("want the delivery to be canceled")
	}
}

func TestReach(t *testing.T) {
	r := startReceiver(t, nil)
	if err := open(t, r.URL, `{}`, false).Reach(t.Context()); err != nil || len(r.requests) > 0 {
		t.Errorf("%v, and %d requests", err, len(r.requests))
	}
	secure := httptest.NewTLSServer(nil)
	defer secure.Close()
	if err := open(t, secure.URL, `{}`, false).Reach(t.Context()); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("untrusted certificate: %v", err)
	}
}

func TestOldConnectionsAreClosed(t *testing.T) {
	var c client
	now := time.Now()
	first := c.current(now)
	if c.current(now.Add(subscription.MaxConnAge)) != first || c.current(now.Add(subscription.MaxConnAge+1)) == first {
		t.Errorf("want connections to be reused for exactly %s", subscription.MaxConnAge)
	}
}

// embedded stands for a custom http.DefaultTransport in a program that embeds a node.
type embedded struct{ http.RoundTripper }

// TestCustomDefaultTransport checks that delivery works if the embedding program has replaced http.DefaultTransport.
func TestCustomDefaultTransport(t *testing.T) {
	usual := http.DefaultTransport
	t.Cleanup(func() { http.DefaultTransport = usual })
	http.DefaultTransport = embedded{usual}
	r := startReceiver(t, nil)
	if err := open(t, r.URL, `{}`, false).Deliver(t.Context(), []subscription.Event{eventAt(t, 1, `{}`)}); err != nil || len(r.requests) != 1 {
		t.Errorf("%d events arrived: %v", len(r.requests), err)
	}
}

func TestInvalidConfig(t *testing.T) {
	for _, c := range []struct{ url, declared, want string }{
		{"ftp://x", `{}`, "to.http.url"}, {"http://", `{}`, "to.http.url"}, {"http://ada:hidden%zz@x", `{}`, "to.http.url"},
		{"http://x", `{"headers": {"A": "b\nC: d"}}`, "to.http.headers.A"}, {"http://x", `{"headers": {"A b": "c"}}`, "to.http.headers.A b"},
		{"http://x", `{"sign": "whsec_!"}`, "to.http.sign"}, {"http://x", `{"sign": ""}`, "to.http.sign"}, {"http://x", `{"body": "dat"}`, "to.http.body"},
	} {
		if _, err := tryOpen(t, c.url, c.declared, false); err == nil || !strings.HasPrefix(err.Error(), c.want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%s %s: %v", c.url, c.declared, err)
		}
	}
}

// A Protobuf message is sent as JSON if a schema describes it.
func TestMessagesAreSentAsJSON(t *testing.T) {
	r := startReceiver(t, nil)
	one := eventAt(t, 1, "\x08\x01")
	one.View.JSON = func(*eventwire.View) []byte { return []byte(`{"cents":1}`) }
	if err := open(t, r.URL, `{}`, false).Deliver(t.Context(), []subscription.Event{one}); err != nil {
		t.Fatal(err)
	}
	if got := r.bodies[0]; !strings.Contains(got, `"data":{"cents":1}`) || strings.Contains(got, "base64") {
		t.Error(got)
	}
}
