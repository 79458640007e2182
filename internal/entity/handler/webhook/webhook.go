package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/cost"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/limits"
)

// Attach lets a handler serve; the gateway does.
type Attach func(ctx context.Context, hello *gestav1.Hello, h entity.Handler) (*entity.Attached, *gestav1.Welcome, error)

const (
	// again is the pause before a handler that was refused, or ended, attaches once more.
	again = time.Second
	// mostAnswer bounds what an answer may have, in bytes: a commit, its state and reply, in base64.
	mostAnswer = 32 * limits.MiB
)

// Serve keeps a handler attached until ctx ends.
func Serve(ctx context.Context, c Config, attach Attach, log *slog.Logger) {
	log = log.With("webhook", c.URL)
	client := newClient(&c)
	defer client.CloseIdleConnections()
	for ctx.Err() == nil {
		h := &hook{config: c, client: client, log: log, ended: make(chan error, 1), loads: map[uint64]*load{}, attached: make(chan struct{})}
		if err := h.serve(ctx, attach); err != nil && ctx.Err() == nil {
			log.Warn("reattaching webhook handler", "reason", err)
		}
		pause := time.NewTimer(again)
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
		}
	}
}

// newClient keeps a connection for each request that may be under way. A redirect is an answer like any other: following one may turn the
// POST into a GET, and take the credentials elsewhere. It has nothing of http.DefaultTransport: a program with a node inside may have put
// its own there.
func newClient(c *Config) *http.Client {
	t := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: 30 * time.Second}).DialContext, TLSHandshakeTimeout: 10 * time.Second,
		ForceAttemptHTTP2: true, IdleConnTimeout: 90 * time.Second, MaxIdleConns: c.InFlight, MaxIdleConnsPerHost: c.InFlight,
	}
	return &http.Client{Transport: t, Timeout: c.Timeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// hook is one attachment.
type hook struct {
	config   Config
	client   *http.Client
	log      *slog.Logger
	ctx      context.Context // of the attachment: the handler's side has no other way to learn of its end
	out      *entity.Attached
	attached chan struct{} // closed when out is set
	ended    chan error
	running  sync.WaitGroup

	mu    sync.Mutex
	over  bool // nothing is begun any more
	loads map[uint64]*load
}

func (h *hook) serve(ctx context.Context, attach Attach) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	h.ctx = ctx
	out, _, err := attach(ctx, h.config.Hello, h)
	if err != nil {
		return err
	}
	h.out = out
	close(h.attached)
	select {
	case err = <-h.ended:
	case <-ctx.Done():
		err = ctx.Err()
	}
	cancel()
	h.mu.Lock()
	h.over = true
	h.mu.Unlock()
	h.running.Wait()
	out.Detach("the webhook handler was detached")
	return err
}

// Send takes a frame; its tasks are done beside each other.
func (h *hook) Send(f entity.Frame) {
	for _, fault := range f.Faults {
		h.log.Error("rejected an invalid webhook response", "kind", fault.Kind, "key", fault.Key, "error", fault.Err)
	}
	h.forget(f.Evicts)
	var parts []*load
	for _, t := range f.Tasks {
		l := h.gather(t)
		if t.More {
			parts = append(parts, l)
		} else {
			h.begin(func() { h.do(l, t) })
		}
	}
	if len(parts) > 0 {
		h.begin(func() {
			for _, l := range parts {
				h.shorten(l)
			}
			h.sent()
		})
	}
	if f.Drain != "" {
		h.End(errors.New(f.Drain))
	}
}

func (h *hook) begin(work func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.over {
		h.running.Go(work)
	}
}

// sent asks for the next parts.
func (h *hook) sent() {
	select {
	case <-h.attached:
		h.out.Sent()
	case <-h.ctx.Done():
	}
}

// forget drops the parts of tasks of which no more come. There is nothing else to forget.
func (h *hook) forget(evicts []entity.Evict) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, l := range h.loads {
		if slices.ContainsFunc(evicts, func(e entity.Evict) bool { return e.Session == l.first.Session }) {
			delete(h.loads, id)
		}
	}
}

// gather keeps the parts of a task until the last one.
func (h *hook) gather(t *entity.Task) *load {
	h.mu.Lock()
	defer h.mu.Unlock()
	l := h.loads[t.ID]
	if l == nil {
		l = &load{first: *t}
	}
	if t.More {
		h.loads[t.ID] = l
	} else {
		delete(h.loads, t.ID)
	}
	kind := h.config.kinds[t.Kind]
	l.add(t.Events, func(e []byte) bool { return kind != nil && kind.Ignores(e) })
	return l
}

// Stateless says that a webhook keeps no sessions.
func (h *hook) Stateless() {}

// End ends the attachment.
func (h *hook) End(err error) {
	select {
	case h.ended <- err:
	default:
	}
}

// do asks about one task and gives its result.
func (h *hook) do(l *load, last *entity.Task) {
	r := h.decide(l, last)
	r.TaskID = last.ID
	select {
	case <-h.attached:
		h.out.Results([]*entity.Result{r}, max(1, len(last.Commands)))
	case <-h.ctx.Done():
	}
}

