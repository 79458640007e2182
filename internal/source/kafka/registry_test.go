package kafka

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/kafka/confluent"
	"github.com/gesta-db/gesta/internal/connector/kafka/confluent/registrytest"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

const (
	orderSchema  = `{"type":"record","name":"shop.Order","fields":[{"name":"total","type":"long"}]}`
	orderPrefix  = "\x00\x00\x00\x00\x01"
	avroOrder    = orderPrefix + "\xe8\x07"
	decodedOrder = `{"total":500}`
)

// startRegistry returns a registry in which schema 1 is an order and schema 2 is a string.
func startRegistry(t *testing.T) *registrytest.Registry {
	r := registrytest.Start(t)
	r.Add(registrytest.Schema{Subject: "order", Text: orderSchema})
	r.Add(registrytest.Schema{Subject: "text", Text: `"string"`})
	return r
}

// fetchedFeed returns a feed that has fetched the given records, without a broker.
func fetchedFeed(t *testing.T, of *resource.KafkaSource, backed bool, records ...*kgo.Record) *feed {
	l := limits.Default()
	at := source.Environment{Limits: &l}
	if backed {
		at.Backing = &resource.KafkaTopic{KafkaCluster: of.KafkaCluster}
	}
	o, err := New(at, &resource.Source{Topic: "in", Kafka: of}, plainText)
	must(t, err)
	for i, r := range records {
		r.Offset = int64(i)
	}
	f := &feed{connector: o, converter: converter{target: "in"}, fetched: records, at: checkpoint{Partitions: map[int32]*partitionPos{0: positionAt(0)}}}
	f.state.begin(&f.at, &extent{})
	return f
}

func withRegistry(r *registrytest.Registry) *resource.KafkaSource {
	return &resource.KafkaSource{KafkaCluster: resource.KafkaCluster{SchemaRegistry: &resource.SchemaRegistry{URL: r.URL}}}
}

func recordOf(key, value string, headers ...string) *kgo.Record {
	r := &kgo.Record{Key: []byte(key), Value: []byte(value)}
	for pair := range slices.Chunk(headers, 2) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: pair[0], Value: []byte(pair[1])})
	}
	return r
}

func extraMetadataOf(e *source.Event, name string) string {
	for _, p := range e.ExtraMetadata {
		if p.Name == name {
			return p.Value
		}
	}
	return ""
}

func TestRegistryRecordsAreDecoded(t *testing.T) {
	r := startRegistry(t)
	attributes := []string{"ce_specversion", "1.0", "ce_id", "1", "ce_source", "s", "ce_type", "Placed", "content-type", "application/avro"}
	const textKey = "\x00\x00\x00\x00\x02\x06o-1"
	for name, c := range map[string]struct {
		record         *kgo.Record
		keys, backed   bool
		key, typ, data string
	}{
		"prefix":         {record: recordOf("k", avroOrder), key: "k", typ: typeRecord, data: decodedOrder},
		"header":         {record: recordOf("k", "\xe8\x07", confluent.ValueHeader, orderPrefix), key: "k", typ: typeRecord, data: decodedOrder},
		"CloudEvent":     {record: recordOf("k", avroOrder, attributes...), key: "k", typ: "Placed", data: decodedOrder},
		"backed topic":   {record: recordOf("k", avroOrder), backed: true, key: "k", typ: typeRecord, data: decodedOrder},
		"append":         {record: recordOf("k", avroOrder, append(attributes, "ce_"+kafka.ExpectedRevisionName, "any")...), backed: true, key: "k", typ: "Placed", data: avroOrder},
		"plain JSON":     {record: recordOf("k", "{}"), keys: true, key: "k", typ: typeRecord, data: "{}"},
		"key as is":      {record: recordOf(textKey, "{}"), key: kafka.StreamKey([]byte(textKey), 0), typ: typeRecord, data: "{}"},
		"record key":     {record: recordOf(avroOrder, "{}"), keys: true, key: decodedOrder, typ: typeRecord, data: "{}"},
		"tombstone, key": {record: &kgo.Record{Key: []byte(textKey)}, keys: true, key: "o-1", typ: kafka.TombstoneType},
	} {
		of := withRegistry(r)
		of.DecodeKeys = c.keys
		f := fetchedFeed(t, of, c.backed, c.record)
		sum := checksum(c.record)
		b, err := f.Next(t.Context())
		must(t, err)
		e := &b.Events[0]
		if e.Key != c.key || e.Type != c.typ || string(e.Data) != c.data || f.at.Partitions[0].Checksum != sum || len(f.Status().Warnings) > 0 {
			t.Errorf("%s: %+v", name, e)
		}
		if c.data == decodedOrder && (e.ContentType != jsondata.TypeJSON || extraMetadataOf(e, kafka.SchemaIDName) != "1" ||
			extraMetadataOf(e, kafka.SchemaTypeName) != "shop.Order" || extraMetadataOf(e, kafka.HeadersName) != "") {
			t.Errorf("%s: attributes %+v", name, e)
		}
	}
}

