package writeside

import (
	"errors"
	"io"
	"mime"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/writehandler"
	"github.com/gesta-db/gesta/internal/gateway"
)

// maxBodyBytes allows for a base64-encoded message of 4 MiB plus the enclosing JSON.
const maxBodyBytes = 8 * limits.MiB

const typeJSON = "application/json"

// httpHeaders implements request for HTTP headers, whose values are always strings.
type httpHeaders http.Header

func (h httpHeaders) values(name string) []string { return http.Header(h).Values(name) }
func (h httpHeaders) binary() bool                { return false }

// routes returns the request router. It matches the escaped path, so an entity ID may contain encoded slashes and dots.
func (d *HTTPServer) routes() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for _, route := range []struct {
			method, before, after string
			call                  func(http.ResponseWriter, *http.Request, string) error
		}{
			{http.MethodPost, "/v1/commands/", "/process", d.process},
			{http.MethodGet, "/v1/entities/", "/state", d.state},
		} {
			id, ok := pathSegment(r.URL.EscapedPath(), route.before, route.after)
			switch {
			case !ok:
			case r.Method != route.method:
				w.Header().Set("Allow", route.method)
				http.Error(w, "HTTP method not allowed, supported methods: "+route.method, http.StatusMethodNotAllowed)
				return
			case !d.opened.Load():
				_, checks := d.opts.Starting.Ready()
				writeError(w, http.StatusServiceUnavailable, status.Error(codes.Unavailable, gateway.ErrStarting(checks).Error()))
				return
			default:
				pattern := route.before + "{id}" + route.after
				ctx, span := d.writeSide.gateway.StartServerSpan(r.Context(), r.Method+" "+pattern, eventwire.CheckTraceparent(r.Header.Get(eventwire.Traceparent)))
				span.SetString("http.request.method", r.Method)
				span.SetString("http.route", pattern)
				chiefofstate.EndSpan(span, route.call(w, r.WithContext(ctx), id))
				return
			}
		}
		http.Error(w, "The requested resource could not be found.", http.StatusNotFound)
	})
}

// pathSegment returns the single unescaped path segment between before and after.
func pathSegment(path, before, after string) (id string, ok bool) {
	path, hasPrefix := strings.CutPrefix(path, before)
	path, ends := strings.CutSuffix(path, after)
	if !hasPrefix || !ends || path == "" || strings.Contains(path, "/") {
		return "", false
	}
	id, err := url.PathUnescape(path)
	return id, err == nil
}

// process serves a command. It returns the error with which it has responded.
func (d *HTTPServer) process(w http.ResponseWriter, r *http.Request, id string) error {
	body := &meteredBody{ReadCloser: http.MaxBytesReader(w, r.Body, maxBodyBytes), memory: d.opts.Memory}
	defer body.free()
	r.Body = body
	q := &cospb.ProcessCommandRequest{}
	if code, err := decodeRequest(r, q); err != nil {
		http.Error(w, err.Error(), code)
		return status.Error(codes.InvalidArgument, err.Error())
	}
	caller, err := d.caller(r)
	if err != nil {
		return writeResponse(w, nil, err)
	}
	s, err := d.writeSide.process(r.Context(), caller, id, q.GetCommand(), httpHeaders(r.Header))
	return writeResponse(w, s, err)
}

// state serves a query. It returns the error with which it has responded.
func (d *HTTPServer) state(w http.ResponseWriter, r *http.Request, id string) error {
	caller, err := d.caller(r)
	if err != nil {
		return writeResponse(w, nil, err)
	}
	s, err := d.writeSide.state(r.Context(), caller, id)
	return writeResponse(w, s, err)
}

// caller authenticates the request. In enforced mode it rejects invalid credentials.
func (d *HTTPServer) caller(r *http.Request) (caller gateway.Caller, err error) {
	if d.CheckHost != nil {
		if err := d.CheckHost(r); err != nil {
			return caller, statusOf(err)
		}
	}
	caller.Addr = r.RemoteAddr
	caller.Identity, err = d.opts.Identify(r.Context(), d.writeSide.gateway, authz.NewCredential(r.Header.Values, r.TLS, r.RemoteAddr))
	if err != nil {
		err = statusOf(err)
	}
	return caller, err
}

// meteredBody is a request body that charges the bytes read to the node's request memory budget.
type meteredBody struct {
	io.ReadCloser
	memory *gateway.Memory // nil means unlimited
	taken  int
}

// Read implements io.Reader. It returns errs.Busy when the budget is exhausted.
func (c *meteredBody) Read(b []byte) (int, error) {
	n, err := c.ReadCloser.Read(b)
	if c.memory == nil || n == 0 {
		return n, err
	}
	if busy := c.memory.Requests.Acquire(n); busy != nil {
		return 0, busy
	}
	c.taken += n
	return n, err
}

func (c *meteredBody) free() {
	if c.taken > 0 {
		c.memory.Requests.Release(c.taken)
	}
}

// decodeRequest decodes the request body into q. On failure it returns the HTTP status to respond with.
func decodeRequest(r *http.Request, q *cospb.ProcessCommandRequest) (int, error) {
	body, err := io.ReadAll(r.Body)
	large := (*http.MaxBytesError)(nil)
	switch {
	case errors.As(err, &large):
		return http.StatusRequestEntityTooLarge, err
	case errs.CodeOf(err) == errs.Busy:
		return http.StatusServiceUnavailable, err
	case err != nil:
		return http.StatusBadRequest, err
	}
	if len(body) == 0 {
		return http.StatusBadRequest, errors.New("request entity expected but not supplied")
	}
	if is, _, err := mime.ParseMediaType(r.Header.Get("Content-Type")); err != nil || is != typeJSON {
		return http.StatusUnsupportedMediaType, errors.New("the request's Content-Type is not supported. Expected: " + typeJSON)
	}
	if err := codec.UnmarshalJSON(body, q); err != nil {
		return http.StatusBadRequest, errors.New("the request content was malformed: " + err.Error())
	}
	return 0, nil
}

// writeResponse writes the state s, or err if it is not nil. It returns the error that it has written.
func writeResponse(w http.ResponseWriter, s *cospb.StateWrapper, err error) error {
	if err != nil {
		writeError(w, http.StatusInternalServerError, err)
		return err
	}
	body, err := codec.MarshalJSON(&cospb.GetStateResponse{State: s.GetState(), Meta: s.GetMeta()})
	if err != nil {
		writeError(w, http.StatusInternalServerError, err)
		return err
	}
	w.Header().Set("Content-Type", typeJSON)
	_, _ = w.Write(body) // a write error means that the client has disconnected
	return nil
}

// codeHeader carries the numeric gRPC code, because the HTTP status is 500 for every code.
const codeHeader = "Grpc-Status"

// writeError writes a gRPC status in Chief of State's JSON error format.
func writeError(w http.ResponseWriter, httpStatus int, err error) {
	s := status.Convert(err)
	text := code.Code(s.Code()).String() + ": " + s.Message()
	if writehandler.IsTimeout(s) {
		text = s.Message()
	}
	w.Header().Set("Content-Type", typeJSON)
	w.Header().Set(codeHeader, strconv.Itoa(int(s.Code())))
	w.WriteHeader(httpStatus)
	_, _ = w.Write(codec.JSONObject("error", text))
}
