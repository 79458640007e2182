package apply

import (
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestReadsField(t *testing.T) {
	for x, want := range map[resource.Expression]bool{
		`data.holder.name`:               true,
		`data["holder"]['name']`:         true,
		`has(data.holder.name)`:          true,
		`data.holder.name.first`:         true,
		`data.a+data.holder.name.size()`: true,
		`data.holder`:                    true,
		`data.holder[key]`:               true,
		`data.holder.size()`:             true,
		`data`:                           true,
		`data.holder.names`:              false,
		`data["other"].name`:             false,
		`metadata.holder.name`:           false,
		`state.data.holder.name`:         false,
		`(data).other`:                   false,
		`"see data.holder.name"`:         false,
		`[{}].map(data, data.holder)`:    false,
		`type == "data"`:                 false,
	} {
		if got := readsField(x, "data.holder.name"); got != want {
			t.Errorf("%s: got %t, want %t", x, got, want)
		}
	}
}