func TestUndecodableRecordsAreRefused(t *testing.T) {
	of := withRegistry(startRegistry(t))
	of.SchemaRegistry.OnUnknownSchema = "continue"
	values := []string{avroOrder[:6], "\x00\x00\x00\x00\x09x", avroOrder}
	b, err := fetchedFeed(t, of, false, recordOf("k", values[0]), recordOf("k", values[1]), recordOf("k", values[2])).Next(t.Context())
	if err != nil || len(b.Events) != 3 || string(b.Events[2].Data) != decodedOrder {
		t.Fatalf("%+v, %v", b, err)
	}
	for i, reason := range []string{"data.total is truncated", "Schema not found"} {
		var placeholder struct {
			Reason string
			Value  []byte
		}
		must(t, json.Unmarshal(b.Events[i].Data, &placeholder))
		if b.Events[i].Type != tabledef.ChangeRefused || !strings.Contains(placeholder.Reason, reason) || string(placeholder.Value) != values[i] {
			t.Errorf("%s: %s", b.Events[i].Type, b.Events[i].Data)
		}
	}
}

func TestSourceWaitsForItsSchema(t *testing.T) {
	for _, outage := range []bool{true, false} {
		r := registrytest.Start(t)
		of := withRegistry(r)
		if outage {
			r.Fail(http.StatusServiceUnavailable)
			of.SchemaRegistry.OnUnknownSchema = "continue" // does not apply to an outage
		}
		f := fetchedFeed(t, of, false, recordOf("k", "{}"), recordOf("k", avroOrder))
		if b, err := f.Next(t.Context()); err != nil || len(b.Events) != 1 {
			t.Fatalf("the earlier record: %+v, %v", b, err)
		}
		_, readErr := f.Next(t.Context())
		_, openErr := f.connector.Open(t.Context(), nil)
		for _, err := range []error{readErr, openErr} {
			var stopped *source.StopError
			if err == nil || !strings.Contains(err.Error(), "offset 1 of partition 0") || errors.As(err, &stopped) == outage || f.at.Partitions[0].Next != 1 {
				t.Fatalf("outage %v: %v", outage, err)
			}
		}
		r.Intercept(nil)
		r.Add(registrytest.Schema{Text: orderSchema})
		must(t, f.connector.registry.ready(t.Context()))
		if b, err := f.Next(t.Context()); err != nil || len(b.Events) != 1 || string(b.Events[0].Data) != decodedOrder {
			t.Fatalf("afterwards: %+v, %v", b, err)
		}
	}
}

func TestWarningWithoutRegistry(t *testing.T) {
	f := fetchedFeed(t, &resource.KafkaSource{}, false, recordOf("k", avroOrder), recordOf("k", "\xe8\x07", confluent.ValueHeader, orderPrefix),
		recordOf("k", orderPrefix+"{}"), recordOf("k", "\x00\x00\x00\x00\x00\x00\x01\xf4"), recordOf("k", "text"))
	b, err := f.Next(t.Context())
	if err != nil || string(b.Events[0].Data) != avroOrder {
		t.Fatalf("%+v, %v", b, err)
	}
	stored, err := parseCheckpoint(source.Checkpoint(b.Patch))
	must(t, err)
	var reopened feedState
	reopened.begin(&stored, &extent{})
	for _, status := range []source.FeedStatus{f.Status(), reopened.status(false)} {
		if !slices.Equal(status.Warnings, []string{undecodedWarning(2)}) {
			t.Errorf("%q", status.Warnings)
		}
	}
}
