package http

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// echoEngine returns each parameter as a row of a column named value, in a part of its own. The statement "fail" then
// fails, and a live query ends after its second result.
type echoEngine struct{ gateway.QueryEngine }

func (echoEngine) Query(_ context.Context, _ gateway.Caller, q *gestav1.QueryRequest, send func(*gestav1.QueryResponse) error) error {
	result := func() error {
		part := &gestav1.QueryResponse{Columns: []*gestav1.Column{{Name: "value"}}, At: q.GetAt()}
		for _, p := range q.GetParams() {
			part.Rows = []*gestav1.Row{{Values: []*gestav1.Value{p.GetValue()}}}
			if err := send(part); err != nil {
				return err
			}
			part = &gestav1.QueryResponse{}
		}
		if q.GetSql() == "fail" {
			return errs.New(errs.Invalid, "failed").With("field", "sql")
		}
		part.Complete = true
		return send(part)
	}
	if err := result(); err != nil || !q.GetFollow() {
		return err
	}
	return errors.Join(result(), errs.New(errs.Forbidden, "revoked"))
}

func openQueries(t *testing.T) *fixture {
	f := open(t)
	f.gw.SetQueryEngine(echoEngine{})
	return f
}

func TestQueryParametersAndRows(t *testing.T) {
	a := openQueries(t).post(t, "/v1/query", `{"sql": "", "params": [null, true, "a\n\"", -9223372036854775808, 9223372036854775808, 1.0, 1e300, {"a":
		[1]}]}`)
	want := `{"columns":[{"name":"value","type":""}],"rows":[[null],[true],["a\n\""],[-9223372036854775808],[9223372036854776000.0],[1.0],[1e+300],[{"a":[1]}]],"position":"","warnings":[],"warning_codes":[]}` + "\n"
	if a.StatusCode != http.StatusOK || a.body != want {
		t.Errorf("got %d %s", a.StatusCode, a.body)
	}
	named, err := parseParameters([]byte(`{"id": 7}`))
	if err != nil || len(named) != 1 || !proto.Equal(named[0], &gestav1.Parameter{Name: "id", Value: &gestav1.Value{Kind: &gestav1.Value_Integer{Integer: 7}}}) {
		t.Errorf("got %v, %v", named, err)
	}
	for want, v := range map[string]*gestav1.Value{
		`"1970-01-01T00:00:01.5Z"`: {Kind: &gestav1.Value_Timestamp{Timestamp: timestamppb.New(time.Unix(1, 5e8))}},
		`"12.50"`:                  {Kind: &gestav1.Value_Decimal{Decimal: "12.50"}},
		`{"base64":"/w=="}`:        {Kind: &gestav1.Value_Blob{Blob: []byte{255}}},
		`"Infinity"`:               {Kind: &gestav1.Value_Real{Real: math.Inf(1)}},
	} {
		if got := string(appendCell(nil, v)); got != want {
			t.Errorf("%s is written as %s", prototext.Format(v), got)
		}
	}
}

func TestQueryOfThePast(t *testing.T) {
	f := openQueries(t)
	for at, member := range map[string]string{`"pos:AQ"`: `"at":"pos:AQ",`, "null": ""} {
		a := f.post(t, "/v1/query", `{"sql": "", "params": [1, 2], "at": `+at+`}`)
		want := `{"columns":[{"name":"value","type":""}],` + member + `"rows":[[1],[2]],`
		if !strings.HasPrefix(a.body, want) {
			t.Errorf("at %s: got %d %s", at, a.StatusCode, a.body)
		}
	}
}

func TestInvalidQueryRequests(t *testing.T) {
	f := openQueries(t)
	for body, field := range map[string]string{
		`[]`: "body", `{`: "body", `{"sqll": ""}`: "body", `{"sql": 1}`: "sql", `{"params": 1}`: "params", `{"stale": "yes"}`: "stale",
		`{"follow": true}`: "follow", `{"sql": "fail"}`: "sql", `{"at": 1}`: "at", `{"at": ""}`: "at",
	} {
		wantProblem(t, f.post(t, "/v1/query", body), http.StatusBadRequest, "invalid", field)
	}
	wantProblem(t, f.post(t, "/v1/query", `{"sql": ""}`, "Accept", typeNDJSON), http.StatusNotAcceptable, "invalid", "Accept")
	wantProblem(t, f.post(t, "/v1/query", `{"sql": "fail"}`, "Accept", typeSSE), http.StatusBadRequest, "invalid", "sql")
	wantProblem(t, open(t).post(t, "/v1/query", `{"sql": ""}`), http.StatusNotImplemented, "unsupported", "")
}

// failingEngine fails each query with the error code that is its statement.
type failingEngine struct{ gateway.QueryEngine }

func (failingEngine) Query(_ context.Context, _ gateway.Caller, q *gestav1.QueryRequest, _ func(*gestav1.QueryResponse) error) error {
	return errs.New(errs.Code(q.GetSql()), "failed")
}

func TestQueryErrorStatuses(t *testing.T) {
	f := open(t)
	f.gw.SetQueryEngine(failingEngine{})
	for code, status := range map[string]int{"too_large": 413, "busy": 429, "unavailable": 503} {
		wantProblem(t, f.post(t, "/v1/query", `{"sql": "`+code+`"}`), status, code, "")
	}
}

func TestFailedQueryAbortsItsResponse(t *testing.T) {
	body := `{"sql": "fail", "params": ["` + strings.Repeat("x", 100_000) + `"]}`
	a, err := newClient(t).Post(openQueries(t).listen(t)+"/v1/query", typeJSON, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	if _, err := io.ReadAll(a.Body); err == nil {
		t.Error("the response ended normally")
	}
}

func TestLiveQueryEvents(t *testing.T) {
	a := openQueries(t).post(t, "/v1/query", `{"sql": "", "params": [1]}`, "Accept", typeSSE)
	const result = "event: result\n" + `data: {"columns":[{"name":"value","type":""}],"rows":[[1]],"position":"","warnings":[],"warning_codes":[]}` + "\n\n"
	if !strings.Contains(a.body, "\n\n"+result+result+"event: problem\ndata: {") || a.Header.Get("Content-Type") != typeSSE {
		t.Errorf("got %s", a.body)
	}
}
