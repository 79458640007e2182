package schemas

import (
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/schema"
)

// asJSON and asMessage are forms, with the content types that they are for.
type (
	asJSON    struct{ *schema.JSON }
	asMessage struct{ *schema.Message }
)

// misfit holds data of a content type against a form.
func misfit(f Form, contentType string, data []byte) *schema.Misfit {
	return schema.Guard(func() *schema.Misfit { return validate(f, contentType, data) })
}

func validate(f Form, contentType string, data []byte) *schema.Misfit {
	switch _, text := f.(asJSON); {
	case contentType == "":
	case text && !jsondata.IsType(contentType):
		return &schema.Misfit{Field: "content_type", Rule: "is not that of JSON, which the schema describes"}
	case !text && isObject(contentType, data):
		if _, wrong := f.(asMessage).FromJSON(data); wrong != nil {
			return wrong
		}
		return &schema.Misfit{Field: "data", Rule: "is JSON, and the schema describes a Protobuf message: write its bytes as " +
			"application/protobuf, or describe the type by a JSON Schema"}
	case !text && !isProtobuf(contentType):
		return &schema.Misfit{Field: "content_type", Rule: "is not application/protobuf, which the schema describes"}
	}
	return f.Check(data)
}

// isProtobuf reports whether a content type is one of those in use for Protobuf.
func isProtobuf(contentType string) bool {
	media, _, _ := strings.Cut(contentType, ";")
	switch strings.ToLower(strings.TrimSpace(media)) {
	case "application/protobuf", "application/x-protobuf", "application/vnd.google.protobuf":
		return true
	}
	return false
}

// placeOf is a version's place in its declaration.
func placeOf(version uint32) string { return "versions." + strconv.FormatUint(uint64(version), 10) }

func join(place, more string) string {
	if more == "" {
		return place
	}
	return place + "." + more
}
