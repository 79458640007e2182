package document

import (
	"encoding/json"
	"strings"
)

// Type is the document of a type.
type Type struct {
	SchemaType, Schema string
	// Validate is set if proposals must conform to Schema, which is then a JSON Schema.
	Validate bool
	// Migration is set if the document declares how earlier versions relate to this one, and Transform if it does so
	// with a jq program. Gesta does not run the program.
	Migration, Transform bool
}

func readType(head, migration *section) *Type {
	head.required("name")
	head.text("entityKind")
	head.text("discriminator")
	t := &Type{SchemaType: head.text("schemaType"), Schema: head.verbatim("schema"), Transform: migration.verbatim("transform") != ""}
	none := migration.boolean("none")
	if t.Migration = none || t.Transform; none && t.Transform {
		migration.fail("none", "cannot be combined with transform")
	}
	validate := head.count("validate")
	var object map[string]json.RawMessage
	switch t.Validate = validate == 1; {
	case validate > 1:
		head.fail("validate", "is %d; it must be 0 or 1", validate)
	case !t.Validate:
	case strings.EqualFold(t.SchemaType, "Protobuf"):
		head.fail("schemaType", "is Protobuf, which cannot be validated in this mode; apply a Gesta schema with `proto` instead")
	case head.oneOf("schemaType", "JSONSchema") == "":
	case json.Unmarshal([]byte(t.Schema), &object) != nil || object == nil:
		head.fail("schema", "must contain a JSON Schema object, because validate is 1")
	}
	return t
}
