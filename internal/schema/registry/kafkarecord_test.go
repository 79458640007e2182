package registry

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
)

func TestKafkaRecordsAreReadByTheirSchema(t *testing.T) {
	const (
		proto   = `{message: Order, proto: 'syntax = "proto3"; message Order { string id = 1; int64 total = 2; }'}`
		json    = `{json: {type: object, required: [id]}}`
		prefix  = "\x00\x00\x00\x00\x07"
		message = "\n\x03o-1\x10\xf4\x03"
		decoded = `{"id":"o-1","total":500}`
	)
	for _, c := range []struct {
		name, version, typ, contentType, data string
		valid                                 bool
		forExpressions                        string
	}{
		{"plain Protobuf", proto, typeKafkaRecord, jsondata.TypeBytes, message, true, decoded},
		{"framed Protobuf", proto, typeKafkaRecord, jsondata.TypeBytes, prefix + "\x00" + message, true, decoded},
		{"framed nested message", proto, typeKafkaRecord, typeProtobuf, prefix + "\x04\x02\x00" + message, true, decoded},
		{"decoded by the source", proto, typeKafkaRecord, typeJSON, decoded, true, ""},
		{"truncated Protobuf", proto, typeKafkaRecord, jsondata.TypeBytes, message[:3], false, ""},
		{"malformed indexes", proto, typeKafkaRecord, jsondata.TypeBytes, prefix + "\x01", false, ""},
		{"framed JSON", json, typeKafkaRecord, jsondata.TypeBytes, prefix + decoded, true, ""},
		{"framed JSON without a field", json, typeKafkaRecord, jsondata.TypeBytes, prefix + "{}", false, ""},
		{"another type, Protobuf", proto, "Placed", jsondata.TypeBytes, message, false, ""},
		{"another type, JSON", json, "Placed", jsondata.TypeBytes, prefix + decoded, false, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			b, _ := newTestRegistry(t, "{kind: schema, name: order, topic: in, mode: enforce, type: "+c.typ+", versions: {0: "+c.version+
				", 1: "+strings.Replace(json, "}}", "}, migrate: {set: {sum: data.total}}}", 1)+"}}")
			if err := b.Validate("in", c.typ, 0, c.contentType, []byte(c.data)); (err == nil) != c.valid {
				t.Errorf("validation: %v", err)
			}
			e := eventwire.Event{ID: "1", Type: c.typ, ContentType: c.contentType, Data: []byte(c.data)}
			recorded := eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &e), 1, 1, []byte("in"), []byte("1"), 5)
			var v eventwire.View
			if err := eventwire.ViewRecorded(recorded, &v); err != nil {
				t.Fatal(err)
			}
			if got := string(b.Data(&v)); got != c.forExpressions {
				t.Errorf("for expressions: %q, want %q", got, c.forExpressions)
			}
			if !c.valid {
				return
			}
			if migrated, err := b.Latest(recorded, &v); err != nil || !strings.Contains(string(migrated), `"sum":500`) {
				t.Errorf("migrated: %q, %v", migrated, err)
			}
		})
	}
}
