package login

import (
	"context"
	"errors"
	"time"
)

// Rejection is the error of a login that the server has rejected, now or in an earlier attempt.
type Rejection struct {
	message string
	cause   error
}

// Error returns a message without secrets.
func (r *Rejection) Error() string { return r.message }

// Unwrap returns the driver's error, or nil if the login was that of another node.
func (r *Rejection) Unwrap() error { return r.cause }

// IsRejected reports whether err is or wraps a *Rejection.
func IsRejected(err error) bool { return errors.As(err, new(*Rejection)) }

// Account is a connector's handle on the state of a credential. A nil Account permits every login and records none.
type Account struct {
	registry   *Registry
	credential Credential
	reason     func(error) string
}

// Account returns the handle for a credential, or nil if the registry is nil. Given the error of a login, reason
// returns the server's message without secrets if the server rejected the credential, and otherwise "".
func (r *Registry) Account(c Credential, reason func(error) string) *Account {
	if r == nil {
		return nil
	}
	return &Account{registry: r, credential: c, reason: reason}
}

// Holder is a sink or a source connector that logs in.
type Holder interface {
	// Account returns the account of the next login.
	Account() *Account
}

// AccountOf returns the account of a Holder, and nil for any other value.
func AccountOf(connector any) *Account {
	if h, ok := connector.(Holder); ok {
		return h.Account()
	}
	return nil
}

// Connect calls dial if the account permits a login, and records the outcome.
func Connect[C any](ctx context.Context, a *Account, dial func(context.Context) (C, error)) (conn C, err error) {
	attempt, err := a.Begin(ctx)
	if err != nil {
		return conn, err
	}
	conn, err = dial(ctx)
	return conn, attempt.End(ctx, err)
}

// Retry permits one login despite the rejections so far. It is for the commands of an operator, who may have corrected
// the account. Concurrent calls, also on different nodes, share that login.
func (a *Account) Retry() { a.retryIfRejectedBy(time.Now()) }

// RetryFor is like Retry, but all calls for one request share the login, however long the request takes.
func (a *Account) RetryFor(ctx context.Context) { a.retryIfRejectedBy(RequestStart(ctx)) }

type requestStartKey struct{}

// WithRequestStart returns the context for an operator's request that started at the given time.
func WithRequestStart(ctx context.Context, at time.Time) context.Context {
	return context.WithValue(ctx, requestStartKey{}, at)
}

// RequestStart returns the time that was passed to WithRequestStart, or else the current time.
func RequestStart(ctx context.Context) time.Time {
	if at, ok := ctx.Value(requestStartKey{}).(time.Time); ok {
		return at
	}
	return time.Now()
}

// retryIfRejectedBy permits one login, unless there is a rejection after the given time.
func (a *Account) retryIfRejectedBy(at time.Time) {
	a.update(func(e *entry) {
		if at.After(e.requestedAt) {
			e.requestedAt = at
		}
	})
}

// status is a snapshot of a credential's state.
type status struct {
	err        error     // see state.err
	inDoubt    bool      // see state.inDoubt
	retryDue   bool      // a login is permitted, and would resolve the doubt
	rejectedAt time.Time // zero unless the cluster's latest login was rejected
}

func (a *Account) status() (s status) {
	a.update(func(e *entry) {
		s = status{err: e.err(), inDoubt: e.inDoubt(), retryDue: e.inDoubt() && e.permits(time.Now())}
		if e.shared.rejected() {
			s.rejectedAt = e.shared.at
		}
	})
	return s
}

// setRole records the use that a resource has for the credential.
func (a *Account) setRole(w *Watch, r role) {
	a.update(func(e *entry) {
		if r == roleNone {
			delete(e.roles, w)
		} else {
			e.roles[w] = r
		}
	})
}

func (a *Account) update(f func(*entry)) {
	if a != nil {
		a.registry.update(a.credential, f)
	}
}
