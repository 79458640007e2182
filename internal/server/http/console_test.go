package http

import (
	"compress/gzip"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"testing/fstest"
)

var consoleScript = strings.Repeat("console.log(1);\n", 100)

// newConsoleServer returns a server with a console. It has no gateway, as during a node's startup.
func newConsoleServer() *Server {
	files := fstest.MapFS{"index.html": {Data: []byte("<p>Gesta")}, "app.js": {Data: []byte(consoleScript)}}
	return New(Options{Console: files, Logger: slog.New(slog.DiscardHandler), CheckHost: (&HostPolicy{}).Check})
}

func fetchConsole(srv *Server, method, path string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, nil)
	if !r.URL.IsAbs() {
		r.Host = "localhost:7080"
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	srv.ServeHTTP(w, r)
	return w
}

func TestConsoleFiles(t *testing.T) {
	srv := newConsoleServer()
	index := fetchConsole(srv, "GET", "/console/")
	if index.Code != 200 || index.Body.String() != "<p>Gesta" || index.Header().Get("Content-Type") != "text/html; charset=utf-8" {
		t.Errorf("index: %d %v %s", index.Code, index.Header(), index.Body)
	}
	for _, directive := range []string{"default-src 'none'", "frame-ancestors 'none'", "base-uri 'none'", "form-action 'none'", "require-trusted-types-for 'script'"} {
		if policy := index.Header().Get("Content-Security-Policy"); !strings.Contains(policy, directive) {
			t.Errorf("policy %q lacks %s", policy, directive)
		}
	}
	tags := map[bool]string{}
	for accept, compressed := range map[string]bool{"": false, "br": false, "gzip;q=0": false, "gzip": true, "br, GZIP;q=0.5": true} {
		w := fetchConsole(srv, "GET", "/console/app.js", "Accept-Encoding", accept)
		if got := w.Header().Get("Content-Encoding") == "gzip"; got != compressed {
			t.Fatalf("Accept-Encoding %q: compressed is %v", accept, got)
		}
		var body io.Reader = w.Body
		if compressed {
			z, err := gzip.NewReader(body)
			if err != nil {
				t.Fatal(err)
			}
			body = z
		}
		if text, err := io.ReadAll(body); err != nil || string(text) != consoleScript {
			t.Errorf("Accept-Encoding %q: %.40q, %v", accept, text, err)
		}
		tags[compressed] = w.Header().Get("ETag")
		if again := fetchConsole(srv, "GET", "/console/app.js", "Accept-Encoding", accept, "If-None-Match", tags[compressed]); again.Code != 304 {
			t.Errorf("Accept-Encoding %q: revalidation returned %d", accept, again.Code)
		}
	}
	if tags[true] == tags[false] || tags[false] == index.Header().Get("ETag") {
		t.Errorf("different representations share an ETag: %v", tags)
	}
	for _, path := range []string{"/console/none.js", "/console/..", "/console/..%2Fconsole.go", "/console/a/app.js"} {
		if w := fetchConsole(srv, "GET", path); w.Code != 404 {
			t.Errorf("%s: %d", path, w.Code)
		}
	}
	if w := fetchConsole(srv, "POST", "/console/"); w.Code != 405 {
		t.Errorf("POST: %d", w.Code)
	}
	if w := fetchConsole(srv, "GET", "http://gesta.example/console/", "User-Agent", "Mozilla/5.0"); w.Code != 403 {
		t.Errorf("a browser with a foreign host: %d", w.Code)
	}
}

func TestConsoleBehindPathPrefix(t *testing.T) {
	node := httptest.NewServer(newConsoleServer())
	defer node.Close()
	target, _ := url.Parse(node.URL)
	proxy := httptest.NewServer(http.StripPrefix("/tools/gesta", httputil.NewSingleHostReverseProxy(target)))
	defer proxy.Close()
	for _, path := range []string{"/", "/console", "/console/"} {
		r, _ := http.NewRequestWithContext(t.Context(), "GET", proxy.URL+"/tools/gesta"+path, nil)
		r.Header.Set("Accept", "text/html,*/*;q=0.8")
		r.Header.Set("User-Agent", "Mozilla/5.0")
		resp, err := proxy.Client().Do(r)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode != 200 || resp.Request.URL.Path != "/tools/gesta/console/" {
			t.Errorf("%s led to %s with status %d", path, resp.Request.URL.Path, resp.StatusCode)
		}
	}
}

func TestOnlyBrowsersAreRedirectedToConsole(t *testing.T) {
	if w := fetchConsole(newConsoleServer(), "GET", "/", "Accept", "*/*"); w.Code != 200 || !strings.Contains(w.Body.String(), `"/console/"`) {
		t.Errorf("with a console: %d %s", w.Code, w.Body)
	}
	srv := open(t).server
	if w := fetchConsole(srv, "GET", "/", "Accept", "text/html,*/*", "User-Agent", "Mozilla/5.0"); w.Code != 200 || strings.Contains(w.Body.String(), "console") {
		t.Errorf("without a console: %d %s", w.Code, w.Body)
	}
}
