package health

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// loginIntervals is the number of probe intervals between two successful logins, which is five minutes.
	loginIntervals = 10
	// maxLoginDoublings limits the backoff after rejected logins to about a day.
	maxLoginDoublings = 8
)

// Login is the part of a probe that authenticates to an external system. It runs less often than the rest, because each
// attempt takes a connection and is logged, and rejected ones can lock the account.
type Login struct {
	// Try fails with errs.Unauthenticated if the system rejects the login. Other failures are retried without a backoff.
	Try func(ctx context.Context) error
	// SecretVersion returns a number that changes with the credentials. New ones are tried in the next run.
	SecretVersion func() uint64
}

// loginState is the outcome of the last attempt of a Login.
type loginState struct {
	secretVersion uint64
	due           time.Time
	rejections    int // since the last success
	err           error
}

// check logs in if that is due, and returns the result of the last attempt.
func (s *loginState) check(ctx context.Context, l *Login, now time.Time, interval time.Duration) error {
	if version := l.SecretVersion(); version != s.secretVersion {
		*s = loginState{secretVersion: version}
	}
	if now.Before(s.due) {
		return s.err
	}
	s.err = l.Try(ctx)
	switch {
	case s.err == nil:
		s.rejections = 0
	case errs.CodeOf(s.err) == errs.Unauthenticated:
		s.rejections++
	default:
		return s.err
	}
	s.due = now.Add((loginIntervals * interval) << min(s.rejections, maxLoginDoublings))
	return s.err
}
