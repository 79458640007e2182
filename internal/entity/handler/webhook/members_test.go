package webhook

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/entity"
)

func ignoreUnknown(string) {}

// parseText parses the response to one command, and also returns its unknown members.
func parseText(status int, text string) (r *entity.Result, unknown []string) {
	task := &entity.Task{Commands: []*entity.Command{{}}}
	collect := func(path string) { unknown = append(unknown, path) }
	r = parseResponse(task, &http.Response{StatusCode: status}, []byte(text), collect)
	return r, unknown
}

func TestMisspelledMembersFail(t *testing.T) {
	for path, decision := range map[string]string{
		"rejection":                  `{"rejection": VALUE}`,
		"Rejected":                   `{"Rejected": VALUE}`,
		"rejcet":                     `{"debug": null, "rejcet": VALUE}`,
		"event":                      `{"event": VALUE}`,
		"deleted":                    `{"deleted": VALUE}`,
		"acceptance":                 `{"acceptance": VALUE}`,
		"events.schemaVersion":       `{"EVENTS": [{}, {"schemaVersion": VALUE}]}`,
		"events.payload":             `{"events": [{"payload": VALUE}]}`,
		"reply.content-type":         `{"reply": {"content-type": VALUE}}`,
		"earlier_states.verison":     `{"earlier_states": [null, {"verison": VALUE}]}`,
		"actions.cancelled":          `{"actions": [{"cancelled": VALUE}]}`,
		"actions.send.onFailure":     `{"actions": [{"send": {"onFailure": VALUE}}]}`,
		"actions.send.at_unix_nanos": `{"actions": [{"send": {"at_unix_nanos": VALUE}}]}`,
		"reject.detail":              `{"reject": {"code": "c", "detail": VALUE}}`,
		"retry.after":                `{"retry": {"after": VALUE}}`,
	} {
		text := ` {"decisions": [` + decision + `]}`
		r, _ := parseText(http.StatusOK, strings.Replace(text, "VALUE", `"secret"`, 1))
		if !r.Failed || !strings.Contains(r.Failure, `"decisions.`+path+`"`) || strings.Contains(r.Failure, "secret") {
			t.Errorf("%s: got %+v", path, r)
		}
		r, unknown := parseText(http.StatusOK, strings.Replace(text, "VALUE", " null ", 1))
		if r.Failed || unknown != nil {
			t.Errorf("%s is null: got %+v, %q", path, r, unknown)
		}
	}
	r, _ := parseText(http.StatusUnprocessableEntity, `{"code": "c", "mesage": "m"}`)
	if !r.Failed || !strings.Contains(r.Failure, "mesage") {
		t.Errorf("status 422: got %+v", r)
	}
	if r, _ := parseText(http.StatusOK, `{"decisions": [{}]} }`); !r.Failed {
		t.Error("text after the response was accepted")
	}
}

