package resource

// Descriptors describes the Protobuf messages of the topic with the same name, so that its events and states can be
// read as JSON. It validates nothing. Schemas and the descriptors of handlers take precedence. Set exactly one of the
// fields.
type Descriptors struct {
	// Proto is the content of a .proto file, or @ followed by a file name. Gesta compiles the file with its imports, and
	// stores the result in the field `descriptors`.
	Proto string `json:"proto,omitempty"`
	// Descriptors is a base64-encoded google.protobuf.FileDescriptorSet, or @ followed by the name of a file that
	// contains one. Comments, services and custom options are removed, and the rest can have up to 256 KiB in base64.
	Descriptors string `json:"descriptors,omitempty"`
}

func (d *Descriptors) setDefaults() {}

func (d *Descriptors) check(report reportFunc) {
	if (d.Proto == "") == (d.Descriptors == "") {
		report("", `needs exactly one of proto and descriptors, for example descriptors: "@app.binpb"`)
	}
}
