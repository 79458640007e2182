package kafka

import (
	"maps"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka"
)

func TestCloudEventConversion(t *testing.T) {
	const envelope = `{"specversion":"1.0","id":"7","source":"/shop","type":"Signed",` + "\n" + `"subject":"42.pdf","actor":"ada","data":{"n":1.50}}`
	binary := func(more ...string) []kgo.RecordHeader {
		return headers(append([]string{"ce_specversion", "1.0", "ce_id", "7", "ce_source", "/shop", "ce_type", "Paid"}, more...)...)
	}
	structured := headers("Content-Type", "application/CloudEvents+json; charset=UTF-8")
	type metadata = map[string]string
	for _, c := range []struct {
		name      string
		headers   []kgo.RecordHeader
		value     []byte
		typ, data string
		want      metadata
	}{
		{"subject is the key", binary("ce_subject", "a"), []byte("1"), "Paid", "1", nil},
		{"other subject", binary("ce_subject", "42.pdf"), []byte("1"), "Paid", "1", metadata{kafka.SubjectName: "42.pdf"}},
		{"null value", binary(), nil, "Paid", "", metadata{kafka.TombstoneName: "true"}},
		{"empty value", binary(), []byte{}, "Paid", "", nil},
		{"structured", structured, []byte(envelope), "Signed", `{"n":1.50}`, metadata{kafka.SubjectName: "42.pdf", "actor": "ada"}},
		{"structured with base64", structured, []byte(`{"specversion":"1.0","source":"/","type":"T","data_base64":"/w=="}`), "T", "\xff", nil},
		{"malformed structured", structured, []byte(`{"type":"T"}`), typeRecord, `{"type":"T"}`, nil},
		{"structured tombstone", structured, nil, kafka.TombstoneType, "", nil},
		{"no content type", nil, []byte(envelope), typeRecord, envelope, nil},
		{"append whose data is a CloudEvent", append(binary("ce_gestaexpects", "0"), structured...), []byte(envelope), "Paid", envelope, nil},
	} {
		e, _ := (&converter{}).event(&kgo.Record{Key: []byte("a"), Value: c.value, Headers: c.headers})
		got := metadataOf(&e)
		delete(got, metaOffset)
		delete(got, metaPartition)
		if e.Key != "a" || e.Type != c.typ || string(e.Data) != c.data || !maps.Equal(got, c.want) {
			t.Errorf("%s: got %s %s %q with metadata %v", c.name, e.Key, e.Type, e.Data, got)
		}
	}
}
