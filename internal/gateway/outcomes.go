package gateway

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Request is a type of request. Its value appears in the subject of a problem.
type Request string

// The types of requests that Listener.RequestDone receives.
const (
	RequestQuery          Request = "queries"
	RequestState          Request = "states"
	RequestAdmin          Request = "admin"
	RequestAuthentication Request = "authentication"
)

// requestDone reports the outcome of a request, unless it failed after its caller had stopped waiting.
func (l *Listener) requestDone(ctx context.Context, r Request, topic string, err error) {
	if l.RequestDone != nil && (err == nil || ctx.Err() == nil) {
		l.RequestDone(r, topic, err)
	}
}

// adminCallDone reports the outcome of an admin call. It omits timeouts and backpressure, because many calls wait for
// something that the caller has chosen, such as a subscription's progress or an external system.
func (l *Listener) adminCallDone(ctx context.Context, err error) {
	if code := errs.CodeOf(err); code != errs.Unavailable && code != errs.UnknownOutcome && code != errs.Busy {
		l.requestDone(ctx, RequestAdmin, "", err)
	}
}

// authenticationDone reports the outcome of an authentication. It omits the failures that invalid credentials can cause.
func (l *Listener) authenticationDone(ctx context.Context, err error) {
	if err == nil || errs.As(err).Details["reason"] == "issuer_unavailable" {
		l.requestDone(ctx, RequestAuthentication, "", err)
	}
}

func (l *Listener) forwarded(kind string, err error) {
	if l.Forwarded != nil {
		l.Forwarded(kind, err)
	}
}
