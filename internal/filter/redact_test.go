package filter

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
)

func TestWithoutValues(t *testing.T) {
	for text, want := range map[string]string{
		`timestamp(state.name)`: "step 1: key: expression evaluation failed",
		`state.name - 1`:        "step 1: key: expression evaluation failed: type mismatch",
	} {
		x, err := NewValues(true).Value(text, "key")
		if err != nil {
			t.Fatal(err)
		}
		_, err = x.Eval(scope(t, eventwire.Recorded{}, `{"name":"confidential type mismatch"}`))
		if got := WithoutValues(fmt.Errorf("step 1: %w", err)); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
