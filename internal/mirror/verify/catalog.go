package verify

import (
	"context"
	"errors"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// partialReader is the reader of a source that keeps running without some of the tables that it selects.
type partialReader interface {
	// Uncaptured returns the selected tables that the last call of Tables omitted, each with the reason.
	Uncaptured() map[*tabledef.Table]string
}

// omittingReader is the reader of a source that cannot capture some columns.
type omittingReader interface {
	// Omissions describes the columns that a result of the last call of Tables lacks, or returns "".
	Omissions(def *tabledef.Table) string
}

// catalog holds the current definitions of the tables that a source selects.
type catalog struct {
	tables map[[2]string]*tabledef.Table
	// uncaptured holds the reason for each of those tables that the source does not capture.
	uncaptured map[[2]string]error
	err        error
}

func nameOf(t *tabledef.Table) [2]string { return [2]string{t.Schema, t.Name} }

func readCatalog(ctx context.Context, source tabledef.SourceReader) catalog {
	defs, err := source.Tables(ctx)
	c := catalog{tables: map[[2]string]*tabledef.Table{}, uncaptured: map[[2]string]error{}, err: err}
	if err != nil {
		return c
	}
	for _, def := range defs {
		c.tables[nameOf(def)] = def
	}
	if partial, ok := source.(partialReader); ok {
		for def, reason := range partial.Uncaptured() {
			c.tables[nameOf(def)] = def
			c.uncaptured[nameOf(def)] = errors.New("the source does not capture the table: " + reason)
		}
	}
	return c
}
