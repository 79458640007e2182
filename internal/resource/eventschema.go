package resource

// EventSchema defines the payload structure of one event type in a topic, with all its versions and the migrations
// between them.
type EventSchema struct {
	// Topic is the topic that the schema applies to.
	Topic string `json:"topic"`
	// Type is the event type.
	Type string `json:"type"`
	// Aliases lists former names of the type. Events with one of these names are treated as this type.
	Aliases []string `json:"aliases,omitempty"`
	// Mode determines what happens to an event that violates the schema. With `observe`, the event is stored and the
	// violation is counted. With `enforce`, the event is rejected.
	Mode string `json:"mode,omitempty" enum:"observe,enforce" default:"observe"`
	// Compatibility restricts how you can edit a version that already has events. With `backward`, the new definition
	// must accept all data that the old one accepted. `full` also rejects edits that allow values which existing
	// consumers do not expect, such as a wider type or a new enum value.
	Compatibility string `json:"compatibility,omitempty" enum:"backward,full" default:"backward"`
	// Versions maps each schema_version number to its definition. Version 0 applies to events without a schema_version.
	// Each version needs exactly one of json, proto and descriptors.
	Versions map[string]SchemaVersion `json:"versions"`
}

// SchemaVersion defines one version of a schema, as a JSON Schema or a Protobuf message.
type SchemaVersion struct {
	// JSON is an inline JSON Schema, or @ followed by a file name, such as "@order.json".
	JSON Document `json:"json,omitempty"`
	// Refs holds the documents that the JSON Schema references, keyed by name. `gesta apply` fills in this field for
	// you.
	Refs map[string]Document `json:"refs,omitempty"`
	// Proto is the content of a .proto file, or @ followed by a file name, such as "@shop/orders.proto". Gesta compiles
	// the file and stores the result in the field `descriptors`.
	Proto string `json:"proto,omitempty"`
	// Descriptors is a base64-encoded google.protobuf.FileDescriptorSet, or @ followed by the name of a file that
	// contains one.
	Descriptors string `json:"descriptors,omitempty"`
	// Message is the fully qualified Protobuf message name. It is required with proto or descriptors.
	Message string `json:"message,omitempty"`
	// Migrate converts data from the previous version to this one on read (upcasting). Stored events do not change.
	Migrate *Migration `json:"migrate,omitempty"`
}

// Migration converts data from the previous version of a schema. Its expressions see the event with the previous
// version's data.
type Migration struct {
	// Set maps field paths to expressions. For example, {buyer: data.customer} copies the field customer to buyer. If
	// an expression refers to a field that the event lacks, the target field is left unchanged.
	Set map[string]Expression `json:"set,omitempty"`
	// Drop lists the paths of the fields to remove.
	Drop []string `json:"drop,omitempty"`
	// Data is an expression that computes the whole new payload. It cannot be combined with set or drop.
	Data Expression `json:"data,omitempty"`
}
