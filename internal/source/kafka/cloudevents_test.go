package kafka

import (
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/resource"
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
		delete(got, kafka.OffsetName)
		delete(got, kafka.PartitionName)
		if e.Key != "a" || e.Type != c.typ || string(e.Data) != c.data || !maps.Equal(got, c.want) {
			t.Errorf("%s: got %s %s %q with metadata %v", c.name, e.Key, e.Type, e.Data, got)
		}
	}
}

// structuredRecord returns a record with a CloudEvent of the type Signed in structured mode.
func structuredRecord(more ...string) *kgo.Record {
	return &kgo.Record{
		Key: []byte("a"), Value: []byte(`{"specversion":"1.0","id":"7","source":"/shop","type":"Signed","data":1}`),
		Headers: headers(append(more, "content-type", "application/cloudevents+json")...),
	}
}

func TestStructuredCloudEventIsKept(t *testing.T) {
	for want, r := range map[string]*kgo.Record{
		typeRecord: structuredRecord(),
		"Paid":     structuredRecord("ce_specversion", "1.0", "ce_id", "7", "ce_source", "/shop", "ce_type", "Paid"),
	} {
		if e, _ := (&converter{keep: true}).event(r); e.Type != want || string(e.Data) != string(r.Value) {
			t.Errorf("got %s %s, want %s with the record's value", e.Type, e.Data, want)
		}
	}
}

func TestWarningAboutUnwrappedCloudEvents(t *testing.T) {
	for _, c := range []struct {
		setting, subscription string
		record                *kgo.Record
		warns                 bool
	}{
		{"", `{"topic":"in","types":["KafkaRecord"]}`, structuredRecord(), true},
		{"", `{"topic":"i*","where":"type == 'KafkaRecord'"}`, structuredRecord(), true},
		{"", `{"topic":"in","types":["KafkaRecord"]}`, &kgo.Record{Value: []byte("1")}, false},
		{"", `{"topic":"other","types":["KafkaRecord"]}`, structuredRecord(), false},
		{"", `{"topic":"in"}`, structuredRecord(), false},
		{"unwrap", `{"topic":"in","types":["KafkaRecord"]}`, structuredRecord(), false},
	} {
		o := &Connector{target: "in", structured: c.setting, maxEvents: 1, resources: func(string) ([]resource.Resource, uint64, <-chan struct{}) {
			return []resource.Resource{{Name: "totals", Versions: []resource.Version{{Spec: []byte(c.subscription)}}}}, 0, nil
		}}
		g := batchBuilder{feed: &feed{connector: o}}
		e, foreign := g.converter.event(c.record)
		g.add(c.record, e, foreign)
		if got := strings.Join(o.unwrapWarnings(), ""); strings.HasPrefix(got, "subscription totals selects") != c.warns {
			t.Errorf("%q, %s: the warning is %q", c.setting, c.subscription, got)
		}
	}
}
