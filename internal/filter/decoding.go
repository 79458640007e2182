package filter

import (
	"encoding/base64"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

// base64Decode returns the bytes that a string encodes. It preserves null, so that it can fill a nullable column.
func base64Decode(args []ref.Val) ref.Val {
	switch v := args[0].(type) {
	case types.Null:
		return v
	case types.String:
		raw, err := base64.StdEncoding.DecodeString(string(v))
		if err != nil {
			return types.NewErr("the string is not valid base64")
		}
		return types.Bytes(raw)
	}
	return types.NoSuchOverloadErr()
}

// parseJSON returns the value of the JSON document in a string.
func parseJSON(args []ref.Val) ref.Val {
	v, err := decode([]byte(stringAt(args, 0)))
	if err != nil {
		return types.NewErr("the string is not valid JSON")
	}
	return types.DefaultTypeAdapter.NativeToValue(v)
}

// parseSteps charges one step for each byte, because a document can have nearly as many elements.
func parseSteps(args []ref.Val) uint64 { return uint64(len(stringAt(args, 0))) }
