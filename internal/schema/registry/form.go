package registry

import (
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/schema"
)

// jsonForm and messageForm implement Form for JSON Schemas and Protobuf messages.
type (
	jsonForm    struct{ *schema.JSON }
	messageForm struct{ *schema.Message }
)

// checkForm validates the data and content type of an event of the given type against a form.
func checkForm(f Form, typ []byte, contentType string, data []byte) *schema.Violation {
	return schema.Guard(func() *schema.Violation {
		contentType, data := payloadFor(f, typ, contentType, data)
		return validate(f, contentType, data)
	})
}

func validate(f Form, contentType string, data []byte) *schema.Violation {
	switch _, text := f.(jsonForm); {
	case contentType == "":
	case text && !jsondata.IsType(contentType):
		return &schema.Violation{Field: "content_type", Rule: "must be a JSON media type, because the schema is a JSON Schema"}
	case !text && isObject(contentType, data):
		if _, wrong := f.(messageForm).FromJSON(data); wrong != nil {
			return wrong
		}
		return &schema.Violation{Field: "data", Rule: "is JSON, but the schema describes a Protobuf message; send it as " +
			"application/protobuf, or use a JSON Schema for this type"}
	case !text && !isProtobuf(contentType):
		return &schema.Violation{Field: "content_type", Rule: "must be application/protobuf, because the schema describes a Protobuf message"}
	}
	return f.Check(data)
}

// isProtobuf reports whether a content type is one of the common Protobuf media types.
func isProtobuf(contentType string) bool {
	media, _, _ := strings.Cut(contentType, ";")
	switch strings.ToLower(strings.TrimSpace(media)) {
	case "application/protobuf", "application/x-protobuf", "application/vnd.google.protobuf":
		return true
	}
	return false
}

// versionPath returns the path of a version in a schema resource.
func versionPath(version uint32) string { return "versions." + strconv.FormatUint(uint64(version), 10) }

func join(location, more string) string {
	if more == "" {
		return location
	}
	return location + "." + more
}
