package source

import (
	"errors"
	"slices"
	"testing"
)

func TestOnlyNewUnknownColumnsFail(t *testing.T) {
	unknown := UnknownColumns{{Entry: "t.renamed"}, {Entry: "t.typo"}}
	warnings, err := unknown.Except([]string{"t.renamed"})
	var got UnknownColumns
	if !errors.As(err, &got) || len(warnings) != 1 || !slices.Equal(got, unknown[1:]) {
		t.Errorf("with one stored entry: got %q, %v; want one warning and an error for t.typo", warnings, err)
	}
	if warnings, err = unknown.Except([]string{"t.renamed", "t.typo"}); len(warnings) != 2 || err != nil {
		t.Errorf("with both entries stored: got %q, %v; want two warnings", warnings, err)
	}
}
