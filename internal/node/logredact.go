package node

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
)

// redactingHandler is a slog.Handler that omits text which may quote events, because no erasure reaches the log: the
// details that package sensitive has marked, and the values of panics. Statuses show both.
type redactingHandler struct{ slog.Handler }

// Handle implements slog.Handler.
func (h redactingHandler) Handle(ctx context.Context, r slog.Record) error {
	redacted := slog.NewRecord(r.Time, r.Level, sensitive.Redact(r.Message), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		redacted.AddAttrs(redactAttr(a))
		return true
	})
	return h.Handler.Handle(ctx, redacted)
}

// WithAttrs implements slog.Handler.
func (h redactingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	redacted := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		redacted[i] = redactAttr(a)
	}
	return redactingHandler{h.Handler.WithAttrs(redacted)}
}

// WithGroup implements slog.Handler.
func (h redactingHandler) WithGroup(name string) slog.Handler {
	return redactingHandler{h.Handler.WithGroup(name)}
}

// redactAttr redacts a string or an error. It returns the attribute itself if there is nothing to omit.
func redactAttr(a slog.Attr) slog.Attr {
	var text, redacted string
	switch v := a.Value.Any().(type) {
	case string:
		text, redacted = v, sensitive.Redact(v)
	case error:
		text = v.Error()
		redacted = text
		if p := errs.AsPanic(v); p != nil {
			if _, own := p.Value.(runtime.Error); !own {
				redacted = strings.ReplaceAll(text, p.Error(), fmt.Sprintf("panic with a value of type %T", p.Value))
			}
		}
		redacted = sensitive.Redact(redacted)
	}
	if redacted == text {
		return a
	}
	return slog.String(a.Key, redacted)
}
