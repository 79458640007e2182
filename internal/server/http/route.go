package http

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// call is a request being served.
type call struct {
	*http.Request
	gate *gateway.Gateway // nil if the route does not need the gateway
	who  gateway.Caller
	path [mostParams]string // decoded path parameters, in pattern order
	read bool               // the body has been read completely
}

// handler writes a response, or returns the error to respond with.
type handler func(w http.ResponseWriter, c *call) error

// route is a path pattern and its handlers. The package has its own router because a key can be any string. It never
// cleans a path, so a key may be empty, be "..", or contain slashes encoded as %2F.
type route struct {
	pattern string
	parts   []string
	get     handler
	head    handler
	post    handler
	put     handler
	del     handler
	log     bool // unavailable until Open
	goesOn  bool // GET responses may be unbounded and manage their own deadlines
}

const (
	mostParts  = 6
	mostParams = 3
)

func (d *Door) table() []route {
	plain := func(pattern string, get handler) route { return route{pattern: pattern, get: get, head: get} }
	routes := []route{
		{pattern: "/v1/streams/{topic}/{key}/events", get: d.readStream, head: d.headStream, post: d.appendStream, log: true, goesOn: true},
		{pattern: "/v1/topics/{topic}/events", get: d.readTopic, head: headOf(d.readTopic), post: d.appendTopic, log: true, goesOn: true},
		{pattern: "/v1/entities/{kind}/{key}/commands/{command}", post: d.execute, log: true},
		{pattern: "/v1/entities/{kind}/{key}/state", get: d.entityState, log: true},
		{pattern: "/v1/entities/{kind}/{key}/events", get: d.readStream, head: d.headStream, log: true, goesOn: true},
		{pattern: "/v1/entities/{kind}/{key}", del: d.deleteEntity, log: true},
		{pattern: "/v1/commits", post: d.appendCommit, log: true},
		{pattern: "/v1/shards/{shard}/events", get: d.readShard, head: headOf(d.readShard), log: true, goesOn: true},
		{pattern: "/v1/topics/{topic}/streams", get: d.listStreams, head: d.listStreams, log: true},
		{pattern: "/v1/cursors/{name}", get: d.getCursor, head: d.getCursor, put: d.putCursor, del: d.deleteCursor, log: true},
		plain("/", d.index), plain("/health", d.health), plain("/ready", d.ready), plain("/version", d.version), plain("/metrics", d.metrics),
		plain("/openapi.yaml", made("openapi.yaml", openYAML)), plain("/openapi.json", made("openapi.json", openJSON)),
		plain("/docs", page("docs.html")), plain("/docs.js", page("docs.js")), plain("/docs.css", page("docs.css")),
	}
	routes = d.adminRoutes(routes)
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
func (d *Door) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := call{Request: r, who: callerOf(r)}
	d.awaitBody(w, r)
	if grpcCall(r) {
		writeProblem(w, errs.New(errs.Invalid, "received a gRPC call on the HTTP port; use the gRPC address (port 7070 by default)"))
		return
	}
	if err := d.disguised(r); err != nil {
		writeProblem(w, err)
		return
	}
	found := d.find(&c)
	if d.cors(w, r, found) {
		return
	}
	err := d.foreign(r)
	if err == nil {
		err = d.answer(w, &c, found)
	}
	if err != nil {
		d.fail(w, &c, found, err)
	}
}

// fail writes an error response, even if the client is still sending its body.
func (d *Door) fail(w http.ResponseWriter, c *call, found *route, err error) {
	if reconnects(c, found, err) {
		writeRetryStream(w, err)
		return
	}
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Now().Add(d.o.Settings.WriteTimeout)) // streaming responses clear the deadline
	if c.read || c.ContentLength == 0 || c.Header.Get("Expect") != "" || control.EnableFullDuplex() != nil {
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

func (d *Door) answer(w http.ResponseWriter, c *call, found *route) error {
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
		return as(http.StatusMethodNotAllowed, "method not allowed", errs.New(errs.Invalid, "%s does not support method %.20q; allowed methods: %s", found.pattern, c.Method, allowed))
	}
	if found.log {
		if c.gate = d.gate.Load(); c.gate == nil {
			_, checks := d.o.Gateway.Ready()
			return gateway.ErrStarting(checks)
		}
		if err := c.identify(); err != nil {
			return err
		}
		if !found.goesOn || c.Method != http.MethodGet {
			ctx, cancel := d.inTime(c.Context())
			defer cancel()
			c.Request = c.WithContext(ctx)
		}
		return d.serve(w, c, found, handle)
	}
	return handle(w, c)
}

// errorWriteMargin is how long before the write deadline a handler must finish, so that its error can still be sent.
const lastWords = 3 * time.Second

// withResponseTimeout limits the time spent producing a response. The write deadline of net/http has been running since
// the request arrived.
func (d *Door) inTime(ctx context.Context) (context.Context, context.CancelFunc) {
	most := d.o.Settings.WriteTimeout
	return context.WithTimeout(ctx, most-min(lastWords, most/4))
}

func grpcCall(r *http.Request) bool {
	return strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc")
}

// find returns the route for a call's path and sets the path parameters. It splits the path before decoding the
// segments.
func (d *Door) find(c *call) *route {
	raw, encoded := c.URL.RawPath, true
	if raw == "" {
		raw, encoded = c.URL.Path, false // the path has no escapes that affect splitting
	}
	if raw == "" || raw[0] != '/' {
		return nil
	}
	var room [mostParts]string
	parts, ok := cut(raw[1:], room[:0])
	if !ok {
		return nil
	}
	for i := range d.routes {
		if d.routes[i].match(parts, encoded, &c.path) {
			return &d.routes[i]
		}
	}
	return nil
}

func cut(path string, parts []string) ([]string, bool) {
	for {
		part, rest, more := strings.Cut(path, "/")
		parts = append(parts, part)
		if !more {
			return parts, true
		}
		if len(parts) == mostParts {
			return parts, false
		}
		path = rest
	}
}

func (r *route) match(parts []string, encoded bool, params *[mostParams]string) bool {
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
	c.who.Identity, err = c.gate.Identify(c.Context(), authz.Shown(c.Header.Get, c.TLS, c.RemoteAddr))
	return err
}

func callerOf(r *http.Request) gateway.Caller {
	who := gateway.Caller{Addr: r.RemoteAddr}
	if r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		who.Name = r.TLS.PeerCertificates[0].Subject.CommonName
	}
	return who
}
