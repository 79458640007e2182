package mysqltable

import (
	"bytes"
	"strconv"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// SelectExpression returns the expression that reads a column without loss.
func SelectExpression(c *sqltable.Column) string {
	switch t := TypeOf(c); {
	case t.kind == tabledef.Float:
		return c.Quoted + " * 1e0"
	case t.Name == "bit" || t.Name == "year" || t.Zerofill:
		return c.Quoted + " + 0"
	}
	return c.Quoted
}

// Decode converts the result of SelectExpression to a value. It may share memory with cell.
func (t *Type) Decode(engine tabledef.Engine, source *tabledef.Type, cell []byte) tabledef.Value {
	switch {
	case cell == nil:
		return nil
	case t.kind == tabledef.Bytes && source.Kind == tabledef.Bytes:
		return sqltext.BytesValue(cell)
	case t.kind == tabledef.Float:
		n, _ := strconv.ParseFloat(string(cell), 64)
		format := byte('f')
		if size := max(n, -n); size != 0 && (size < 1e-6 || size >= 1e21) {
			format = 'e'
		}
		cell = strconv.AppendFloat(nil, n, format, -1, t.FloatBits())
	case t.kind == tabledef.Timestamp && source.Kind == tabledef.Date:
		cell = bytes.TrimSuffix(sqltext.TrimFraction(cell), []byte(" 00:00:00"))
	}
	return sqltext.ToValue(engine, source, cell)
}
