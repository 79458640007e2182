package http

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// call is a request being served.
type call struct {
	*http.Request
	gw       *gateway.Gateway // nil if the route does not need the gateway
	caller   gateway.Caller
	path     [maxPathParams]string // decoded path parameters, in pattern order
	queryKey bool                  // the key was taken from the query; see takeKeyFromQuery
	bodyRead bool                  // the body has been read completely
}

// handler writes a response, or returns the error to respond with.
type handler func(w http.ResponseWriter, c *call) error

// route is a path pattern and its handlers. The package has its own router because a key can be any string. It never
// cleans a path, so a key may be empty, be "..", or contain slashes encoded as %2F.
type route struct {
	pattern      string
	parts        []string
	get          handler
	head         handler
	post         handler
	put          handler
	del          handler
	needsGateway bool     // unavailable until Open
	whileGated   []string // the methods that OpenGated makes available
	streaming    bool     // GET responses may be unbounded and manage their own deadlines
	streamsPost  bool     // the same for POST
}

// The largest numbers of segments and parameters in any route. They size arrays, so that routing does not allocate.
const (
	maxPathSegments = 6
	maxPathParams   = 3
)

// routeTable returns all routes, including those of the admin API.
func (srv *Server) routeTable() []route {
	plain := func(pattern string, get handler) route { return route{pattern: pattern, get: get, head: get} }
	routes := []route{
		{pattern: "/v1/streams/{topic}/{key}/events", get: srv.readStream, head: srv.headStream, post: srv.appendStream, needsGateway: true, streaming: true},
		{pattern: "/v1/topics/{topic}/events", get: srv.readTopic, head: headOf(srv.readTopic), post: srv.appendTopic, needsGateway: true, streaming: true},
		{pattern: "/v1/entities/{kind}/{key}/commands/{command}", post: srv.execute, needsGateway: true},
		{pattern: "/v1/entities/{kind}/{key}/state", get: srv.entityState, needsGateway: true},
		{pattern: "/v1/entities/{kind}/{key}/states", get: srv.entityStates, needsGateway: true},
		{pattern: "/v1/entities/{kind}/{key}/events", get: srv.readStream, head: srv.headStream, needsGateway: true, streaming: true},
		{pattern: "/v1/entities/{kind}/{key}", del: srv.deleteEntity, needsGateway: true},
		{pattern: "/v1/entities/{kind}", get: srv.searchStates, needsGateway: true},
		{pattern: "/v1/transactions", post: srv.transact, needsGateway: true},
		{pattern: "/v1/commits", post: srv.appendCommit, needsGateway: true},
		{pattern: "/v1/query", post: srv.runQuery, needsGateway: true, streamsPost: true},
		{pattern: "/v1/shards/{shard}/events", get: srv.readShard, head: headOf(srv.readShard), needsGateway: true, streaming: true},
		{pattern: "/v1/topics/{topic}/streams", get: srv.listStreams, head: srv.listStreams, needsGateway: true},
		{pattern: "/v1/cursors/{name}", get: srv.getCursor, head: srv.getCursor, put: srv.putCursor, del: srv.deleteCursor, needsGateway: true},
		plain("/", srv.index), plain("/health", srv.health), plain("/ready", srv.ready), plain("/version", srv.version), plain("/metrics", srv.metrics),
		plain("/openapi.yaml", serveDocs("/openapi.yaml")), plain("/openapi.json", serveDocs("/openapi.json")),
		plain("/docs", serveDocs("/docs")), plain("/docs.js", serveDocs("/docs.js")), plain("/docs.css", serveDocs("/docs.css")),
	}
	routes = append(srv.adminRoutes(routes), consoleRoutes(srv.opts.Console)...)
	for i := range routes {
		routes[i].parts = strings.Split(routes[i].pattern[1:], "/")
	}
	return routes
}

// headOf answers HEAD with the headers of a JSON page, regardless of Accept, because streaming formats may never end.
func headOf(get handler) handler {
	return func(w http.ResponseWriter, c *call) error {
		c.Header.Set("Accept", typeJSON)
		return get(w, c)
	}
}

// ServeHTTP routes a request and writes its response, or an error if no route matches.
func (srv *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	defer srv.logPanic()
	c := call{Request: r, caller: callerOf(r)}
	srv.setBodyDeadline(w, r)
	if isGRPCCall(r) {
		writeProblem(w, errs.New(errs.Invalid, "received a gRPC call on the HTTP port; use the gRPC address (port 7070 by default)"))
		return
	}
	if check := srv.opts.CheckHost; check != nil {
		if err := check(r); err != nil {
			writeProblem(w, err)
			return
		}
	}
	found := srv.find(&c)
	if srv.cors(w, r, found) {
		return
	}
	err := srv.checkOrigin(r)
	if err == nil {
		err = srv.dispatch(w, &c, found)
	}
	if err != nil {
		srv.fail(w, &c, found, err)
	}
}

// fail writes an error response, even if the client is still sending its body.
func (srv *Server) fail(w http.ResponseWriter, c *call, found *route, err error) {
	if wantsRetryStream(c, found, err) {
		writeRetryStream(w, err)
		return
	}
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Now().Add(srv.opts.Settings.WriteTimeout)) // streaming responses clear the deadline
	if c.bodyRead || c.ContentLength == 0 || c.Header.Get("Expect") != "" || control.EnableFullDuplex() != nil {
		writeProblem(w, err)
		return
	}
	if c.ProtoMajor == 1 { // HTTP/2 can end the request without closing the connection
		w.Header().Set("Connection", "close")
	}
	writeProblem(w, err)
	if control.Flush() == nil {
		discardRest(c.Body)
	}
}

