package node

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
)

func TestLogOmitsEventData(t *testing.T) {
	var out strings.Builder
	config := DefaultConfig()
	marked := sensitive.Mark(sensitive.Subject{}, "code 23505", "duplicate value 555-0142")
	for _, log := range []*slog.Logger{config.NewLogger(&out), newOptions([]Option{WithLogger(slog.New(slog.NewTextHandler(&out, nil)))}).log} {
		out.Reset()
		log.With("cause", marked).WithGroup("g").Warn("failed: "+marked, "error", fmt.Errorf("sink: %w", errs.New(errs.Internal, "%s", marked)), "rows", 7)
		errs.LogPanic(log, errs.Guard(func() error { panic("cannot parse 555-0142") }))
		errs.LogPanic(log, errs.Guard(func() error { return make([]error, 0)[out.Len()] }))
		text := out.String()
		if strings.Contains(text, "555-0142") || strings.Count(text, "code 23505") != 3 || !strings.Contains(text, "type string") || !strings.Contains(text, "index out of range") {
			t.Errorf("the log is:\n%s", text)
		}
	}
}

func TestHandlerFailingShowsLastFault(t *testing.T) {
	var b openBreakers
	b.recordFault("order", "first")
	b.recordFault("order", "second")
	b.record("order", true)
	if p := b.problems(); len(p) != 1 || !strings.HasSuffix(p[0].Cause, "last error: second") {
		t.Errorf("the problems are %+v", p)
	}
}
