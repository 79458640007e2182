package webhook

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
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
