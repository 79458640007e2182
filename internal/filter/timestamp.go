package filter

import (
	"cel.dev/cel-go/common/decls"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"github.com/gesta-db/gesta/internal/base/text/timetext"
)

// toTimestamp is the library's conversion, but also accepts a time with a zone name.
func toTimestamp(args ...ref.Val) ref.Val {
	switch v := args[0].(type) {
	case types.String:
		return types.String(timetext.WithoutZoneName(string(v))).ConvertToType(types.TimestampType)
	case types.Int, types.Timestamp:
		return v.ConvertToType(types.TimestampType)
	}
	return decls.MaybeNoSuchOverload(overloads.TypeConvertTimestamp, args...)
}
