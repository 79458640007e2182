package http

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

const (
	// defaultPageSize is the number of events in a page if the request sets no limit.
	defaultPageSize = 100
	// pageBytes ends a page early, so that it uses at most this much memory plus one event.
	pageBytes = 4 * limits.MiB
	// pageScanTimeout limits the time spent filling a page, because a selective filter can scan many events.
	pageScanTimeout = 5 * time.Second
)

// readParams is a validated read request.
type readParams struct {
	spec    event.ReadSpec
	shard   uint32
	format  responseFormat
	encoder eventEncoder
	search  *search // nil unless the read is a bounded search
}

// readStream serves a read of one stream.
func (srv *Server) readStream(w http.ResponseWriter, c *call) error {
	if err := checkStream(c); err != nil {
		return err
	}
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(c.path[0]), Key: []byte(c.path[1])}
	return srv.read(w, c, readParams{spec: spec}, "from", "direction", "type", "tag", "query", "where", "limit", "follow", "stale", "envelope", "schema",
		"commit_ends", "with_caller")
}

// readTopic serves a read of all streams in a topic.
func (srv *Server) readTopic(w http.ResponseWriter, c *call) error {
	if err := event.CheckTopic(c.path[0]); err != nil {
		return err
	}
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(c.path[0])}
	return srv.read(w, c, readParams{spec: spec}, "from", "direction", "type", "tag", "query", "where", "key_prefix", "limit", "follow", "stale", "envelope", "schema",
		"commit_ends", "with_caller", "order")
}

// readShard serves a read of all topics in a shard.
func (srv *Server) readShard(w http.ResponseWriter, c *call) error {
	n, err := strconv.ParseUint(c.path[0], 10, 32)
	if err != nil {
		return invalidField("shard", "invalid shard number %.80q", c.path[0])
	}
	return srv.read(w, c, readParams{spec: event.ReadSpec{Scope: event.ScopeAll}, shard: uint32(n)}, "from", "direction", "type", "tag", "query", "where", "key_prefix", "limit", "follow", "stale", "envelope", "schema",
		"commit_ends", "with_caller", "order")
}

// checkStream validates the topic and key in the path.
func checkStream(c *call) error {
	if err := event.CheckTopic(c.path[0]); err != nil {
		return err
	}
	return event.CheckKey(c.path[1], c.gw.Limits())
}

// read completes r from the request, whose query may use only the allowed parameters and those common to all reads, and
// responds with a page or a streaming response.
func (srv *Server) read(w http.ResponseWriter, c *call, r readParams, allowed ...string) error {
	q, err := parseQuery(c.Request, slices.Concat(allowed, searchParameters, dataParameters)...)
	if err != nil {
		return err
	}
	if err := r.parse(c, q); err != nil {
		return err
	}
	if r.format == formatNDJSON || r.format == formatSSE {
		return srv.streamEvents(w, c, &r)
	}
	return srv.servePage(w, c, &r)
}

// parse fills in r from the request's headers and query.
func (r *readParams) parse(c *call, q query) (err error) {
	r.encoder.toJSON = c.gw.AsJSON
	if r.format, err = negotiate(c.Header); err != nil {
		return err
	}
	if err := r.parseDirection(q); err != nil {
		return err
	}
	if err := r.parseEnvelope(q); err != nil {
		return err
	}
	if err := r.parseOrder(q); err != nil {
		return err
	}
	if err := r.parseSchema(c, q); err != nil {
		return err
	}
	if err := r.parseFrom(c, q); err != nil {
		return err
	}
	if r.spec.Commits, err = q.boolean("commit_ends", false); err != nil {
		return err
	}
	if r.encoder.withCaller, err = q.boolean("with_caller", false); err != nil {
		return err
	}
	if r.format == formatPage || r.format == formatBatch {
		r.spec.Limit, err = q.pageLimit(defaultPageSize)
	} else {
		r.spec.Limit, err = q.limit(0)
	}
	if err != nil {
		return err
	}
	if err := r.parseFilter(c, q); err != nil {
		return err
	}
	if err := r.parseData(q); err != nil {
		return err
	}
	return r.parseSearch(q)
}

// dataParameters lists the query parameters that control how the data of events is returned.
var dataParameters = []string{"max_data_bytes", "data"}

// parseData parses the max_data_bytes and data parameters.
func (r *readParams) parseData(q query) (err error) {
	for _, name := range dataParameters {
		if q.has(name) && r.encoder.cloudEvents {
			return invalidField(name, "%s is not supported for CloudEvents; use envelope=gesta", name)
		}
	}
	switch v := q.text("data"); {
	case !q.has("data"), v == "auto":
	case v == "base64":
		r.encoder.base64, r.encoder.toJSON = true, nil
	default:
		return invalidField("data", "data must be auto or base64, got %.40q", v)
	}
	r.encoder.truncates = q.has("max_data_bytes")
	r.encoder.maxData, err = q.integer("max_data_bytes", 0, 0, maxSafeInteger)
	return err
}

// parseDirection parses the direction, follow and stale parameters. Forward reads with server-sent events follow by
// default.
func (r *readParams) parseDirection(q query) (err error) {
	switch v := q.text("direction"); v {
	case "", "forwards":
	case "backwards":
		r.spec.Backwards = true
	default:
		return invalidField("direction", "direction must be forwards or backwards, got %.40q", v)
	}
	if r.spec.Follow, err = q.boolean("follow", r.format == formatSSE && !r.spec.Backwards); err != nil {
		return err
	}
	if r.spec.Stale, err = q.boolean("stale", false); err != nil {
		return err
	}
	switch {
	case r.spec.Follow && r.spec.Backwards:
		return invalidField("follow", "follow cannot be combined with a backwards read")
	case r.spec.Follow && r.format != formatNDJSON && r.format != formatSSE:
		return invalidField("follow", "follow requires a streaming response; set Accept to %s or %s", typeSSE, typeNDJSON)
	}
	return nil
}

