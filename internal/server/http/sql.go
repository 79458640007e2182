package http

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/internal/base/cost"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// runQuery serves POST /v1/query.
func (srv *Server) runQuery(w http.ResponseWriter, c *call) error {
	if _, err := parseQuery(c.Request); err != nil {
		return err
	}
	format, err := negotiate(c.Header)
	if err != nil || format != formatPage && format != formatSSE {
		return withStatus(http.StatusNotAcceptable, "not acceptable", invalidField("Accept", "a query returns %s or, to follow it, %s", typeJSON, typeSSE))
	}
	q, err := srv.readQuery(w, c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(c.Context())
	defer cancel()
	s := &streamWriter{
		readParams: &readParams{format: format}, w: w, control: http.NewResponseController(w), cancel: cancel,
		timeout: srv.opts.Settings.WriteTimeout, heartbeatInterval: srv.opts.Settings.Heartbeat,
	}
	s.clearDeadline() // a query has its own time limit
	defer s.stop()
	if q.Follow = format == formatSSE; q.Follow {
		defer context.AfterFunc(srv.draining, cancel)()
		return srv.followQuery(ctx, c, q, s)
	}
	var result resultEncoder
	err = c.gw.Query(ctx, c.caller, q, func(part *gestav1.QueryResponse) error {
		w.Header().Set("Content-Type", typeJSON)
		w.Header().Set("Cache-Control", "no-store")
		s.started = true
		_ = s.control.SetWriteDeadline(time.Now().Add(s.timeout))
		_, err := w.Write(result.append(nil, part))
		return err
	})
	if err != nil && s.started {
		panic(http.ErrAbortHandler) // so that the client cannot mistake the result for complete
	}
	return err
}

// followQuery sends each result of a live query as a server-sent event.
func (srv *Server) followQuery(ctx context.Context, c *call, q *gestav1.QueryRequest, s *streamWriter) error {
	srv.streams.Add(1)
	defer srv.streams.Add(-1)
	var result resultEncoder
	err := c.gw.Query(ctx, c.caller, q, func(part *gestav1.QueryResponse) error {
		var b []byte
		if !result.started {
			b = append(b, "event: result\ndata: "...)
		}
		if b = result.append(b, part); part.GetComplete() {
			b = append(b, '\n')
		}
		s.begin(event.Batch{})
		s.mu.Lock()
		defer s.mu.Unlock()
		s.send(b)
		return s.err
	})
	if srv.draining.Err() != nil {
		err = gateway.ErrDraining()
	}
	if s.cancelBegin() {
		return err
	}
	s.end(err)
	return nil
}

// readQuery parses the body of a query.
func (srv *Server) readQuery(w http.ResponseWriter, c *call) (*gestav1.QueryRequest, error) {
	buf := newScratch()
	defer buf.free()
	done, err := srv.readBody(w, c, buf)
	if err != nil {
		return nil, err
	}
	defer done()
	body, err := checkJSON(buf.in)
	if err != nil {
		return nil, err
	}
	if err := cost.CheckJSON(body, cost.MaxMessage, ""); err != nil {
		return nil, err
	}
	var members map[string]json.RawMessage
	if json.Unmarshal(body, &members) != nil {
		return nil, invalidField("body", `request body must be an object such as {"sql": "select 1"}`)
	}
	q := new(gestav1.QueryRequest)
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if err := setQueryMember(q, name, members[name]); err != nil {
			return nil, err
		}
	}
	return q, nil
}

func setQueryMember(q *gestav1.QueryRequest, name string, value []byte) (err error) {
	want := "a string"
	switch name {
	case "sql":
		err = json.Unmarshal(value, &q.Sql)
	case "after":
		err = json.Unmarshal(value, &q.After)
	case "at":
		want = "a time or a position, such as time:2026-03-01, -2h or pos:TOKEN"
		err = json.Unmarshal(value, &q.At)
		if string(value) == `""` { // the query would run for the present
			return invalidField(name, "at is empty; omit it, or pass %s", want)
		}
	case "stale":
		want, err = "true or false", json.Unmarshal(value, &q.Stale)
	case "typed":
		want = "true or false"
		err = json.Unmarshal(value, &q.Typed)
	case "strict":
		want = "true or false"
		err = json.Unmarshal(value, &q.Strict)
	case "tables":
		err = json.Unmarshal(value, &q.Tables)
	case "params":
		want = "an array or an object"
		q.Params, err = parseParameters(value)
	case "follow":
		return invalidField(name, "to follow a query, send the header Accept: %s", typeSSE)
	default:
		hint := suggest.DidYouMean(name, []string{"sql", "params", "after", "at", "stale", "typed", "strict", "tables"})
		return errs.New(errs.Invalid, "unknown member %.60q%s", name, hint).With("field", "body")
	}
	if err != nil {
		return invalidField(name, "%s must be %s", name, want)
	}
	return nil
}

