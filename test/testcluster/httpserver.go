package testcluster

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// ServeHTTP serves a handler on the test's network until the test ends. The handler's panics are not logged.
func ServeHTTP(t testing.TB, handler http.Handler) *httptest.Server {
	t.Helper()
	server := &httptest.Server{
		Listener: testkit.Listen(t, ""),
		Config:   &http.Server{Handler: handler, ErrorLog: log.New(io.Discard, "", 0)},
	}
	server.Start()
	t.Cleanup(server.Close)
	return server
}
