package resourcecmd

import (
	"reflect"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestHelpListsAllKinds(t *testing.T) {
	for _, cmd := range []any{GetCmd{}, HistoryCmd{}, RollbackCmd{}, DeleteCmd{}, SchemaCmd{}} {
		field, _ := reflect.TypeOf(cmd).FieldByName("Kind")
		for _, kind := range resource.Kinds() {
			if !strings.Contains(field.Tag.Get("help"), " "+kind) {
				t.Errorf("the help of %T lacks the kind %s", cmd, kind)
			}
		}
	}
}
