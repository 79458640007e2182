package webhook

import (
	"net/http"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/entity"
)

func TestResponsesWithTooManyElementsAreNotDecoded(t *testing.T) {
	list := func(element string) string { return "[" + strings.Repeat(element+",", 1_000_000) + element + "]" }
	for name, text := range map[string]string{
		"decisions": `{"decisions": ` + list("{}") + `}`,
		"nulls":     `{"DECISIONS": ` + list("null") + `}`,
		"events":    `{"decisions": [{"events": ` + list("{}") + `}]}`,
		"states":    `{"decisions": [{"earlier_states": ` + list("{}") + `}]}`,
		"tags":      `{"decisions": [{"events": [{"tags": ` + list(`""`) + `}]}]}`,
	} {
		var r *entity.Result
		allocations := testing.AllocsPerRun(1, func() {
			r = parseResponse(&entity.Task{}, &http.Response{StatusCode: http.StatusOK}, []byte(text), ignoreUnknown)
		})
		if !r.Failed || r.Decisions != nil || allocations > 30 {
			t.Errorf("%s: failed = %v, %d decisions, %v allocations", name, r.Failed, len(r.Decisions), allocations)
		}
	}
	payload := `{"decisions": [{"state": {"data": ` + list("{}") + `}}]}`
	if r := parseResponse(&entity.Task{}, &http.Response{StatusCode: http.StatusOK}, []byte(payload), ignoreUnknown); r.Failed {
		t.Errorf("the elements of a payload were counted: %s", r.Failure)
	}
}

func FuzzResponse(f *testing.F) {
	f.Add([]byte(`{"decisions": [{"events": [{"type": "A", "data": {}}], "earlier_states": [null]}, {"retry": {}}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		if parseResponse(&entity.Task{}, &http.Response{StatusCode: http.StatusOK}, text, ignoreUnknown) == nil {
			t.Fatal("no result")
		}
	})
}
