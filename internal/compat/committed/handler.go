package committed

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// request is an authenticated request.
type request struct {
	*session
	ctx  context.Context
	http *http.Request
	// reserved is the number of bytes that the request holds of the node's memory budget.
	reserved int
}

// id returns the document ID in the request's path.
func (r *request) id() string { return r.http.PathValue("id") }

// body reads the request's body. If it exceeds limit, the error has the given code.
func (r *request) body(limit int64, tooLarge string) ([]byte, error) {
	size := limit
	if contentLength := r.http.ContentLength; contentLength >= 0 {
		size = min(contentLength, limit)
	}
	if err := r.Memory.Wait(r.ctx, int(size)); err != nil {
		return nil, err
	}
	r.reserved = int(size)
	body, err := io.ReadAll(io.LimitReader(r.http.Body, limit+1))
	switch {
	case err != nil:
		return nil, newProblem(http.StatusBadRequest, "invalid_body", "cannot read the request body: %s", err)
	case int64(len(body)) > limit:
		return nil, newProblem(http.StatusRequestEntityTooLarge, tooLarge, "the request body exceeds the limit of %d bytes", limit)
	}
	return body, nil
}

// reply is a response with a status or header of its own. Its body is nil, plain text, or a value to encode as JSON.
type reply struct {
	status   int
	location string
	body     any
}

func respond(w http.ResponseWriter, result any, err error) {
	r, is := result.(reply)
	if err != nil {
		p := problemOf(err)
		r = reply{status: p.status, body: p}
	} else if !is {
		r = reply{status: http.StatusOK, body: result}
	}
	var body []byte
	switch value := r.body.(type) {
	case nil:
	case string:
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		body = []byte(value)
	default:
		w.Header().Set("Content-Type", mimeJSON)
		body, _ = json.Marshal(value) // the response types always encode
	}
	if r.location != "" {
		w.Header().Set("Location", r.location)
	}
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(r.status)
	_, _ = w.Write(body) // fails only if the client has gone
}

// handler returns the handler for all requests.
func (s *Server) handler() http.Handler {
	mux := http.NewServeMux()
	s.addPublicRoutes(mux)
	for _, r := range slices.Concat(currentRoutes(), legacyRoutes()) {
		mux.Handle(r.pattern(), s.authenticated(func(w http.ResponseWriter, q *http.Request) { s.serveRoute(r, w, q) }))
	}
	mux.Handle("/", s.authenticated(func(w http.ResponseWriter, q *http.Request) { respond(w, nil, unknownRoute(mux, q)) }))
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if s.allowsOrigin(q) && handleCORS(w, q) {
			return
		}
		mux.ServeHTTP(w, q)
	})
}

// unknownRoute returns the problem for a request that matches no route.
func unknownRoute(mux *http.ServeMux, q *http.Request) error {
	allowed := slices.DeleteFunc([]string{http.MethodGet, http.MethodPost, http.MethodDelete}, func(method string) bool {
		_, pattern := mux.Handler(&http.Request{Method: method, URL: q.URL})
		return !strings.HasPrefix(pattern, method)
	})
	if len(allowed) > 0 {
		return newProblem(http.StatusMethodNotAllowed, "method_not_allowed", "this route does not support %.20s; use %s, or see /docs", q.Method, strings.Join(allowed, " or "))
	}
	return newProblem(http.StatusNotFound, "not_found", "no such route; see /docs")
}

func (s *Server) serveRoute(r route, w http.ResponseWriter, q *http.Request) {
	s.awaitStart(w, q, r.path != nodeStatusPath)
	// A change is completed even if its client disconnects, so that the resources match the documents.
	ctx := q.Context()
	if q.Method != http.MethodGet {
		ctx = s.ctx
	}
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	identity := s.Anonymous
	if s.Settings.Token != "" {
		identity = authz.Server()
	}
	var result any
	err := errs.Guard(func() error {
		if err := r.checkQuery(q.URL.RawQuery); err != nil {
			return err
		}
		own, err := s.newSession(identity)
		if err != nil {
			return err
		}
		call := &request{session: own, ctx: ctx, http: q}
		defer func() { s.Memory.Release(call.reserved) }()
		result, err = r.serveAudited(call)
		return err
	})
	errs.LogPanic(s.Logger, err)
	if errs.CodeOf(err) == errs.Unavailable && errors.Is(err, context.DeadlineExceeded) && r.timeout == requestTimeout {
		err = errs.New(errs.NoLeader, "timed out waiting for the cluster; see gesta status for the cause")
	}
	respond(w, result, err)
}

// authenticated requires the bearer token. If there is none, it rejects the requests that a web page could forge.
func (s *Server) authenticated(next http.HandlerFunc) http.HandlerFunc {
	want, origins := sha256.Sum256([]byte(s.Settings.Token)), http.NewCrossOriginProtection()
	return func(w http.ResponseWriter, q *http.Request) {
		var err error
		if s.Settings.Token != "" {
			scheme, token, _ := strings.Cut(q.Header.Get("Authorization"), " ")
			if got := sha256.Sum256([]byte(token)); subtle.ConstantTimeCompare(got[:], want[:]) != 1 || !strings.EqualFold(scheme, "Bearer") {
				w.Header().Set("WWW-Authenticate", "Bearer")
				err = errs.New(errs.Unauthenticated, "the bearer token is missing or wrong")
			}
		} else if err = s.CheckHost(q); err == nil && !s.allowsOrigin(q) && origins.Check(q) != nil {
			err = errs.New(errs.Forbidden, "cross-origin request refused; add the origin to COMMITTED_HTTP_CORS_ORIGINS")
		}
		if err != nil {
			respond(w, nil, err)
			return
		}
		next(w, q)
	}
}

func (s *Server) allowsOrigin(q *http.Request) bool {
	origin := q.Header.Get("Origin")
	return origin != "" && slices.ContainsFunc(s.Settings.CORSOrigins, func(allowed string) bool { return allowed == "*" || allowed == origin })
}

// handleCORS adds the headers for an allowed origin, and reports whether it has answered a preflight request.
func handleCORS(w http.ResponseWriter, q *http.Request) bool {
	w.Header().Set("Access-Control-Allow-Origin", q.Header.Get("Origin"))
	w.Header().Set("Vary", "Origin")
	if q.Method != http.MethodOptions {
		return false
	}
	w.Header().Set("Access-Control-Allow-Methods", "GET, POST, DELETE")
	w.Header().Set("Access-Control-Allow-Headers", "Authorization, Content-Type, X-Request-ID")
	w.WriteHeader(http.StatusNoContent)
	return true
}
