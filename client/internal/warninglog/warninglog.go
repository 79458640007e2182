// Package warninglog logs each of the server's warnings once, in bounded memory. The client and its SQL driver share it.
package warninglog

import (
	"context"
	"hash/maphash"
	"log/slog"
	"regexp"
	"sync"
)

// capacity is how many warnings are remembered. They can quote data, so their number has no other limit.
const capacity = 1000

var (
	// quantity matches the counts and durations in a warning, which change while its cause stays the same.
	quantity = regexp.MustCompile(`[ (]\d[\w.]*`)
	seed     = maphash.MakeSeed()
)

// Log remembers the warnings that have been logged. Its zero value is ready, and it is safe for concurrent use.
type Log struct {
	mu     sync.Mutex
	logged map[uint64]bool
}

// Response is a result or a receipt from the server.
type Response struct {
	// Subject distinguishes equal warnings about different things. It is not logged.
	Subject  string
	Warnings []string
	// Codes has the code of each warning, unless the server is too old.
	Codes []string
}

type identity struct {
	logger              *slog.Logger
	subject, code, text string
}

type redirectionKey struct{}

type redirection struct {
	logger  *slog.Logger
	refused string
}

// Redirect returns a context whose warnings go to logger, except those with the code that the caller makes an error.
func Redirect(ctx context.Context, logger *slog.Logger, refused string) context.Context {
	return context.WithValue(ctx, redirectionKey{}, redirection{logger, refused})
}

// Report logs the warnings that are new, each with the attribute "code".
func (l *Log) Report(ctx context.Context, logger *slog.Logger, r Response) {
	if len(r.Warnings) == 0 {
		return
	}
	to, redirected := ctx.Value(redirectionKey{}).(redirection)
	if redirected {
		logger = to.logger
	}
	for i, warning := range r.Warnings {
		code := ""
		if i < len(r.Codes) {
			code = r.Codes[i]
		}
		if redirected && code == to.refused {
			continue
		}
		isNew := l.add(identity{logger, r.Subject, code, quantity.ReplaceAllString(warning, "")})
		if isNew {
			logger.WarnContext(ctx, warning, "code", code)
		}
	}
}

// add records a warning, and reports whether it is new. A full log starts over, so that no new warning is suppressed.
func (l *Log) add(id identity) bool {
	hash := maphash.Comparable(seed, id)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.logged[hash] {
		return false
	}
	if l.logged == nil || len(l.logged) >= capacity {
		l.logged = map[uint64]bool{}
	}
	l.logged[hash] = true
	return true
}