func (h *hook) decide(l *load, last *entity.Task) *entity.Result {
	if len(last.Commands) == 0 && !last.WantState {
		return &entity.Result{} // what was wanted no longer is
	}
	h.shorten(l)
	if part := (*partFailed)(nil); errors.As(l.err, &part) {
		return part.Result
	} else if l.err != nil {
		return &entity.Result{Failed: true, Failure: l.err.Error(), Err: l.err}
	}
	q, err := requestOf(&l.first, last, l.events)
	if err != nil {
		return failed(last.ID, err)
	}
	return h.ask(last, q)
}

func failed(id uint64, err error) *entity.Result {
	return &entity.Result{TaskID: id, Failed: true, Failure: err.Error()}
}

// away is the result of a task that the webhook could not be asked, for the reason that callers may know.
func away(id uint64, why string) *entity.Result {
	return &entity.Result{TaskID: id, Failed: true, Away: true, Failure: why}
}

// ask posts a task.
func (h *hook) ask(t *entity.Task, q *request) *entity.Result {
	body, err := json.Marshal(q)
	if err != nil {
		return failed(t.ID, err)
	}
	reached := false
	ctx := httptrace.WithClientTrace(h.ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { reached = true }})
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, h.config.URL, bytes.NewReader(body))
	if err != nil {
		return failed(t.ID, err)
	}
	post.Header.Set("Content-Type", typeJSON)
	post.Header.Set("User-Agent", "gesta")
	post.Header["Idempotency-Key"] = nil // not sent: it lets the client ask again when a connection that it had kept turns out to be closed
	if h.config.Authorization != "" {
		post.Header.Set("Authorization", h.config.Authorization)
	}
	response, err := h.client.Do(post)
	if err != nil {
		h.log.Warn("webhook request failed", "kind", t.Kind, "error", err)
		r := away(t.ID, "the webhook is unreachable or timed out")
		if r.Lost = reached; reached && !os.IsTimeout(err) { // it has crashed over this
			r.Away, r.Failure = false, "the webhook closed the connection without a response"
		}
		return r
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, mostAnswer+1))
	switch {
	case err != nil:
		h.log.Warn("the webhook response was truncated", "kind", t.Kind, "error", err)
		return &entity.Result{TaskID: t.ID, Failed: true, Lost: true, Failure: "the webhook response was truncated"}
	case len(text) > mostAnswer:
		return failed(t.ID, errs.New(errs.TooLarge, "the webhook response exceeds %d bytes", int(mostAnswer)))
	}
	r := understand(t, response, text)
	if r.Failed { // callers are not told what an inner service says
		h.log.Warn("the webhook failed", "kind", t.Kind, "status", response.Status, "answer", fmt.Sprintf("%.200q", text))
	}
	return r
}

// understand maps a response: 200 is decisions, 422 one rejection for every command, 429 and 503 ask for all of them later, 502 and 504
// are a gateway's that did not reach the webhook, anything else is a failure.
func understand(t *entity.Task, response *http.Response, text []byte) *entity.Result {
	var a answer
	says := fmt.Sprintf("the webhook returned %d %s", response.StatusCode, http.StatusText(response.StatusCode))
	switch response.StatusCode {
	case http.StatusOK:
		if err := decode(text, &a); err != nil {
			return unreadable(t.ID, err)
		}
		return a.result(t.ID)
	case http.StatusUnprocessableEntity:
		no := &rejection{}
		if err := decode(text, no); errs.CodeOf(err) == errs.TooLarge {
			return unreadable(t.ID, err)
		} else if err != nil || no.Code == "" {
			return failed(t.ID, errors.New("the webhook returned 422 without a rejection code in its JSON body"))
		}
		return same(t, decision{Reject: no})
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		if len(t.Commands) > 0 {
			return same(t, decision{Retry: &retry{AfterMillis: retryAfter(response).Milliseconds(), Message: says}})
		}
		return away(t.ID, says)
	case http.StatusBadGateway, http.StatusGatewayTimeout:
		return away(t.ID, says)
	}
	return failed(t.ID, errors.New(says))
}

// decode unmarshals a response, unless it has so many elements that decoding it would exhaust memory.
func decode(text []byte, into any) error {
	if err := cost.CheckJSON(text, cost.MaxMessage, "data"); err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

func unreadable(id uint64, err error) *entity.Result {
	return failed(id, fmt.Errorf("cannot parse the webhook response: %w", err))
}

// same decides all commands of a task in one way. A question for a state has none, and fails.
func same(t *entity.Task, d decision) *entity.Result {
	if len(t.Commands) == 0 {
		return failed(t.ID, errors.New("the webhook did not return the state"))
	}
	a := answer{}
	for range t.Commands {
		a.Decisions = append(a.Decisions, d)
	}
	return a.result(t.ID)
}

// retryAfter reads the header's seconds; a second when there is none.
func retryAfter(response *http.Response) time.Duration {
	if n, err := strconv.Atoi(response.Header.Get("Retry-After")); err == nil && n >= 0 {
		return time.Duration(n) * time.Second
	}
	return time.Second
}
