package meta

import (
	"encoding/json"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

func TestPatternTopicCannotBeKafkaBacked(t *testing.T) {
	s, shop := newState(), source("shop")
	shop.Spec = json.RawMessage(`{"topic":"shop.{table}","postgres":{"tables":["public.*"]}}`)
	if _, err := s.applyResources(&resource.ChangeSet{Items: []resource.Item{shop}}); err != nil {
		t.Fatal(err)
	}
	wantCode(t, s.checkBacking(&Topic{Name: "shop.orders"}, "orders"), errs.Conflict)
	if err := s.checkBacking(&Topic{Name: "other"}, "orders"); err != nil {
		t.Error(err)
	}
}
