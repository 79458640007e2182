package mysql

import (
	"fmt"
	"testing"
)

func TestLabelsOf(t *testing.T) {
	got := fmt.Sprintf("%q", labelsOf(`enum('ab',x'e9','it''s','','x''y')`))
	if want := `["ab" "\xe9" "it's" "" "x'y"]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