// Each decision has the same result with and without the members between the bars.
func TestMembersWithoutEffectAreIgnored(t *testing.T) {
	for _, decision := range []string{
		`{"events": [{"type": "A", "schema_version": 0|, "version": 7|}]}`,
		`{"events": [{"type": "A", "SCHEMA_VERSION": 1|, "schemaVersion": 2|}]}`,
		`{"events": [{"type": "A"|, "event_type": "B", "version": -0.0, "meta": { }, "tag": [ ], "eventId": ""|}]}`,
		`{"events": [{"type": "A"|, "contentType": "application/json"|}]}`,
		`{"events": [{"type": "A"|, "version": "1.4.2", "meta": "imported"|}]}`,
		`{"events": [{"type": "A", "data_base64": "AA=="|, "payload": 1|}]}`,
		`{"events": [{"type": "A", "data": 1|, "base64": "MQ=="|}]}`,
		`{|"rejected": false, "failed": 0, "deleted": false, "retry_after": 0, "replies": []|}`,
		`{|"rejection": {"code": "", "details": null}|}`,
		`{|"action": "deposit"|}`,
		`{|"states": ["open"], "earlierStates": [{"data": 1}]|}`,
		`{"state": {"data": 1|, "revisions": 3|}}`,
		`{"delete": false|, "deleted": 3|}`,
		`{"reject": {"code": "c"}|, "rejected": true, "failed": true, "deleted": true, "retry_after": 5|}`,
		`{"reject": {"code": "c"}, "events": [{"type": "A"|, "payload": 1|}]}`,
		`{"failure": "f", "reject": {"code": "c"|, "msg": "m"|}}`,
		`{"retry": {}|, "event": {"type": "A"}|}`,
		`{"actions": [{"send": {"command": "C"|, "onFailure": ""|}}]}`,
	} {
		parts := strings.Split(`{"decisions": [`+decision+`]}`, "|")
		want, _ := parseText(http.StatusOK, parts[0]+parts[2])
		got, unknown := parseText(http.StatusOK, strings.Join(parts, ""))
		if got.Failed || !reflect.DeepEqual(got, want) || len(unknown) == 0 {
			t.Errorf("%s: got %+v and the unknown members %q, want %+v and at least one", decision, got, unknown, want)
		}
	}
	for status, text := range map[int]string{
		http.StatusOK:                  `{"state": {"data": 1}, "decision": "none"}`,
		http.StatusUnprocessableEntity: `{"code": "c", "message": "m", "msg": "n", "detail": ""}`,
	} {
		if r, _ := parseText(status, text); r.Failed {
			t.Errorf("%s: got the failure %q, want none", text, r.Failure)
		}
	}
}

func TestMembersWithEffectFail(t *testing.T) {
	for _, decision := range []string{
		`{"rejected": true}`,
		`{"reject": null, "rejected": true}`,
		`{"failure": "", "retry": null, "rejection": {"code": "c"}}`,
		`{"retyr": {}}`,
		`{"action": {"name": "a", "cancel": true}}`,
		`{"reply": {"payload": false}}`,
		`{"reply": {"data_base64": null, "payload": 0}}`,
		`{"repyl": {"data": 0}}`,
		`{"events": [{"schema_version": 2}, {"version": 2}]}`,
		`{"events": [{"version": "2"}]}`,
		`{"events": [{"meta": {"a": ""}}]}`,
		`{"events": [{"contentType": "text/plain"}]}`,
		`{"reject": {"code": "c"}}, {"deleted": true}`,
	} {
		r, _ := parseText(http.StatusOK, `{"decisions": [`+decision+`]}`)
		if !r.Failed || !strings.Contains(r.Failure, "unknown member") {
			t.Errorf("%s: got %+v, want a failure that names the member", decision, r)
		}
	}
}

func TestOtherMembersAreOnlyReported(t *testing.T) {
	r, unknown := parseText(http.StatusOK, `{"status": "ok", "stats": 1, "decisions": [{"id": "c", "Events": [
		{"type": "A", "date": "today", "time": 1, "data": {"tpye": 1}, "metadata": {"tpye": "a"}}]}]}`)
	want := []string{"decisions.events.date", "decisions.events.time", "decisions.id", "stats", "status"}
	if r.Failed || len(r.Decisions[0].Events) != 1 || !slices.Equal(unknown, want) {
		t.Errorf("got %+v, %q", r, unknown)
	}
}

func TestUnknownMemberIsLoggedOnce(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"decisions": [{"trace": "secret"}, {"trace": "secret"}]}`)
	}))
	defer s.Close()
	var log bytes.Buffer
	h := hookAt(t, s.URL, &log)
	h.post(&entity.Task{}, &request{})
	h.post(&entity.Task{}, &request{})
	if strings.Count(log.String(), "decisions.trace") != 1 || strings.Contains(log.String(), "secret") {
		t.Errorf("got %s", &log)
	}
}
