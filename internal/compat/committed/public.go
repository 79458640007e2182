package committed

import (
	"cmp"
	"context"
	"crypto/tls"
	_ "embed"
	"net"
	"net/http"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/server/apidocs"
)

// Version is the response of GET /version.
type Version struct {
	Version   string `json:"version"`
	Commit    string `json:"commit"`
	BuildDate string `json:"buildDate"`
	GoVersion string `json:"goVersion"`
}

// VersionOf describes this binary, whose release is given.
func VersionOf(release string) Version {
	build := map[string]string{}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, setting := range info.Settings {
			build[setting.Key] = setting.Value
		}
	}
	return Version{release, cmp.Or(build["vcs.revision"], "unknown"), cmp.Or(build["vcs.time"], "unknown"), runtime.Version()}
}

//go:embed openapi.yaml
var openAPI []byte

// addPublicRoutes adds the routes that need no token.
func (s *Server) addPublicRoutes(mux *http.ServeMux) {
	ok := map[string]string{"status": "ok"}
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) { respond(w, ok, nil) })
	mux.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) { respond(w, s.Version, nil) })
	mux.HandleFunc("GET /ready", func(w http.ResponseWriter, _ *http.Request) {
		if g := s.gw.Load(); g != nil {
			if ready, _ := g.Ready(); ready {
				respond(w, ok, nil)
				return
			}
		}
		respond(w, reply{status: http.StatusServiceUnavailable, body: map[string]string{"status": "not ready"}}, nil)
	})
	for path, file := range apidocs.Files(func() ([]byte, error) { return openAPI, nil }) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) {
			if err := file(w); err != nil {
				respond(w, nil, err)
			}
		})
	}
}

// Healthcheck returns an error unless the server on this host reports within 3 seconds that it is ready.
func Healthcheck(ctx context.Context, s *Settings) error {
	host, port, err := net.SplitHostPort(s.Addr)
	if err != nil {
		return errs.New(errs.Internal, "invalid COMMITTED_API_ADDR: %w", err)
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	// The request carries no secret, and the certificate need not name the loopback address. If client certificates are
	// required, the check presents the server's own.
	config, err := loadTLS(s)
	scheme, transport := "http", &http.Transport{DisableKeepAlives: true}
	if config != nil {
		scheme, transport.TLSClientConfig = "https", &tls.Config{InsecureSkipVerify: true, Certificates: config.Certificates}
	}
	var q *http.Request
	if err == nil {
		q, err = http.NewRequestWithContext(ctx, http.MethodGet, scheme+"://"+net.JoinHostPort(host, port)+"/ready", nil)
	}
	var response *http.Response
	if err == nil {
		response, err = (&http.Client{Transport: transport, Timeout: 3 * time.Second}).Do(q)
	}
	if err != nil {
		return errs.New(errs.Internal, "the server is not ready: %s", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errs.New(errs.Internal, "the server is not ready: %s", response.Status)
	}
	return nil
}
