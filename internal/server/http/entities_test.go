package http

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// fakeEntities is a fake Entities whose behavior depends on the command name.
type fakeEntities struct {
	call     *entity.Call
	revision uint64
	at       event.Point
	version  *uint32
	deletion *gateway.Deletion
}

var fakeEntityPosition = position.Position{Shard: 1, History: 7, Offset: 9}

func (b *fakeEntities) ExecuteOne(_ context.Context, _ gateway.Caller, c *entity.Call) (o entity.Outcome, err error) {
	b.call = c
	switch c.Command {
	case "Deposit": // used in the documentation
		o.Reply = &event.Payload{ContentType: "application/json", Data: []byte(`{"balance":50,"available":150}`)}
	case "Refuse", "Withdraw":
		return o, errs.New(errs.Rejected, "3 is available").With("rejection_code", "insufficient_funds").With("available", "3")
	case "Conflict":
		return o, errs.New(errs.Conflict, "at revision 4").With("actual_revision", "4")
	case "Gone":
		return o, errs.New(errs.Gone, "it was deleted")
	case "Wait":
		return o, errs.New(errs.Unavailable, "no handler")
	case "Bytes":
		o.Reply = &event.Payload{ContentType: "application/protobuf", Type: "bank.v1.Reply", Data: []byte{8, 5}}
	case "Say":
		o.Reply = &event.Payload{ContentType: "application/json", Data: c.Payload.Data}
		o.State = &event.State{Version: 2, Payload: event.Payload{Type: "account", Data: []byte(`{"balance":5}`)}}
	}
	o.Revision, o.Events, o.Repeated = 4, 1, c.ID == "again"
	if c.Command != "Nothing" {
		o.Position = fakeEntityPosition
	}
	return o, nil
}

func (b *fakeEntities) State(_ context.Context, _ gateway.Caller, q *gateway.StateQuery) (o entity.Outcome, err error) {
	b.revision, b.at = q.Revision, q.At
	b.version = q.StateVersion
	switch q.Key {
	case "none":
		return o, errs.New(errs.NotFound, "no events then")
	case "gone":
		return o, errs.New(errs.Gone, "deleted then")
	}
	return entity.Outcome{Revision: 3, Position: fakeEntityPosition, State: &event.State{Payload: event.Payload{Type: q.Kind, ContentType: "application/json", Data: []byte(`{"balance":5}`)}}}, nil
}

func (b *fakeEntities) DeleteEntity(_ context.Context, _ gateway.Caller, d *gateway.Deletion) (o event.Outcome, err error) {
	b.deletion = d
	switch {
	case d.Key == "none":
		return o, errs.New(errs.NotFound, "no events")
	case d.HasExpected && d.Expected != 4:
		return o, errs.New(errs.Conflict, "at revision 4").With("actual_revision", "4")
	}
	return event.Outcome{Streams: []event.StreamOutcome{{LastRevision: 5}}, Position: fakeEntityPosition}, nil
}

