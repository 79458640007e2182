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
	"sync/atomic"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/cost"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/entity"
)

// Attach registers a handler. The gateway provides it.
type Attach func(ctx context.Context, hello *gestav1.Hello, h entity.Handler) (*entity.Attached, *gestav1.Welcome, error)

const (
	// reattachDelay is the delay before a rejected or detached handler attaches again.
	reattachDelay = time.Second
	// maxResponseBytes limits a response. It fits a commit with its state and reply in base64.
	maxResponseBytes = 32 * limits.MiB
)

// Serve keeps a webhook handler attached until ctx is done.
func Serve(ctx context.Context, c Config, attach Attach, log *slog.Logger) {
	log = log.With("webhook", c.URL)
	client := newClient(&c)
	defer client.CloseIdleConnections()
	for ctx.Err() == nil {
		h := &hook{config: c, client: client, log: log, ended: make(chan error, 1), pending: map[uint64]*pendingTask{}, attached: make(chan struct{})}
		if err := h.serve(ctx, attach); err != nil && ctx.Err() == nil {
			log.Warn("reattaching webhook handler", "reason", err)
		}
		if retry.Sleep(ctx, reattachDelay) != nil {
			return
		}
	}
}

// newClient returns an HTTP client that keeps an idle connection for each concurrent request. It does not follow
// redirects, which could turn the POST into a GET or leak credentials. It does not use http.DefaultTransport, which an
// embedding program may have replaced.
func newClient(c *Config) *http.Client {
	t := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: c.dial, TLSHandshakeTimeout: 10 * time.Second,
		ForceAttemptHTTP2: true, IdleConnTimeout: 90 * time.Second, MaxIdleConns: c.InFlight, MaxIdleConnsPerHost: c.InFlight,
	}
	return &http.Client{Transport: t, Timeout: c.Timeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

func (c *Config) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if c.Dial != nil {
		return c.Dial(ctx, addr)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

// hook is the entity.Handler for one attachment of a webhook.
type hook struct {
	config     Config
	client     *http.Client
	log        *slog.Logger
	ctx        context.Context // canceled when the attachment ends; the Handler methods take no context
	attachment *entity.Attached
	attached   chan struct{} // closed when out is set
	ended      chan error    // receives the reason when the dispatcher ends the attachment
	running    sync.WaitGroup
	rotated    atomic.Pointer[credentials] // replaces those of config, if not nil
	unknown    unknownMembers

	mu      sync.Mutex
	closed  bool                    // no more work may be started
	pending map[uint64]*pendingTask // multipart tasks whose last part has not arrived, by task ID
}

// serve attaches the webhook and blocks until the attachment ends or ctx is done. It then cancels the requests in
// flight, detaches and returns the cause.
func (h *hook) serve(ctx context.Context, attach Attach) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	h.ctx = ctx
	out, _, err := attach(ctx, h.config.Hello, h)
	if err != nil {
		return err
	}
	h.attachment = out
	close(h.attached)
	select {
	case err = <-h.ended:
	case <-ctx.Done():
		err = ctx.Err()
	}
	cancel()
	h.mu.Lock()
	h.closed = true
	h.mu.Unlock()
	h.running.Wait()
	out.Detach("the webhook handler was detached")
	return err
}

// Send starts the tasks of a frame, which run concurrently.
func (h *hook) Send(f entity.Frame) {
	for _, fault := range f.Faults {
		h.log.Error("rejected an invalid webhook response", "kind", fault.Kind, "key", fault.Key, "error", entity.FaultSummary(fault.Err))
	}
	h.discardParts(f.Evicts)
	var parts []*pendingTask
	for _, t := range f.Tasks {
		l := h.collect(t)
		if t.More {
			parts = append(parts, l)
		} else {
			h.spawn(func() { h.runTask(l, t) })
		}
	}
	if len(parts) > 0 {
		h.spawn(func() {
			for _, l := range parts {
				h.foldExcess(l)
			}
			h.sent()
		})
	}
	if f.Drain != "" {
		h.End(errors.New(f.Drain))
	}
}

// spawn runs work on a new goroutine that serve waits for, unless the attachment has ended.
func (h *hook) spawn(work func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.closed {
		h.running.Go(work)
	}
}

// sent notifies the dispatcher that the parts received so far have been processed, so that it reads the next ones.
func (h *hook) sent() {
	select {
	case <-h.attached:
		h.attachment.Sent()
	case <-h.ctx.Done():
	}
}

// discardParts discards the parts of evicted multipart tasks. A webhook has no other session state.
func (h *hook) discardParts(evicts []entity.Evict) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, l := range h.pending {
		if slices.ContainsFunc(evicts, func(e entity.Evict) bool { return e.Session == l.first.Session }) {
			delete(h.pending, id)
		}
	}
}

