package http

import (
	"context"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

func (b *fakeEntities) Transact(ctx context.Context, caller gateway.Caller, t *gateway.Transaction) error {
	if code, ok := strings.CutPrefix(t.ID, "fail-"); ok {
		return t.CommandError(0, errs.New(errs.Code(code), "failed").With("topic", "account").With("key", "a").With("actual_revision", "2"))
	}
	t.Position, t.Repeated = fakeEntityPosition, t.ID == "again"
	for i, c := range t.Commands {
		o, err := b.ExecuteOne(ctx, caller, c)
		if err != nil {
			return t.CommandError(i, err)
		}
		t.Results = append(t.Results, event.Result{Reply: o.Reply, Revision: o.Revision, Events: o.Events})
	}
	return nil
}

func TestTransaction(t *testing.T) {
	f := open(t)
	const command = `{"kind":"account","key":"a","command":"Say","data":{"n": 1}}`
	a := f.post(t, "/v1/transactions", `{"commands":[`+command+`,{"kind":"k","key":"b","command":"Bytes","data_base64":"AAE=","content_type":"application/protobuf",
		"expected_revision":0,"metadata":{"note":"x"}}]}`, "Idempotency-Key", "again", "Ce-Actor", "ann")
	got := decodeBody[transactionResponse](t, a)
	if !got.Repeated || got.Position != fakeEntityPosition.String() || len(got.Results) != 2 || !strings.Contains(string(got.Results[0].Reply.Data), `"n": 1`) || got.Results[1].Key != "b" {
		t.Errorf("got %+v", got)
	}
	if c := f.entities.call; !c.Expects || string(c.Payload.Data) != "\x00\x01" || !slices.Equal(c.Metadata, []event.Pair{{Name: "actor", Value: "ann"}, {Name: "note", Value: "x"}}) {
		t.Errorf("the last command is %+v", c)
	}
	p := wantProblem(t, f.post(t, "/v1/transactions", `{"commands":[`+command+`,{"kind":"account","key":"b","command":"Refuse"}]}`), http.StatusUnprocessableEntity, "rejected", "")
	if p.Details["command_index"] != "1" || p.Details["rejection_code"] != "insufficient_funds" {
		t.Errorf("got %+v", p)
	}
	for code, status := range map[string]int{"conflict": 409, "gone": 410, "unavailable": 503} {
		wantProblem(t, f.post(t, "/v1/transactions", `{"id":"fail-`+code+`","commands":[`+command+`]}`), status, code, "")
	}
	for body, field := range map[string]string{
		`[]`: "body", `{"commands":[{"expect":1}]}`: "body", `{"commands":[{"expected_revision":-1}]}`: "body", `{"id":"other","commands":[` + command + `]}`: "id",
		`{"commands":[{"data":1,"data_base64":"AA=="}]}`: "data_base64", `{"commands":[{"data":"x","content_type":"text/plain"}]}`: "data",
	} {
		wantProblem(t, f.post(t, "/v1/transactions", body, "Idempotency-Key", "id"), http.StatusBadRequest, "invalid", field)
	}
	wantProblem(t, f.post(t, "/v1/transactions", `{"commands":[`+command+`]}`, "If-Match", `"1"`), http.StatusBadRequest, "invalid", "If-Match")
}

func TestGuards(t *testing.T) {
	f := open(t, "members")
	const events = `"events":[{"type":"E"}]`
	f.must(t, "/v1/streams/members/m/events", `{`+events+`}`)
	for path, rest := range map[string]string{"/v1/streams/loans/l/events": events, "/v1/topics/loans/events": events, "/v1/commits": `"streams":[{"topic":"loans",` + events + `}]`} {
		body := func(guards string) string { return `{"guards":` + guards + `,` + rest + `}` }
		f.must(t, path, body(`[{"topic":"members","key":"m","expectation":1},{"topic":"members","expectation":"none"}]`))
		wantProblem(t, f.post(t, path, body(`[{"topic":"members","key":"m","expectation":"none"}]`)), http.StatusConflict, "conflict", "")
		for guards, field := range map[string]string{
			`{}`: "guards", `[1]`: "guards[0]", `[{"topic":"members"}]`: "guards[0].expectation", `[{"expectation":1}]`: "guards[0].topic",
			`[{"topic":"members","expectation":0},{` + events + `}]`: "guards[1].events", `[{"topic":"members","expectation":0},{"topic":"members","expectation":0}]`: "guards[1]",
		} {
			wantProblem(t, f.post(t, path, body(guards)), http.StatusBadRequest, "invalid", field)
		}
	}
	// Only the condition in a header makes the status 412.
	unmet := `{"guards":[{"topic":"members","key":"m","expectation":7}],` + events + `}`
	wantProblem(t, f.post(t, "/v1/streams/loans/new/events", unmet, "If-None-Match", "*"), http.StatusConflict, "conflict", "")
}

func TestTransactionCommandSyntax(t *testing.T) {
	var got entity.Request
	const object = `{"Kind": "k", "key": "x", "k\u0065y": "caf\u00e9", "type": null, "expected_revision": null,
		"data_base64": "\/w==", "metadata": {"actor": "bob"}}`
	err := parseCommandObject([]byte(object), []event.Pair{{Name: "actor", Value: "ann"}}, &got)
	want := entity.Request{
		Kind: "k", Key: "café", Payload: event.Payload{Data: []byte{0xff}},
		Metadata: []event.Pair{{Name: "actor", Value: "bob"}},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v and the error %v", got, err)
	}
	f := open(t)
	for _, command := range []string{`1`, `{"kind":1}`, `{"data_base64":"!"}`, `{"metadata":{"a":1}}`, `{"id":"c"}`} {
		wantProblem(t, f.post(t, "/v1/transactions", `{"commands":[`+command+`]}`), http.StatusBadRequest, "invalid", "body")
	}
}
