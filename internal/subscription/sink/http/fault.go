package http

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/subscription"
)

// faultByStatus classifies HTTP status codes. All others are FaultUnknown.
var faultByStatus = map[int]subscription.Fault{
	http.StatusUnauthorized: subscription.FaultSink, http.StatusForbidden: subscription.FaultSink, http.StatusProxyAuthRequired: subscription.FaultSink,
	http.StatusTooManyRequests: subscription.FaultSink, http.StatusInsufficientStorage: subscription.FaultSink,
	http.StatusRequestEntityTooLarge: subscription.FaultSize, http.StatusGone: subscription.FaultStop,
}

// isTimeout reports whether the status indicates a timeout, in which case a smaller batch may succeed.
func isTimeout(status int) bool {
	return status == http.StatusRequestTimeout || status == http.StatusGatewayTimeout
}

func (o *Sink) statusFailure(resp *http.Response, body []byte, events int) error {
	f := &subscription.Failure{Fault: faultByStatus[resp.StatusCode], Code: itoa(resp.StatusCode), RetryAfter: retryAfter(resp.Header.Get("Retry-After"), time.Now())}
	f.MayBeOutage = resp.StatusCode >= 500 || isTimeout(resp.StatusCode) || resp.StatusCode == http.StatusNotFound || resp.StatusCode == http.StatusMethodNotAllowed
	message := resp.Status
	switch {
	case resp.StatusCode/100 == 3:
		f.Fault = subscription.FaultStop
		message += ": the webhook redirects to " + resp.Header.Get("Location") + ", and redirects are not followed; change the URL, then resume the subscription"
	case resp.StatusCode == http.StatusGone:
		message += ": the webhook no longer accepts events; resume the subscription to continue from its checkpoint"
	case isTimeout(resp.StatusCode) && events > 1:
		f.Fault = subscription.FaultSize
	case o.strict && (resp.StatusCode == http.StatusBadGateway || resp.StatusCode == http.StatusServiceUnavailable):
		f.Fault = subscription.FaultSink // no other stream can show that this is an outage
	case f.RetryAfter > 0 && f.Fault == subscription.FaultUnknown:
		f.Fault = subscription.FaultSink
	}
	if text := strings.TrimSpace(string(body)); text != "" && utf8.ValidString(text) {
		message += ": " + text
	}
	f.Message = o.secrets.Redact(message)
	if len(f.Message) > maxMessageBytes {
		f.Message = strings.ToValidUTF8(f.Message[:maxMessageBytes], "") + "…"
	}
	return f
}

// maxRetryAfter limits the delay that a receiver can request.
const maxRetryAfter = time.Hour

// retryAfter parses a Retry-After header, which is either a number of seconds or a date.
func retryAfter(header string, now time.Time) time.Duration {
	wait, err := time.ParseDuration(header + "s")
	if err != nil {
		at, err := http.ParseTime(header)
		if err != nil {
			return 0
		}
		wait = at.Sub(now)
	}
	return min(max(wait, 0), maxRetryAfter)
}

// requestFailure classifies a request that got no response. A request that was never sent is not the event's fault.
func (o *Sink) requestFailure(err error, events int) error {
	f := &subscription.Failure{Message: o.secrets.Redact(err.Error())}
	var dial *net.OpError
	var name *net.DNSError
	var certificate *tls.CertificateVerificationError
	var authority x509.UnknownAuthorityError
	var wait net.Error
	switch {
	case errors.As(err, &dial) && dial.Op == "dial", errors.As(err, &name), errors.As(err, &certificate), errors.As(err, &authority):
		f.Fault = subscription.FaultSink
	case errors.Is(err, context.DeadlineExceeded), errors.As(err, &wait) && wait.Timeout():
		o.client.renew()
		f.Code, f.Category = subscription.CodeNoResponse, "the request timed out (to.http.timeout is "+o.timeout.String()+")"
		if events > 1 {
			f.Fault = subscription.FaultSize
		}
	default: // the message may quote a malformed response
		f.Code, f.Category = subscription.CodeNoResponse, "the connection was closed, or the TLS or HTTP exchange failed"
	}
	return f
}
