package apply

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestTableFeedbackLoops(t *testing.T) {
	made := func(kind, name, spec string) resource.Resource {
		return resource.Resource{Kind: kind, Name: name, Versions: []resource.Version{{Spec: []byte(spec)}}}
	}
	in := made(resource.KindSource, "in", `{"topic":"orders","mysql":{"url":"mysql://db/shop","tables":["orders"]}}`)
	store := singleResourceStore{resource: in}
	var checker subscriptionChecker
	for table, code := range map[string]errs.Code{"orders": errs.Invalid, "copies": ""} {
		out := made(resource.KindSubscription, "out", `{"topic":"orders","to":{"mysql":{"url":"mysql://db/shop","table":"`+table+`"}}}`)
		created := planOf(t, store, resource.Effect{Action: resource.Created, New: out})
		if err := checker.checkTableLoops(t.Context(), created); (err == nil) != (code == "") || err != nil && errs.CodeOf(err) != code {
			t.Errorf("%s: %v", table, err)
		}
		unchanged := planOf(t, store, resource.Effect{Action: resource.Unchanged, New: out})
		if err := checker.checkTableLoops(t.Context(), unchanged); err != nil {
			t.Errorf("an existing loop blocks unrelated changes: %v", err)
		}
	}
}