// dispatch authenticates the caller, if the route needs the gateway, and runs the handler for the request's method.
// found is nil if no route matches.
func (srv *Server) dispatch(w http.ResponseWriter, c *call, found *route) error {
	if found == nil {
		return errs.New(errs.NotFound, "no route for %.200q; GET / lists the available routes", c.URL.Path)
	}
	handle := found.handler(c.Method)
	if handle == nil {
		allowed := strings.Join(found.methods(), ", ")
		w.Header().Set("Allow", allowed)
		if c.Method == http.MethodOptions {
			w.WriteHeader(http.StatusNoContent)
			return nil
		}
		return withStatus(http.StatusMethodNotAllowed, "method not allowed", errs.New(errs.Invalid, "%s does not support method %.20q; allowed methods: %s", found.pattern, c.Method, allowed))
	}
	if err := c.takeKeyFromQuery(found); err != nil {
		return err
	}
	if found.needsGateway {
		c.gw = srv.gw.Load()
		if c.gw == nil || srv.gated.Load() && !slices.Contains(found.whileGated, c.Method) {
			_, checks := srv.opts.Gateway.Ready()
			return gateway.ErrStarting(checks)
		}
		if err := c.identify(); err != nil {
			return err
		}
		if streams := found.streaming && c.Method == http.MethodGet || found.streamsPost; !streams {
			ctx, cancel := srv.withResponseTimeout(c.Context())
			defer cancel()
			c.Request = c.WithContext(ctx)
		}
		return srv.serve(w, c, found, handle)
	}
	return handle(w, c)
}

// errorWriteMargin is how long before the write deadline a handler must finish, so that its error can still be sent.
const errorWriteMargin = 3 * time.Second

// withResponseTimeout limits the time spent producing a response. The write deadline of net/http has been running since
// the request arrived.
func (srv *Server) withResponseTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	limit := srv.opts.Settings.WriteTimeout
	return context.WithTimeout(ctx, limit-min(errorWriteMargin, limit/4))
}

// isGRPCCall reports whether r was sent by a gRPC client.
func isGRPCCall(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc")
}

// find returns the route for a call's path and sets the path parameters. It splits the path before decoding the
// segments.
func (srv *Server) find(c *call) *route {
	raw, encoded := c.URL.RawPath, true
	if raw == "" {
		raw, encoded = c.URL.Path, false // the path has no escapes that affect splitting
	}
	if raw == "" || raw[0] != '/' {
		return nil
	}
	var buf [maxPathSegments]string
	parts, ok := splitPath(raw[1:], buf[:0])
	if !ok {
		return nil
	}
	for i := range srv.routes {
		if srv.routes[i].match(parts, encoded, &c.path) {
			return &srv.routes[i]
		}
	}
	return nil
}

// splitPath appends the segments of path to parts. It returns false if there are more than maxPathSegments.
func splitPath(path string, parts []string) ([]string, bool) {
	for {
		part, rest, more := strings.Cut(path, "/")
		parts = append(parts, part)
		if !more {
			return parts, true
		}
		if len(parts) == maxPathSegments {
			return parts, false
		}
		path = rest
	}
}

// match reports whether the path segments match the route, and stores the path parameters in params. If encoded is set,
// it percent-decodes them.
func (r *route) match(parts []string, encoded bool, params *[maxPathParams]string) bool {
	if len(parts) != len(r.parts) {
		return false
	}
	n := 0
	for i, want := range r.parts {
		if len(want) == 0 || want[0] != '{' {
			if parts[i] != want {
				return false
			}
			continue
		}
		value := parts[i]
		if encoded {
			decoded, err := url.PathUnescape(value)
			if err != nil {
				return false
			}
			value = decoded
		}
		params[n] = value
		n++
	}
	return true
}

// handler returns the handler for an HTTP method, or nil if the route does not support it.
func (r *route) handler(method string) handler {
	switch method {
	case http.MethodGet:
		return r.get
	case http.MethodHead:
		return r.head
	case http.MethodPost:
		return r.post
	case http.MethodPut:
		return r.put
	case http.MethodDelete:
		return r.del
	}
	return nil
}

// set registers h for an HTTP method. A GET handler also serves HEAD.
func (r *route) set(method string, h handler) {
	switch method {
	case http.MethodGet:
		r.get, r.head = h, h
	case http.MethodPost:
		r.post = h
	case http.MethodPut:
		r.put = h
	case http.MethodDelete:
		r.del = h
	}
}

// methods returns the HTTP methods that the route supports.
func (r *route) methods() (allowed []string) {
	for _, m := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodDelete} {
		if r.handler(m) != nil {
			allowed = append(allowed, m)
		}
	}
	return allowed
}

// identify authenticates the caller. In enforced mode, it rejects invalid credentials.
func (c *call) identify() (err error) {
	c.caller.Identity, err = c.gw.Identify(c.Context(), authz.NewCredential(c.Header.Values, c.TLS, c.RemoteAddr))
	return err
}

// callerOf returns the address of the caller and the name in its verified client certificate, if any.
func callerOf(r *http.Request) gateway.Caller {
	caller := gateway.Caller{Addr: r.RemoteAddr}
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		caller.Name = r.TLS.PeerCertificates[0].Subject.CommonName
	}
	return caller
}