// collect adds the events of t, a task or one of its parts, to the task's pendingTask and returns that. It is retained
// until the last part arrives.
func (h *hook) collect(t *entity.Task) *pendingTask {
	h.mu.Lock()
	defer h.mu.Unlock()
	l := h.pending[t.ID]
	if l == nil {
		l = &pendingTask{first: *t}
	}
	if t.More {
		h.pending[t.ID] = l
	} else {
		delete(h.pending, t.ID)
	}
	kind := h.config.kinds[t.Kind]
	l.add(t.Events, func(e []byte) bool { return kind != nil && kind.Ignores(e) })
	return l
}

// Stateless implements entity.Stateless, because a webhook keeps no sessions.
func (h *hook) Stateless() {}

// End makes serve end the attachment and return err.
func (h *hook) End(err error) {
	select {
	case h.ended <- err:
	default:
	}
}

// runTask executes a task whose last part has arrived, and passes its result to the dispatcher. The task has taken one
// credit for each command, but InFlight counts requests, so it keeps only one while it runs.
func (h *hook) runTask(l *pendingTask, last *entity.Task) {
	if len(last.Commands) > 1 {
		h.report(nil, len(last.Commands)-1)
	}
	r := h.decide(l, last)
	r.TaskID = last.ID
	h.report([]*entity.Result{r}, 1)
}

// report passes results and credit to the dispatcher.
func (h *hook) report(results []*entity.Result, credit int) {
	select {
	case <-h.attached:
		h.attachment.Results(results, credit)
	case <-h.ctx.Done():
	}
}

// decide sends a task to the webhook and returns its result. l holds the task's events, and last is its final part,
// which has the commands.
func (h *hook) decide(l *pendingTask, last *entity.Task) *entity.Result {
	if len(last.Commands) == 0 && !last.WantState {
		return &entity.Result{} // the dispatcher aborted this multipart task
	}
	h.foldExcess(l)
	if part := (*partError)(nil); errors.As(l.err, &part) {
		return part.Result
	} else if l.err != nil {
		return &entity.Result{Failed: true, Failure: l.err.Error(), Err: l.err}
	}
	q, err := newRequest(&l.first, last, l.events)
	if err != nil {
		return failedResult(last.ID, err)
	}
	return h.post(last, q)
}

// failedResult returns the result for task id that failed as a whole with err.
func failedResult(id uint64, err error) *entity.Result {
	return &entity.Result{TaskID: id, Failed: true, Failure: err.Error()}
}

// unavailableResult returns the result for a task whose webhook is unavailable. reason is shown to callers.
func unavailableResult(id uint64, reason string) *entity.Result {
	return &entity.Result{TaskID: id, Failed: true, Away: true, Failure: reason}
}

