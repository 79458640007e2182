package http

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestPanicIsLoggedAndAbortsResponse(t *testing.T) {
	for value, wantLogged := range map[any]bool{"a bug": true, http.ErrAbortHandler: false} {
		var log strings.Builder
		srv := New(Options{
			Logger:    slog.New(slog.NewTextHandler(&log, nil)),
			CheckHost: func(*http.Request) error { panic(value) },
		})
		err := errs.Guard(func() error {
			srv.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/healthz", nil))
			return nil
		})
		if p := errs.AsPanic(err); p == nil || p.Value != http.ErrAbortHandler {
			t.Errorf("%v: the response was not aborted: %v", value, err)
		}
		if hasStack := strings.Contains(log.String(), t.Name()); hasStack != wantLogged {
			t.Errorf("%v: the log is %q", value, log.String())
		}
	}
}