func parseParameters(value []byte) (params []*gestav1.Parameter, err error) {
	if value[0] == '{' {
		var named map[string]json.RawMessage
		err = json.Unmarshal(value, &named)
		for _, name := range slices.Sorted(maps.Keys(named)) {
			params = append(params, &gestav1.Parameter{Name: name, Value: parameterValue(named[name])})
		}
		return params, err
	}
	var list []json.RawMessage
	err = json.Unmarshal(value, &list)
	for _, v := range list {
		params = append(params, &gestav1.Parameter{Value: parameterValue(v)})
	}
	return params, err
}

// parameterValue converts a valid JSON value. An integer keeps its digits if it fits in 64 bits.
func parameterValue(v []byte) *gestav1.Value {
	switch v[0] {
	case 'n':
		return &gestav1.Value{}
	case 't', 'f':
		return &gestav1.Value{Kind: &gestav1.Value_Boolean{Boolean: v[0] == 't'}}
	case '[', '{':
		return &gestav1.Value{Kind: &gestav1.Value_Json{Json: string(v)}}
	case '"':
		var text string
		_ = json.Unmarshal(v, &text)
		return &gestav1.Value{Kind: &gestav1.Value_Text{Text: text}}
	}
	if n, err := strconv.ParseInt(string(v), 10, 64); err == nil {
		return &gestav1.Value{Kind: &gestav1.Value_Integer{Integer: n}}
	}
	f, _ := strconv.ParseFloat(string(v), 64) // a number beyond the range is infinite, as in SQL
	return &gestav1.Value{Kind: &gestav1.Value_Real{Real: f}}
}

// resultEncoder writes the parts of each result as one line of JSON.
type resultEncoder struct{ started, hasRows bool }

func (e *resultEncoder) append(dst []byte, part *gestav1.QueryResponse) []byte {
	if !e.started {
		e.started = true
		dst = appendList(append(dst, `{"columns":`...), part.GetColumns(), appendColumn)
		if part.GetTyped() {
			dst = append(dst, `,"typed":true`...)
		}
		if part.GetAt() != "" {
			dst = jsonquote.Append(append(dst, `,"at":`...), part.GetAt())
		}
		dst = append(dst, `,"rows":[`...)
	}
	for _, row := range part.GetRows() {
		if e.hasRows {
			dst = append(dst, ',')
		}
		dst, e.hasRows = appendList(dst, row.GetValues(), appendCell), true
	}
	if part.GetComplete() {
		*e = resultEncoder{}
		dst = jsonquote.Append(append(dst, `],"position":`...), part.GetPosition())
		dst = appendList(append(dst, `,"warnings":`...), part.GetWarnings(), jsonquote.Append)
		dst = appendList(append(dst, `,"warning_codes":`...), part.GetWarningCodes(), jsonquote.Append)
		dst = append(dst, "}\n"...)
	}
	return dst
}

func appendList[T any](dst []byte, items []T, appendItem func([]byte, T) []byte) []byte {
	dst = append(dst, '[')
	for i, item := range items {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendItem(dst, item)
	}
	return append(dst, ']')
}

func appendColumn(dst []byte, c *gestav1.Column) []byte {
	dst = jsonquote.Append(append(dst, `{"name":`...), c.GetName())
	dst = jsonquote.Append(append(dst, `,"type":`...), c.GetType())
	if c.GetKeyOf() != "" {
		dst = jsonquote.Append(append(dst, `,"key_of":`...), c.GetKeyOf())
	}
	return append(dst, '}')
}

func appendCell(dst []byte, v *gestav1.Value) []byte {
	switch v := v.GetKind().(type) {
	case *gestav1.Value_Text:
		return jsonquote.Append(dst, v.Text)
	case *gestav1.Value_Integer:
		return strconv.AppendInt(dst, v.Integer, 10)
	case *gestav1.Value_Real:
		return appendReal(dst, v.Real)
	case *gestav1.Value_Boolean:
		return strconv.AppendBool(dst, v.Boolean)
	case *gestav1.Value_Timestamp:
		return appendTime(dst, v.Timestamp.AsTime())
	case *gestav1.Value_Decimal:
		return jsonquote.Append(dst, v.Decimal)
	case *gestav1.Value_Json:
		dst, _ = jsondata.AppendLine(dst, []byte(v.Json)) // the engine has validated it
		return dst
	case *gestav1.Value_Blob:
		return append(base64.StdEncoding.AppendEncode(append(dst, `{"base64":"`...), v.Blob), `"}`...)
	}
	return append(dst, "null"...)
}

// appendReal writes a fraction or an exponent, so that a client can tell a real number from an integer.
func appendReal(dst []byte, f float64) []byte {
	switch {
	case math.IsInf(f, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(f, -1):
		return append(dst, `"-Infinity"`...)
	}
	text, _ := json.Marshal(f) // SQLite has no NaN
	if dst = append(dst, text...); !bytes.ContainsAny(text, ".e") {
		dst = append(dst, ".0"...)
	}
	return dst
}