// post sends a task to the webhook and returns its result.
func (h *hook) post(t *entity.Task, q *request) *entity.Result {
	body, err := json.Marshal(q)
	if err != nil {
		return failedResult(t.ID, err)
	}
	reached := false
	ctx := httptrace.WithClientTrace(h.ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { reached = true }})
	response, err := h.roundTrip(ctx, body)
	if err != nil {
		h.log.Warn("webhook request failed", "kind", t.Kind, "error", err)
		r := unavailableResult(t.ID, "the webhook is unreachable or timed out")
		if r.Lost = reached; reached && !os.IsTimeout(err) { // the task probably crashed the webhook
			r.Away, r.Failure = false, "the webhook closed the connection without a response"
		}
		return r
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes+1))
	switch {
	case err != nil:
		h.log.Warn("the webhook response was truncated", "kind", t.Kind, "error", err)
		return &entity.Result{TaskID: t.ID, Failed: true, Lost: true, Failure: "the webhook response was truncated"}
	case len(text) > maxResponseBytes:
		return failedResult(t.ID, errs.New(errs.TooLarge, "the webhook response exceeds %d bytes, which is a fixed limit; make the webhook return less data", int(maxResponseBytes)))
	}
	r := parseResponse(t, response, text, func(path string) { h.unknown.warn(h.log, t.Kind, path) })
	if r.Failed { // the body is an internal service's output, and may quote events
		h.log.Warn("the webhook failed", "kind", t.Kind, "status", fmt.Sprint(response.StatusCode, " ", http.StatusText(response.StatusCode)))
		if r.Err == nil && len(text) > 0 {
			r.Err = entity.Diagnostic(fmt.Sprintf("%.200q", text))
		}
	}
	return r
}

// parseResponse converts a response to a result. 200 carries decisions, 422 rejects every command, and 429 and 503
// delay every command. 502 and 504 mean that a proxy could not reach the webhook. Any other status is a failure.
// unknown receives the paths of the members that are ignored.
func parseResponse(t *entity.Task, response *http.Response, text []byte, unknown func(path string)) *entity.Result {
	var a responseBody
	message := fmt.Sprintf("the webhook returned %d %s", response.StatusCode, http.StatusText(response.StatusCode))
	switch response.StatusCode {
	case http.StatusOK:
		if err := decode(text, &a, responseShape, unknown); err != nil {
			return unparsableResult(t.ID, err)
		}
		return a.result(t.ID)
	case http.StatusUnprocessableEntity:
		rejected := &rejection{}
		err := decode(text, rejected, rejectionShape, unknown)
		if _, misspelled := errors.AsType[*misspellingError](err); misspelled || errs.CodeOf(err) == errs.TooLarge {
			return unparsableResult(t.ID, err)
		} else if err != nil || rejected.Code == "" {
			return failedResult(t.ID, errors.New("the webhook returned 422 without a rejection code in its JSON body"))
		}
		return decideAll(t, decision{Reject: rejected})
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		if len(t.Commands) > 0 {
			return decideAll(t, decision{Retry: &retryLater{AfterMillis: retryAfter(response).Milliseconds(), Message: message}})
		}
		return unavailableResult(t.ID, message)
	case http.StatusBadGateway, http.StatusGatewayTimeout:
		return unavailableResult(t.ID, message)
	}
	return failedResult(t.ID, errors.New(message))
}

// decode unmarshals a response, unless it has so many elements that decoding it would exhaust memory. It checks
// the members against s, which is the shape of into.
func decode[T any](text []byte, into *T, s shape, unknown func(path string)) error {
	if err := cost.CheckJSON(text, cost.MaxMessage, "data"); err != nil {
		return err
	}
	// Most responses have only known members, and need one pass.
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	err := d.Decode(into)
	if err == nil && len(bytes.Trim(text[d.InputOffset():], " \t\r\n")) == 0 {
		return nil
	}
	*into = *new(T)
	if err := json.Unmarshal(text, into); err != nil {
		return err
	}
	return memberCheck{unknown: unknown}.check(s, text)
}

// unparsableResult returns the failed result for task id whose response could not be decoded.
func unparsableResult(id uint64, err error) *entity.Result {
	return failedResult(id, fmt.Errorf("cannot parse the webhook response: %w", err))
}

// decideAll returns a result with the same decision for all commands of a task. A state query has no commands and
// fails.
func decideAll(t *entity.Task, d decision) *entity.Result {
	if len(t.Commands) == 0 {
		return failedResult(t.ID, errors.New("the webhook did not return the requested entity state"))
	}
	a := responseBody{}
	for range t.Commands {
		a.Decisions = append(a.Decisions, d)
	}
	return a.result(t.ID)
}

// retryAfter returns the delay in the Retry-After header, or one second by default.
func retryAfter(response *http.Response) time.Duration {
	if n, err := strconv.Atoi(response.Header.Get("Retry-After")); err == nil && n >= 0 {
		return time.Duration(n) * time.Second
	}
	return time.Second
}
