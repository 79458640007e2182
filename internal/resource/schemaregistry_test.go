package resource

import (
	"strings"
	"testing"
)

func TestSchemaRegistrySettings(t *testing.T) {
	const (
		source = "{kind: source, name: a, topic: a, kafka: {brokers: ['k:9092'], topic: t, FIELDS}}"
		topic  = "{kind: topic, name: a, kafka: {brokers: ['k:9092'], topic: t, FIELDS}}"
		sink   = "{kind: subscription, name: a, topic: a, to: {kafka: {brokers: ['k:9092'], topic: t, FIELDS}}}"
		open   = "schema_registry: {url: 'http://r:8081'"
	)
	for _, c := range []struct{ resource, fields, problem string }{
		{source, open + ", user: a, password: {secret: p}, on_unknown_schema: continue}, decode_keys: true", ""},
		{topic, "schema_registry: {url: 'https://r/contexts/.a', token: t, tls: {ca: ca.pem}}", ""},
		{sink, open + "}, value_schema: {format: avro, definition: '\"int\"'}", ""},
		{source, "schema_registry: {url: 'r:8081'}", "kafka.schema_registry.url must be an http or https URL"},
		{source, "schema_registry: {url: 'http://a:b@r'}", "must not contain credentials"},
		{source, open + ", tls: {}}", "tls requires an https URL"},
		{source, open + ", user: a}", "user and password must be set together"},
		{source, open + ", user: a, password: b, token: c}", "token cannot be combined"},
		{source, "decode_keys: true", "kafka.decode_keys requires schema_registry"},
		{sink, "value_schema: {subject: s}", "to.kafka.value_schema requires schema_registry"},
		{sink, open + "}, value_schema: {format: avro}", "both format and definition"},
		{sink, open + "}, value_schema: {format: json, definition: '{}', version: 1}", "version cannot be combined"},
		{sink, open + ", on_unknown_schema: stop}", "applies only to sources"},
		{sink, open + "}, cloudevents: structured", "cannot be combined with structured"},
	} {
		_, err := Read(File{Name: "a.yaml", Text: []byte(strings.Replace(c.resource, "FIELDS", c.fields, 1))})
		if (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%s: %v", c.fields, err)
		}
	}
}

// TestRedactedPasswordRequiresSameRegistry checks that changing the registry's URL requires the password.
func TestRedactedPasswordRequiresSameRegistry(t *testing.T) {
	for _, credential := range []string{"user: ann, password: wOnder", "token: wOnder"} {
		text := "{kind: source, name: a, topic: a, kafka: {brokers: ['k:9092'], topic: t, schema_registry: {url: 'http://r', " + credential + "}}}"
		full := read(t, text)[0]
		if shown := Redact(full.Kind, full.Spec); strings.Contains(string(shown), "wOnder") {
			t.Errorf("not redacted: %s", shown)
		}
		for old, refused := range map[string]bool{"k:9092": false, "http://r": true} {
			_, problems := read(t, strings.NewReplacer("wOnder", "'***'", old, old+"1").Replace(text))[0].RestoreSecrets(full.Spec)
			if err := problems.Err(); (err != nil) != refused {
				t.Errorf("after changing %s: %v", old, err)
			}
		}
	}
}
