package pgtable

import (
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/filter"
)

// A copy of a captured JSON column can be the document null, which is neither an object nor a list.
func TestNullDocumentIsNotAList(t *testing.T) {
	integers := &Type{class: integer, Arrays: 1, Delimiter: ","}
	got, _, err := integers.Encode(sqltable.Mapped(filter.Result{Kind: filter.JSON, Text: "null"}))
	if got != "null" || err != nil {
		t.Errorf("got %q, %v; want the unchanged text, which the server rejects", got, err)
	}
}
