package resource

import (
	"net/url"
	"strings"
)

// SchemaRegistry holds the connection settings for a schema registry that implements Confluent's REST API.
type SchemaRegistry struct {
	// URL is the registry's base URL, such as https://registry:8081.
	URL string `json:"url"`
	// User is the user name or API key for basic authentication. It requires password.
	User string `json:"user,omitempty"`
	// Password is the password or API secret, preferably given as a secret. It is read again for every request.
	Password Text `json:"password,omitzero"`
	// Token is a bearer token, as an alternative to user and password. It is read again for every request.
	Token Text `json:"token,omitzero"`
	// TLS sets the CA and the client certificate for an https URL. Default: the system roots, and no certificate.
	TLS *KafkaTLS `json:"tls,omitempty"`
	// OnUnknownSchema is the action to take if the registry does not have a record's schema, or Gesta cannot compile
	// it. `stop` waits until the schema is available. `continue` stores a gesta.refused event in place of the record.
	// It does not apply to sinks. Default: stop.
	OnUnknownSchema string `json:"on_unknown_schema,omitempty" enum:"stop,continue"`
}

// ValueSchema selects the schema with which a Kafka sink encodes record values.
type ValueSchema struct {
	// Subject is the subject in the schema registry. Default: the Kafka topic's name followed by -value.
	Subject string `json:"subject,omitempty"`
	// Version is the version of the subject. Default: the latest version.
	Version int `json:"version,omitempty" min:"1" max:"2147483647"`
	// Format is the format of definition.
	Format string `json:"format,omitempty" enum:"avro,protobuf,json"`
	// Definition is the text of a schema, which Gesta registers under the subject. It requires format and cannot be
	// combined with version. Default: the subject must already exist.
	Definition string `json:"definition,omitempty"`
	// Message is the fully qualified name of the message in a Protobuf schema. Default: the first message.
	Message string `json:"message,omitempty"`
}

func (r *SchemaRegistry) check(at string, report reportFunc) {
	if r == nil {
		return
	}
	at += "schema_registry."
	switch u, err := url.Parse(r.URL); {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.RawQuery != "" || u.Fragment != "":
		report(at+"url", "must be an http or https URL without a query, for example https://registry:8081")
	case u.User != nil:
		report(at+"url", "must not contain credentials; use the fields user and password")
	case r.TLS != nil && u.Scheme != "https":
		report(at+"tls", "requires an https URL")
	}
	switch password := r.Password != (Text{}); {
	case password != (r.User != ""):
		report(at+"user", "and password must be set together")
	case password && r.Token != Text{}:
		report(at+"token", "cannot be combined with user and password")
	}
	if t := r.TLS; t != nil && (t.Cert == "") != (t.Key == "") {
		report(at+"tls", "must have both cert and key, or neither")
	}
}

// checkSchema validates the fields of a Kafka sink that concern the schema registry.
func (k *Kafka) checkSchema(at string, report reportFunc) {
	if r := k.SchemaRegistry; r != nil && r.OnUnknownSchema != "" {
		report(at+"schema_registry.on_unknown_schema", "applies only to sources and Kafka-backed topics")
	}
	if k.SchemaRegistry != nil && k.CloudEvents == "structured" {
		report(at+"schema_registry", "cannot be combined with structured CloudEvents, whose value is a JSON envelope")
	}
	switch s := k.ValueSchema; {
	case s == nil:
	case k.SchemaRegistry == nil:
		report(at+"value_schema", "requires schema_registry")
	case (s.Format == "") != (s.Definition == ""):
		report(at+"value_schema", "must have both format and definition, or neither")
	case s.Definition != "" && s.Version != 0:
		report(at+"value_schema.version", "cannot be combined with definition, because the registry assigns the version")
	}
}

// isRegistryCredential reports whether a field holds the password or token for a schema registry.
func isRegistryCredential(field string) bool {
	return strings.HasSuffix(field, "schema_registry.password") || strings.HasSuffix(field, "schema_registry.token")
}
