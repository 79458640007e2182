package kafka

import (
	"errors"
	"net/http"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/kafka/confluent"
	"github.com/gesta-db/gesta/internal/connector/kafka/confluent/registrytest"
	"github.com/gesta-db/gesta/internal/subscription"
)

const (
	orderSchema = `{"type":"record","name":"Order","fields":[{"name":"total","type":"long"}]}`
	jsonOrder   = `{"total":9007199254740993}`
	avroOrder   = "\x00\x00\x00\x00\x01\x82\x80\x80\x80\x80\x80\x80\x20"
)

// encoded returns the record that a sink with a schema registry writes for an event.
func encoded(t *testing.T, r *registrytest.Registry, declared string, e subscription.Event) (*kgo.Record, error) {
	t.Helper()
	s := (&testBroker{t: t, address: "k:9092"}).txSink(declared + ", schema_registry: {url: '" + r.URL + "'}")
	records, err := s.builder.records([]subscription.Event{e}, 0, now)
	if err != nil {
		t.Fatal(err)
	}
	return records[0], s.encode(t.Context(), records)
}

func TestValuesAreEncoded(t *testing.T) {
	r := registrytest.Start(t)
	r.Add(registrytest.Schema{Subject: "orders-value", Text: orderSchema})
	ingested := map[string]string{kafka.SchemaIDName: "7", kafka.SchemaTypeName: "Old", kafka.HeadersName: `[["` + confluent.ValueHeader + `","old"]]`}
	for name, c := range map[string]struct {
		declared string
		event    eventwire.Event
	}{
		"JSON":        {"", eventwire.Event{ContentType: jsondata.TypeJSON, Data: []byte(jsonOrder), Metadata: ingested}},
		"framed JSON": {"", eventwire.Event{ContentType: jsondata.TypeBytes, Data: []byte("\x00\x00\x00\x00\x07" + jsonOrder)}},
		"Protobuf":    {"", eventwire.Event{ContentType: "application/protobuf", Data: []byte("\x08\x01")}},
		"expression":  {", data: data.order", eventwire.Event{ContentType: jsondata.TypeJSON, Data: []byte(`{"order":` + jsonOrder + `}`)}},
	} {
		c.event.Type = "Placed"
		e := newEvent(t, 1, c.event, "k")
		if name == "Protobuf" {
			e.View.JSON = func(*eventwire.View) []byte { return []byte(jsonOrder) }
		}
		got, err := encoded(t, r, "topic: orders"+c.declared, e)
		if err != nil || string(got.Value) != avroOrder || header(got, "content-type") != jsondata.TypeBytes || header(got, confluent.ValueHeader) != "" {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
	if got, err := encoded(t, r, "topic: orders", newEvent(t, 1, eventwire.Event{Type: kafka.TombstoneType}, "k")); err != nil || got.Value != nil {
		t.Errorf("tombstone: %+v, %v", got, err)
	}
}

func TestEncodingFaults(t *testing.T) {
	r := registrytest.Start(t)
	r.Add(registrytest.Schema{Subject: "orders-value", Text: orderSchema})
	expect := func(declared, data string, want subscription.Fault) {
		t.Helper()
		_, err := encoded(t, r, declared, newEvent(t, 1, eventwire.Event{Type: "Placed", Data: []byte(data)}, "k"))
		if f := (*subscription.Failure)(nil); !errors.As(err, &f) || f.Fault != want {
			t.Errorf("%s, %q: %#v; want fault %v", declared, data, err, want)
		}
	}
	expect("topic: orders", `{"total":1.5}`, subscription.FaultEvent)
	expect("topic: orders", "\xff", subscription.FaultEvent)
	expect("topic: orders", "", subscription.FaultEvent)
	expect("topic: other", jsonOrder, subscription.FaultSink)
	expect("topic: 'orders.{key}'", jsonOrder, subscription.FaultEvent)
	expect("topic: 'orders.{key}', value_schema: {subject: other}", jsonOrder, subscription.FaultSink)
	r.Fail(http.StatusServiceUnavailable)
	expect("topic: 'orders.{key}'", jsonOrder, subscription.FaultSink)
}

// TestSinksWriteEncodedValues checks both sinks against a broker.
func TestSinksWriteEncodedValues(t *testing.T) {
	k, r, topic := sharedBroker(t), registrytest.Start(t), uniqueTopic()
	declared := "topic: " + topic + ", partitions: 1, schema_registry: {url: '" + r.URL + "'}, value_schema: {format: avro, definition: '" + orderSchema + "'}"
	s := k.open(declared)
	s.commit(testEvent{"Placed", "a", jsonOrder})
	plain, err := Open(k.subscription(declared+", exactly_once: false"), plainText, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Sink.Close()
	if err := plain.Sink.Deliver(t.Context(), s.events(testEvent{"Placed", "b", jsonOrder})); err != nil {
		t.Fatal(err)
	}
	if got := texts(k.records(topic)); got != "a="+avroOrder+" b="+avroOrder {
		t.Errorf("%q", got)
	}
}
