package importer

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/committed"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

const (
	// requestTimeout exceeds the time for which Gesta checks a document.
	requestTimeout = 90 * time.Second
	// retryTimeout outlasts an election.
	retryTimeout = 15 * time.Second
	// maxBodyBytes limits a response and a webhook request.
	maxBodyBytes = 256 << 20

	mimeJSON = "application/json"
	mimeTOML = "text/toml"
)

// Server is a server with Committed's API.
type Server struct {
	// URL has no trailing slash and no credentials.
	URL, Token string
	Client     *http.Client
}

// NewClient returns a client that follows no redirects. Like a health check, it presents the certificate of the
// settings to a server that requires one.
func NewClient(s *committed.Settings) (*http.Client, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if s.CertFile != "" {
		pair, err := secretfile.KeyPair(s.CertFile, s.KeyFile)
		if err != nil {
			return nil, errs.New(errs.Invalid, "cannot load COMMITTED_HTTP_TLS_CERT_FILE and COMMITTED_HTTP_TLS_KEY_FILE: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return &http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

// statusCodes classifies the responses that are not retried.
var statusCodes = map[int]errs.Code{
	http.StatusUnauthorized: errs.Unauthenticated, http.StatusForbidden: errs.Forbidden, http.StatusNotFound: errs.NotFound,
	http.StatusConflict: errs.Conflict, http.StatusRequestEntityTooLarge: errs.TooLarge,
	http.StatusInsufficientStorage: errs.NoSpace,
}

func pathOf(kind document.Kind, id string) string {
	return "/v1/" + string(kind) + "/" + url.PathEscape(id)
}

func (s Server) get(ctx context.Context, path string, result any) error {
	return s.call(ctx, http.MethodGet, path, "", nil, result)
}

// call is like send, but retries while the server is unavailable.
func (s Server) call(ctx context.Context, method, path, mimeType string, body []byte, result any) error {
	backoff := retry.Backoff{Min: 100 * time.Millisecond, Max: 2 * time.Second}
	for deadline := time.Now().Add(retryTimeout); ; {
		err := s.send(ctx, method, path, mimeType, body, result)
		if errs.CodeOf(err) != errs.Unavailable || time.Now().After(deadline) {
			return err
		}
		if err := backoff.Wait(ctx); err != nil {
			return err
		}
	}
}

// send sends a request, and decodes the response into result unless that is nil.
func (s Server) send(ctx context.Context, method, path, mimeType string, body []byte, result any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, method, s.URL+path, bytes.NewReader(body))
	if err != nil {
		return errs.New(errs.Invalid, "%w", err)
	}
	if mimeType != "" {
		q.Header.Set("Content-Type", mimeType)
	}
	if s.Token != "" {
		q.Header.Set("Authorization", "Bearer "+s.Token)
	}
	request := method + " " + s.URL + path
	response, err := s.Client.Do(q)
	if err != nil {
		return errs.New(errs.Unavailable, "%s failed: %w", request, errors.Unwrap(err))
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxBodyBytes))
	switch {
	case err != nil:
		return errs.New(errs.Unavailable, "%s failed: %w", request, err)
	case response.StatusCode != http.StatusOK:
		return responseError(request, response.StatusCode, text)
	case result != nil && json.Unmarshal(text, result) != nil:
		return errs.New(errs.Invalid, "the response to %s is not that of Committed's API; check the URL", request)
	}
	return nil
}

func responseError(request string, status int, body []byte) error {
	code, known := statusCodes[status]
	switch {
	case known:
	case status >= http.StatusInternalServerError, status == http.StatusTooManyRequests:
		code = errs.Unavailable
	default:
		code = errs.Invalid
	}
	problem := struct{ Message string }{http.StatusText(status)}
	_ = json.Unmarshal(body, &problem) // a proxy sends no JSON
	return errs.New(code, "%s returned %d: %.2000s", request, status, problem.Message)
}

// withRemedy appends advice to the message of an error.
func withRemedy(err error, format string, args ...any) error {
	return errs.New(errs.CodeOf(err), "%s; %s", errs.As(err).Message, fmt.Sprintf(format, args...))
}

// syncableStatus is the part of a syncable's status that an import needs.
type syncableStatus struct {
	CheckpointIndex, HeadIndex           uint64
	CaughtUp                             bool
	DeadLetters, AcknowledgedDeadLetters int
	Message                              string
}

// hasPassed reports whether the syncable has delivered or skipped all commits up to an index.
func (s syncableStatus) hasPassed(index uint64) bool {
	return s.CheckpointIndex >= index || (s.CaughtUp && s.HeadIndex >= index)
}

func (s Server) status(ctx context.Context, syncable string) (status syncableStatus, err error) {
	err = s.get(ctx, pathOf(document.KindSyncable, syncable)+"/status", &status)
	return status, err
}