// parseOrder parses the order in which events from several shards are merged. Ordering by recorded time requires a
// fixed set of events, so it is not allowed with follow.
func (r *readParams) parseOrder(q query) error {
	switch v := q.text("order"); v {
	case "", "shard":
	case "recorded":
		r.spec.Order = event.ByRecorded
	default:
		return invalidField("order", "order must be shard or recorded, got %.40q", v)
	}
	if r.spec.Order == event.ByRecorded && r.spec.Follow {
		return invalidField("order", "follow cannot be combined with order=recorded")
	}
	return nil
}

// parseSchema parses whether events are returned as stored or migrated to the latest schema version.
func (r *readParams) parseSchema(c *call, q query) error {
	switch v := q.text("schema"); {
	case v == "" && !q.has("schema"), v == "stored":
	case v == "latest":
		r.spec.Latest = c.gw.Latest()
	default:
		return invalidField("schema", "schema must be stored or latest, got %.40q", v)
	}
	return nil
}

// parseEnvelope parses whether events are encoded in the native format or as CloudEvents.
func (r *readParams) parseEnvelope(q query) error {
	r.encoder.singleLine = r.format == formatNDJSON || r.format == formatSSE
	switch v := q.text("envelope"); {
	case v == "" && !q.has("envelope"):
		r.encoder.cloudEvents = r.format == formatBatch
	case v == "cloudevents":
		r.encoder.cloudEvents = true
	case v == "gesta" && r.format != formatBatch:
	default:
		return invalidField("envelope", "invalid envelope %.40q: must be gesta or cloudevents; when Accept requests a CloudEvents batch, it must be cloudevents", v)
	}
	return nil
}

// parseFrom parses the starting point. Last-Event-ID takes precedence, because a browser sends it when it reconnects to
// the same URL.
func (r *readParams) parseFrom(c *call, q query) (err error) {
	if last := c.Header.Get("Last-Event-ID"); last != "" && r.format == formatSSE {
		r.spec.From, err = event.ParsePoint("pos:"+last, r.spec.Backwards)
		if err != nil {
			return errs.As(err).With("field", "Last-Event-ID")
		}
		return nil
	}
	if r.spec.From, err = event.ParsePoint(q.text("from"), r.spec.Backwards); err != nil {
		return err
	}
	switch {
	case r.spec.Scope == event.ScopeTopic && r.spec.From.Kind == event.Number:
		return invalidField("from", "cannot start a topic read at a revision; use start, end, pos: or time:, or read a single stream")
	case r.spec.Scope != event.ScopeStream && r.spec.From.Kind == event.AtID:
		return invalidField("from", "starting at an event ID requires a stream read; use /v1/streams/TOPIC/KEY/events")
	}
	return nil
}

// parameterOf maps the field names of gateway.Filter errors to query parameters. All others are parts of "query".
var parameterOf = map[string]string{"types": "type", "tags": "tag", "key_prefix": "key_prefix", "where": "where"}

// parseFilter parses the type, tag, key_prefix, query and where parameters.
func (r *readParams) parseFilter(c *call, q query) (err error) {
	if q.has("where") && q.text("where") == "" {
		return invalidField("where", "where must not be empty; omit it to read all events")
	}
	filter := gateway.Filter{Types: q["type"], KeyPrefix: q.text("key_prefix"), Tags: q["tag"], Where: q.text("where")}
	if q.has("query") {
		if filter.Query, err = parseQueryParameter(q.text("query")); err != nil {
			return err
		}
	}
	if err := c.gw.ApplyFilter(&r.spec, filter); err != nil {
		e := errs.As(err)
		return e.With("field", cmp.Or(parameterOf[e.Details["field"]], "query"))
	}
	return nil
}

// filtered reports whether the read has a filter.
func (r *readParams) filtered() bool {
	return len(r.spec.Types) > 0 || len(r.spec.Tags) > 0 || len(r.spec.Query) > 0 || len(r.spec.KeyPrefix) > 0 || r.spec.Where != nil ||
		r.search != nil && r.search.filters()
}

// headStream returns the end of a stream in the headers. The result reflects every acknowledged append.
func (srv *Server) headStream(w http.ResponseWriter, c *call) error {
	if err := checkStream(c); err != nil {
		return err
	}
	if _, err := parseQuery(c.Request); err != nil {
		return err
	}
	head, at, err := c.gw.Head(c.Context(), c.caller, []byte(c.path[0]), []byte(c.path[1]))
	if err != nil {
		return err
	}
	h := w.Header()
	h.Set("Content-Type", typeJSON)
	h.Set("Cache-Control", "no-store")
	h.Set("ETag", etag(head.Revision))
	if fresh, err := checkPreconditions(w, c.Header); !fresh {
		return err
	}
	h.Set("Gesta-Revision", strconv.FormatUint(head.Revision, 10))
	h.Set("Gesta-Offset", strconv.FormatUint(head.Offset, 10))
	h.Set("Gesta-Position", at.String())
	if head.Time != 0 {
		h.Set("Gesta-Recorded-Time", time.Unix(0, head.Time).UTC().Format(time.RFC3339Nano))
	}
	w.WriteHeader(http.StatusOK)
	return nil
}
