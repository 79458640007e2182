package sqlitetable

import (
	"math"
	"strconv"

	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// TextOf returns the text of a stored value.
func TextOf(cell any) []byte {
	switch cell := cell.(type) {
	case int64:
		return strconv.AppendInt(nil, cell, 10)
	case float64:
		switch size := math.Abs(cell); {
		case math.IsInf(cell, 1):
			return []byte("Infinity")
		case math.IsInf(cell, -1):
			return []byte("-Infinity")
		case size != 0 && (size < 1e-6 || size >= 1e21):
			return strconv.AppendFloat(nil, cell, 'e', -1, 64)
		}
		return strconv.AppendFloat(nil, cell, 'f', -1, 64)
	case string:
		return []byte(cell)
	case []byte:
		return cell
	}
	return nil
}

// Decode is the inverse of Type.Encode for a captured value other than NULL.
func Decode(engine tabledef.Engine, source *tabledef.Type, cell any) tabledef.Value {
	if data, ok := cell.([]byte); ok {
		return sqltext.BytesValue(data)
	}
	if n, ok := cell.(float64); ok && source.Kind == tabledef.Decimal {
		return sqltext.ToValue(engine, source, strconv.AppendFloat(nil, n, 'f', -1, 64))
	}
	return sqltext.ToValue(engine, source, TextOf(cell))
}
