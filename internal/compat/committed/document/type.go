package document

import (
	"encoding/json"
	"strings"
)

// Type is the document of a type.
type Type struct {
	SchemaType, Schema string
	// EntityKind and Discriminator, a JSONPath, are not validated.
	EntityKind, Discriminator string
	// Validate is set if proposals must conform to Schema. That is then a .proto file if Protobuf is set, and otherwise a
	// JSON Schema.
	Validate, Protobuf bool
	// Migration is set if the document declares how the previous version relates to this one.
	Migration bool
	// Transform is the jq program that converts the previous version's data, and Sample an input that it must accept.
	Transform, Sample string
}

func readType(head, migration *section) *Type {
	head.required("name")
	t := &Type{
		EntityKind: strings.ToLower(head.text("entityKind")), Discriminator: head.text("discriminator"),
		SchemaType: head.text("schemaType"), Schema: head.verbatim("schema"), Transform: migration.verbatim("transform"),
	}
	switch sample := migration.value("validateAgainst").(type) {
	case nil:
	case string:
		t.Sample = sample
	default: // a table, which stored documents may have
		text, _ := json.Marshal(sample)
		t.Sample = string(text)
	}
	none := migration.boolean("none")
	if t.Migration = none || t.Transform != ""; none && t.Transform != "" {
		migration.fail("none", "cannot be combined with transform")
	}
	validate := head.count("validate")
	var object map[string]json.RawMessage
	switch t.Validate = validate == 1; {
	case validate > 1:
		head.fail("validate", "is %d; it must be 0 or 1", validate)
	case !t.Validate:
	case head.oneOf("schemaType", "JSONSchema", "Protobuf") == "Protobuf":
		t.Protobuf = true
	case json.Unmarshal([]byte(t.Schema), &object) != nil || object == nil:
		head.fail("schema", "must contain a JSON Schema object, because validate is 1")
	}
	return t
}

// IsSameVersion reports whether posting one type after the other keeps the version number.
func (d *Document) IsSameVersion(other *Document) bool {
	a, b := d.Type, other.Type
	return d.Name == other.Name && a.Schema == b.Schema && a.SchemaType == b.SchemaType && a.Validate == b.Validate
}