func TestExecute(t *testing.T) {
	f := open(t)
	const path = "/v1/entities/account/ann/commands/"
	a := f.post(t, path+"Say?return_state=true&expect=3", `{"amount":5}`, "Idempotency-Key", `"id-1"`, "Traceparent", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
	got := decodeBody[executeResponse](t, a)
	if a.StatusCode != 200 || a.Header.Get("ETag") != `"4"` || got.Revision != 4 || got.Events != 1 || got.Repeated || got.State.Version != 2 || got.State.Type != "account" {
		t.Errorf("%d %s", a.StatusCode, a.body)
	}
	for what, data := range map[string]json.RawMessage{`{"amount":5}`: got.Reply.Data, `{"balance":5}`: got.State.Data} {
		if strings.Join(strings.Fields(string(data)), "") != what {
			t.Errorf("%s, not %s", data, what)
		}
	}
	c := f.entities.call
	if c.Kind != "account" || c.Key != "ann" || c.Command != "Say" || c.ID != "id-1" || !c.ReturnState || !c.Expects || c.Expected != 3 || len(c.Metadata) != 1 || string(c.Payload.Data) != `{"amount":5}` {
		t.Errorf("%+v", c)
	}
	if b := decodeBody[executeResponse](t, f.do("POST", path+"Bytes", "\x08\x05", "Content-Type", "application/protobuf", "Gesta-Type", "bank.v1.Ask", "Idempotency-Key", "again")); string(b.Reply.DataBase64) != "\x08\x05" || b.Reply.Type != "bank.v1.Reply" || !b.Repeated || f.entities.call.Payload.Type != "bank.v1.Ask" {
		t.Errorf("%+v %+v", b, f.entities.call)
	}
	if n := decodeBody[executeResponse](t, f.do("POST", path+"Nothing", "")); n.Reply != nil || n.Position != "" || f.entities.call.Expects {
		t.Errorf("%+v", n)
	}
	f.do("POST", "/v1/entities/account/a%2Fb/commands/Do", "", "If-None-Match", "*")
	if c := f.entities.call; c.Key != "a/b" || !c.Expects || c.Expected != 0 {
		t.Errorf("%+v", c)
	}
}

// A command's headers become metadata in the same way as an event's.
func TestCommandMetadata(t *testing.T) {
	f := open(t)
	const path = "/v1/entities/account/ann/commands/Do"
	const trace, other = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01", "00-4bf92f3577b34da6a3ce929d0e0e4737-00f067aa0ba902b7-01"
	f.post(t, path, "{}", "Ce-Actor", "J%C3%BCrgen", "Ce-Correlationid", "visit-7", "Ce-Specversion", "1.0", "Traceparent", trace)
	want := []event.Pair{{Name: "actor", Value: "Jürgen"}, {Name: "correlation_id", Value: "visit-7"}, {Name: "traceparent", Value: trace}}
	if got := f.entities.call.Metadata; !slices.Equal(got, want) {
		t.Errorf("%+v", got)
	}
	f.do("DELETE", "/v1/entities/account/ann", "", "Ce-Traceparent", other, "Traceparent", trace)
	if got := f.entities.deletion.Metadata; !slices.Equal(got, []event.Pair{{Name: "traceparent", Value: other}}) {
		t.Errorf("%+v", got)
	}
	wantProblem(t, f.post(t, path, "{}", "Ce-Id", "7"), 400, "invalid", "Ce-Id")
	wantProblem(t, f.post(t, path, "{}", "Ce-Actor", "%x"), 400, "invalid", "Ce-Actor")
	wantProblem(t, f.do("DELETE", "/v1/entities/account/ann", "", "Ce-Type", "T"), 400, "invalid", "Ce-Type")
}

func TestExecuteErrors(t *testing.T) {
	f := open(t)
	const path = "/v1/entities/account/ann/commands/"
	p := wantProblem(t, f.post(t, path+"Refuse", "{}"), 422, "rejected", "")
	if p.Details["rejection_code"] != "insufficient_funds" || p.Details["available"] != "3" || p.Detail != "3 is available" {
		t.Errorf("%+v", p)
	}
	wantProblem(t, f.post(t, path+"Conflict?expect=3", "{}"), 409, "conflict", "")
	wantProblem(t, f.post(t, path+"Conflict", "{}", "If-Match", `"3"`), 412, "conflict", "")
	wantProblem(t, f.post(t, path+"Gone", "{}"), 410, "gone", "")
	wantProblem(t, f.post(t, path+"Wait", "{}"), 503, "unavailable", "")
	wantProblem(t, f.post(t, path+"Do", "{"), 400, "invalid", "body")
	wantProblem(t, f.post(t, path+"Do?expect=soon", "{}"), 400, "invalid", "expect")
	wantProblem(t, f.post(t, path+"Do?expect=1", "{}", "If-Match", `"3"`), 400, "invalid", "expect")
	wantProblem(t, f.post(t, path+"Do", "{}", "If-Match", `*`), 400, "invalid", "If-Match")
	wantProblem(t, f.post(t, path+"Do", "{}", "Idempotency-Key", ``), 400, "invalid", "Idempotency-Key")
	wantProblem(t, f.post(t, path+"Do?return_state=perhaps", "{}"), 400, "invalid", "return_state")
}

func TestEntityState(t *testing.T) {
	f := open(t, "account")
	a := f.do("GET", "/v1/entities/account/ann/state", "")
	if got := decodeBody[stateResponse](t, a); a.StatusCode != 200 || got.Revision != 3 || got.State.Type != "account" || a.Header.Get("ETag") != `"3"` || f.entities.at.Kind != event.End {
		t.Errorf("%d %s", a.StatusCode, a.body)
	}
	f.do("GET", "/v1/entities/account/ann/state?revision=2", "")
	if f.entities.revision != 2 {
		t.Errorf("%+v", f.entities)
	}
	f.do("GET", "/v1/entities/account/ann/state?at=time:2026-01-31", "")
	if f.entities.revision != 0 || f.entities.at.Kind == event.End {
		t.Errorf("%+v", f.entities)
	}
	wantProblem(t, f.do("GET", "/v1/entities/account/none/state", ""), 404, "not_found", "")
	wantProblem(t, f.do("GET", "/v1/entities/account/gone/state", ""), 410, "gone", "")
	wantProblem(t, f.do("GET", "/v1/entities/account/ann/state?revision=0", ""), 400, "invalid", "revision")
	wantProblem(t, f.do("GET", "/v1/entities/account/ann/state?revision=1&at=1", ""), 400, "invalid", "at")
	if a := f.do("GET", "/v1/entities/account/ann/state?at=soon", ""); a.StatusCode != 400 {
		t.Error(a.body)
	}
	f.must(t, "/v1/streams/account/ann/events", `{"events":[{"type":"Opened"}]}`)
	if page, _ := f.page(t, "/v1/entities/account/ann/events"); len(page.Events) != 1 || page.Events[0].Type != "Opened" {
		t.Errorf("%+v", page)
	}
}

func TestDeleteEntity(t *testing.T) {
	f := open(t)
	a := f.do("DELETE", "/v1/entities/account/ann", "", "Idempotency-Key", "d-1", "If-Match", `"4"`)
	if got := decodeBody[executeResponse](t, a); a.StatusCode != 200 || got.Revision != 5 || f.entities.deletion.ID != "d-1" || f.entities.deletion.Expected != 4 {
		t.Errorf("%d %s", a.StatusCode, a.body)
	}
	wantProblem(t, f.do("DELETE", "/v1/entities/account/none", ""), 404, "not_found", "")
	wantProblem(t, f.do("DELETE", "/v1/entities/account/ann", "", "If-Match", `"3"`), 412, "conflict", "")
	wantProblem(t, f.do("DELETE", "/v1/entities/account/ann?expect=x", ""), 400, "invalid", "expect")
}

// An Idempotency-Key is the same with or without quotes and parameters.
func TestIdempotencyKeys(t *testing.T) {
	for header, want := range map[string]string{
		`abc`: "abc", `"abc"`: "abc", `"abc";x=1`: "abc", `"a\"b\\c"`: `a"b\c`, `"a" b`: `"a" b`, `"a`: `"a`, `a"b"`: `a"b"`,
	} {
		if got, err := idempotencyKey(http.Header{"Idempotency-Key": {header}}); err != nil || got != want {
			t.Errorf("%s is %q, want %q: %v", header, got, want, err)
		}
	}
}

func TestStrictAndStateVersion(t *testing.T) {
	f := open(t)
	const command, state = "/v1/entities/account/ann/commands/Do", "/v1/entities/account/ann/state"
	f.post(t, command+"?strict&return_state&state_version=0", "{}")
	if c := f.entities.call; !c.Strict || c.StateVersion == nil || *c.StateVersion != 0 {
		t.Errorf("with both parameters, the request is %+v", c.Request)
	}
	f.post(t, command+"?state_version=1", "{}")
	if c := f.entities.call; c.StateVersion != nil {
		t.Errorf("without return_state, the request is %+v, want no state version", c.Request)
	}
	f.post(t, command, "{}")
	if c := f.entities.call; c.Strict || c.StateVersion != nil {
		t.Errorf("without parameters, the request is %+v", c.Request)
	}
	f.post(t, "/v1/transactions", `{"commands":[{"kind":"account","key":"a","command":"Do","strict":true}]}`)
	if !f.entities.call.Strict {
		t.Error("the transaction's command is not strict")
	}
	f.do("GET", state+"?state_version=2", "")
	if v := f.entities.version; v == nil || *v != 2 {
		t.Error("the query does not have state version 2")
	}
	for _, value := range []string{"", "-1", "4294967296"} {
		wantProblem(t, f.post(t, command+"?state_version="+value, "{}"), 400, "invalid", "state_version")
		wantProblem(t, f.do("GET", state+"?state_version="+value, ""), 400, "invalid", "state_version")
	}
}
