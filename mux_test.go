package gesta_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	_ "github.com/gesta-db/gesta"
)

// An embedded node registers none of its diagnostic endpoints on http.DefaultServeMux.
func TestDefaultServeMuxIsUntouched(t *testing.T) {
	for _, path := range []string{"/", "/debug/pprof/", "/debug/pprof/heap", "/debug/pprof/cmdline", "/debug/pprof/profile", "/debug/pprof/symbol", "/debug/pprof/trace", "/metrics", "/health"} {
		_, pattern := http.DefaultServeMux.Handler(httptest.NewRequest(http.MethodGet, path, nil))
		if pattern != "" {
			t.Errorf("%s is served by %s", path, pattern)
		}
	}
}
