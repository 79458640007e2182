package http

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Sink posts a subscription's events to a URL. It is safe for concurrent use.
type Sink struct {
	url       string
	host      string
	header    http.Header
	timeout   time.Duration
	batch     bool // a request has an array of events
	perCommit bool // that array is a commit
	withState bool
	strict    bool
	body      *filter.Value
	committed *resource.CommittedWebhook // nil unless requests have Committed's format
	signers   []signer
	secrets   redact.Redactor
	client    client
}

var _ subscription.Sink = (*Sink)(nil)

const (
	// defaultTimeout is the request timeout that Standard Webhooks recommends.
	defaultTimeout = 30 * time.Second
	// maxResponseBytes is how much of a response body is read so that the connection can be reused.
	maxResponseBytes = 64 << 10
	// responseBodyTimeout is how long that may take.
	responseBodyTimeout = 500 * time.Millisecond
	// maxMessageBytes is how much of the response appears in a failure message.
	maxMessageBytes = 500
)

// Open returns the sink for a subscription. text resolves a literal value or a secret reference. The sink connects on
// first use. An error means that the definition is invalid.
func Open(s *resource.Subscription, text func(resource.Text) (string, error)) (*Sink, error) {
	to := s.To.HTTP
	o := &Sink{header: http.Header{}, timeout: time.Duration(to.Timeout), withState: s.WithState, strict: s.Order == resource.OrderStrict}
	o.batch, o.perCommit, o.committed = to.Batch > 0 || to.PerCommit, to.PerCommit, to.Committed
	if o.timeout <= 0 {
		o.timeout = defaultTimeout
	}
	var hidden []string
	read := func(t resource.Text) (string, error) {
		value, err := text(t)
		if t.Secret != "" {
			hidden = append(hidden, value)
		}
		return value, err
	}
	var err error
	if o.url, err = read(to.URL); err != nil {
		return nil, err
	}
	if err := checkURL(o.url); err != nil {
		return nil, err
	}
	if err := o.readHeaders(to.Headers, read); err != nil {
		return nil, err
	}
	for _, t := range to.Sign {
		key, err := read(t)
		if err != nil {
			return nil, err
		}
		rec, err := newSigner(key)
		if err != nil {
			return nil, err
		}
		o.signers = append(o.signers, rec)
	}
	if to.Body != "" {
		if o.body, err = filter.NewValues(s.WithState).Value(string(to.Body), "to.http.body"); err != nil {
			return nil, err
		}
	}
	o.secrets = redact.Of(append(hidden, redact.Passwords(o.url)...)...)
	return o, nil
}

func invalidField(field, format string, args ...any) error {
	return errs.New(errs.Invalid, field+" "+format, args...).With("field", field)
}

// checkURL validates a URL. The error does not quote it, because it may contain a password.
func checkURL(address string) error {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return invalidField("to.http.url", "must be an http:// or https:// URL with a host")
	}
	return nil
}

// The syntax of header names and values (RFC 9110).
var (
	headerName  = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$")
	headerValue = regexp.MustCompile(`^[^\x00-\x08\x0a-\x1f\x7f]*$`)
)

func (o *Sink) readHeaders(from map[string]resource.Text, text func(resource.Text) (string, error)) error {
	for name, t := range from {
		value, err := text(t)
		if err != nil {
			return err
		}
		if !headerName.MatchString(name) || !headerValue.MatchString(value) {
			return invalidField("to.http.headers."+name, "is not a valid header; check for line breaks, for example at the end of the secret")
		}
		if http.CanonicalHeaderKey(name) == "Host" {
			o.host = value
			continue
		}
		o.header.Set(name, value)
	}
	return nil
}

// Close releases the sink's connections.
func (o *Sink) Close() { o.client.close() }

// Deliver posts the events, in one request if batching is enabled and otherwise one by one.
func (o *Sink) Deliver(ctx context.Context, events []subscription.Event) error {
	if events = o.dropUnencodable(events); len(events) == 0 {
		return nil
	}
	if o.committed != nil {
		return committedFailure(o.post(ctx, events))
	}
	if o.batch {
		return o.post(ctx, events)
	}
	for i := range events {
		if err := o.post(ctx, events[i:i+1]); err != nil {
			return err
		}
	}
	return nil
}

// dropUnencodable omits tombstones for which the custom body cannot be built because they have no data.
func (o *Sink) dropUnencodable(events []subscription.Event) []subscription.Event {
	unencodable := func(e subscription.Event) bool {
		if !e.Removes() {
			return false
		}
		_, err := o.custom(nil, &e)
		return err != nil && errs.AsPanic(err) == nil // a panic must fail the delivery, not drop the event
	}
	if o.body == nil || !slices.ContainsFunc(events, unencodable) {
		return events
	}
	return slices.DeleteFunc(slices.Clone(events), unencodable)
}

func (o *Sink) post(ctx context.Context, events []subscription.Event) error {
	m, err := o.message(events)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, o.timeout)
	defer cancel()
	method := http.MethodPost
	if o.committed != nil {
		method = o.committed.Method
	}
	request, err := o.request(ctx, method, m)
	if err != nil {
		return err
	}
	return o.send(request, cancel, len(events))
}

func (o *Sink) request(ctx context.Context, method string, m *message) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, method, o.url, bytes.NewReader(m.body))
	if err != nil {
		return nil, &subscription.Failure{Fault: subscription.FaultStop, Message: o.secrets.Redact(err.Error()) + ": change the URL, then resume the subscription"}
	}
	request.Host = o.host
	request.Header.Set("User-Agent", "gesta")
	for name, values := range m.header {
		request.Header[name] = values
	}
	for name, values := range o.header {
		if _, isSet := m.header[name]; !isSet || name == "Content-Type" {
			request.Header[name] = values
		}
	}
	if len(o.signers) > 0 && m.id != "" {
		sign(request.Header, o.signers, m, time.Now())
	}
	return request, nil
}

// send performs a request. cancel must abort it.
func (o *Sink) send(request *http.Request, cancel func(), events int) error {
	resp, err := o.client.do(request)
	if err != nil {
		return o.requestFailure(err, events)
	}
	defer resp.Body.Close()
	defer time.AfterFunc(responseBodyTimeout, func() {
		defer errs.Contain(request.Context())
		cancel()
	}).Stop()
	// only the status matters, so read errors are ignored
	body, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	if resp.StatusCode/100 == 2 {
		return nil
	}
	return o.statusFailure(resp, body, events)
}

func itoa[T int | int64 | uint64](n T) string { return strconv.FormatInt(int64(n), 10) }
