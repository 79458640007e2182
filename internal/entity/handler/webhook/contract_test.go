package webhook

import (
	"maps"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/internal/entity"
)

// The JSON fields of the request and response types match docs/reference/webhook.yaml.
func TestContract(t *testing.T) {
	text, err := os.ReadFile("../../../../docs/reference/webhook.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var doc struct {
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	if err := yaml.Unmarshal(text, &doc); err != nil {
		t.Fatal(err)
	}
	for name, v := range map[string]any{
		"Data": payload{}, "Request": request{}, "State": state{}, "Recorded": recordedEvent{}, "Command": command{}, "Answer": responseBody{}, "Decision": decision{},
		"Event": newEvent{}, "Action": action{}, "Send": sendCommand{}, "Reply": reply{}, "Rejection": rejection{}, "Retry": retryLater{},
	} {
		var names []string
		for f := range fieldsOf(reflect.TypeOf(v)) {
			names = append(names, f)
		}
		slices.Sort(names)
		if described := slices.Sorted(maps.Keys(doc.Components.Schemas[name].Properties)); !slices.Equal(names, described) {
			t.Errorf("%s: documented fields %v, actual fields %v", name, described, names)
		}
	}
}

// fieldsOf yields the JSON names of a struct's own fields.
func fieldsOf(s reflect.Type) func(func(string) bool) {
	return func(yield func(string) bool) {
		for i := range s.NumField() {
			name, _, _ := strings.Cut(s.Field(i).Tag.Get("json"), ",")
			if name != "" && !yield(name) {
				return
			}
		}
	}
}

func TestStatuses(t *testing.T) {
	task := &entity.Task{ID: 7, Commands: []*entity.Command{{}, {}}}
	for _, c := range []struct {
		status  int
		text    string
		verdict entity.Verdict
		failed  bool
	}{
		{200, `{"decisions":[{"events":[{"type":"A"}]},{}]}`, entity.Accepted, false},
		{200, `{"decisions":[{"reject":{"code":"c"}},{"failure":"f"}]}`, entity.Rejected, false},
		{200, `{"decisions":[{"failure":"f"},{}]}`, entity.Failed, false},
		{200, `{`, 0, true},
		{422, `{"code":"c","message":"m"}`, entity.Rejected, false},
		{422, `{}`, 0, true},
		{503, ``, entity.Later, false},
		{429, ``, entity.Later, false},
		{500, `oops`, 0, true},
		{301, ``, 0, true},
		{502, `<html>`, 0, true},
		{504, ``, 0, true},
	} {
		r := parseResponse(task, &http.Response{StatusCode: c.status, Header: http.Header{}}, []byte(c.text), ignoreUnknown)
		if unavailable := c.status == 502 || c.status == 504; r.Away != unavailable || strings.Contains(r.Failure, "oops") {
			t.Errorf("%d %s: %+v", c.status, c.text, r)
		}
		if r.TaskID != 7 || r.Failed != c.failed || !c.failed && (len(r.Decisions) != 2 || r.Decisions[0].Verdict != c.verdict) || r.Kept {
			t.Errorf("%d %s: %+v", c.status, c.text, r)
		}
	}
	if r := parseResponse(&entity.Task{WantState: true}, &http.Response{StatusCode: 503, Header: http.Header{}}, nil, ignoreUnknown); !r.Failed || !r.Away {
		t.Errorf("%+v", r)
	}
}
