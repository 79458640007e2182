package sqlite

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
)

// untyped is the type of a column without affinity. It is the only type under which SQLite keeps numbers as numbers and
// does not round a long number that is stored as text.
const untyped = ""

// integerDigits is the number of decimal digits that an int64 always holds.
const integerDigits = 18

var mirrorTypes = map[tabledef.Kind]string{
	tabledef.Bool: "boolean", tabledef.Int: "integer", tabledef.Year: "integer", tabledef.Decimal: untyped,
	tabledef.Float: "real", tabledef.Bytes: "blob", tabledef.Date: "date", tabledef.Time: "time",
	tabledef.Duration: "time", tabledef.Timestamp: "datetime", tabledef.TimestampTZ: "datetime",
	tabledef.Text: "text", tabledef.UUID: "text", tabledef.JSON: "text", tabledef.JSONText: "text",
	tabledef.Enum: "text", tabledef.Set: "text", tabledef.Array: "text", tabledef.Other: "text",
}

// ColumnTypes maps the columns of a definition to declared types.
func (dialect) ColumnTypes(_ context.Context, _ *sink.Session, def *tabledef.Table) ([]string, error) {
	types := make([]string, len(def.Columns))
	for i, c := range def.Columns {
		t := c.Type
		declared, known := mirrorTypes[t.Kind]
		switch {
		case !known:
			return nil, fmt.Errorf("column %s has the unknown kind of type %q; upgrade this node", c.Name, t.Kind)
		case t.Kind == tabledef.Int && t.Unsigned && t.Bits >= 64:
			declared = untyped
		case t.Kind == tabledef.Decimal && t.Precision > 0 && t.Scale >= 0 &&
			(t.Precision <= sqlitetable.ExactDigits || t.Scale == 0 && t.Precision <= integerDigits):
			declared = fmt.Sprintf("decimal(%d,%d)", t.Precision, t.Scale)
		}
		types[i] = declared
	}
	return types, nil
}
