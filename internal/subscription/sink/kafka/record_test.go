package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
)

var now = time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)

// record returns the record that a sink configuration builds from an event.
func record(t *testing.T, declared string, e subscription.Event) (*kgo.Record, error) {
	t.Helper()
	s := (&testBroker{t: t, address: "k:9092"}).subscription(declared)
	s.WithState = true
	m, err := newRecordBuilder(s.To.Kafka, true)
	if err != nil {
		t.Fatal(err)
	}
	all, err := m.records([]subscription.Event{e}, 0, now)
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

// TestRecord checks that the value is the unmodified data and that the headers hold the event's attributes.
func TestRecord(t *testing.T) {
	e := newEvent(t, 7, eventwire.Event{
		ID: "e-1", Type: "Placed", ContentType: "application/json", Data: []byte(`{"total": 1.50}`), Tags: []string{"eu"},
		Metadata: map[string]string{"actor": "ada", "correlation_id": "c", "traceparent": "00-1"},
	}, "a/1")
	r, err := record(t, "topic: orders", e)
	if err != nil {
		t.Fatal(err)
	}
	if r.Topic != "orders" || string(r.Key) != "a/1" || string(r.Value) != `{"total": 1.50}` || !r.Timestamp.Equal(now) || r.Partition != 0 {
		t.Errorf("%+v", r)
	}
	for name, want := range map[string]string{
		"ce_specversion": "1.0", "ce_id": "e-1", "ce_type": "Placed", "ce_source": "urn:gesta:unstated:orders/a%2F1", "ce_subject": "a/1", "content-type": "application/json",
		"ce_actor": "ada", "ce_correlationid": "c", "ce_traceparent": "00-1", "ce_gestatags": `["eu"]`, "ce_gestatopic": "orders", "ce_gestarevision": "7",
		"ce_gestaoffset": "7", "ce_gestarecorded": "2026-01-02T03:04:05.123456789Z", "ce_gestaorigin": "c1/orders", "ce_gestarestart": "", "ce_gestarepeated": "",
	} {
		if got := header(r, name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	back, err := kafka.Event(r)
	if err != nil || back.ID != "e-1" || back.Type != "Placed" || back.Metadata["actor"] != "ada" || string(back.Data) != `{"total": 1.50}` {
		t.Errorf("%+v, %v", back, err)
	}
	e.Restart, e.Repeated, e.Late = 5, true, true
	if r, err = record(t, "topic: orders", e); err != nil || header(r, "ce_gestarestart") != "5" || header(r, "ce_gestarepeated") != "true" || header(r, "ce_gestalate") != "true" {
		t.Errorf("%v, %v", r, err)
	}
}

// TestRoundTrip checks that an event that was ingested from Kafka is written as the original record.
func TestRoundTrip(t *testing.T) {
	list := []byte(nil)
	headers := []kgo.RecordHeader{{Key: "x", Value: []byte("1")}, {Key: "x", Value: nil}, {Key: "__value_schema_id", Value: []byte{1, 0xff}}, {Key: "x", Value: []byte{}}}
	for i := range headers {
		list = kafka.AppendHeader(list, &headers[i])
	}
	// must be dropped
	list = kafka.AppendHeader(list, &kgo.RecordHeader{Key: "ce_id", Value: []byte("another event's")})
	metadata := map[string]string{
		"kafka_partition": "3", "kafka_offset": "9", kafka.HeadersName: string(list) + "]", kafka.OriginName: "other/shop", "gestarestart": "1", "gestarepeated": "true",
	}
	for _, c := range []struct {
		key, typ string
		data     []byte
		want     kgo.Record
	}{
		{`a\xff`, "KafkaRecord", []byte("\x00\x00\x00\x00\x01{}"), kgo.Record{Key: []byte("a\xff"), Value: []byte("\x00\x00\x00\x00\x01{}")}},
		{`\N3`, "KafkaRecord", nil, kgo.Record{Value: []byte{}, Partition: kafka.ForcePartition(3)}},
		{"", "KafkaTombstone", nil, kgo.Record{Key: []byte{}}},
	} {
		r, err := record(t, "topic: orders", newEvent(t, 1, eventwire.Event{Type: c.typ, Data: c.data, Metadata: metadata}, c.key))
		if err != nil {
			t.Fatal(err)
		}
		if string(r.Key) != string(c.want.Key) || (r.Key == nil) != (c.want.Key == nil) || string(r.Value) != string(c.want.Value) ||
			(r.Value == nil) != (c.want.Value == nil) || r.Partition != c.want.Partition {
			t.Errorf("%q: %+v, want %+v", c.key, r, c.want)
		}
		last := r.Headers[len(r.Headers)-len(headers):]
		for i, h := range last {
			if h.Key != headers[i].Key || string(h.Value) != string(headers[i].Value) || (h.Value == nil) != (headers[i].Value == nil) {
				t.Errorf("header %d is %+v, want %+v", i, h, headers[i])
			}
		}
		if header(r, "ce_gestaorigin") != "other/shop c1/orders" || header(r, "ce_gestarestart") != "" || strings.Contains(header(r, "ce_gestametadata"), "kafka_") {
			t.Errorf("%+v", r.Headers)
		}
		seen := map[string]bool{}
		for _, h := range r.Headers[:len(r.Headers)-len(headers)] {
			if seen[h.Key] {
				t.Errorf("%s is duplicated, so it is not an attribute", h.Key)
			}
			seen[h.Key] = true
		}
	}
	r, err := record(t, "topic: orders", newEvent(t, 1, eventwire.Event{Type: "A", Metadata: map[string]string{kafka.HeadersName: "mine"}}, "a"))
	if err != nil || header(r, "ce_gestametadata") != `{"kafka_headers":"mine"}` {
		t.Errorf("user metadata with the same name: %v, %v", r, err)
	}
}

// TestDeletedStream checks that a tombstone deletes its key, provided that the key and topic do not depend on data.
func TestDeletedStream(t *testing.T) {
	gone := newEvent(t, 7, eventwire.Event{Type: event.Tombstone, Metadata: map[string]string{event.RemovesHistoryName: "true"}}, "a")
	for declared, want := range map[string]int{
		"topic: t, timestamp: data.at, data: data.n": 1,
		"topic: t, key: data.n":                      0,
		`topic: "t-{data.region}"`:                   0,
	} {
		m, err := newRecordBuilder((&testBroker{t: t, address: "k:9092"}).subscription(declared).To.Kafka, false)
		if err != nil {
			t.Fatal(err)
		}
		all, err := m.records([]subscription.Event{gone}, 0, now)
		if err != nil || len(all) != want || want == 1 && (string(all[0].Key) != "a" || all[0].Value != nil || !all[0].Timestamp.Equal(now)) {
			t.Errorf("%s: %+v, %v", declared, all, err)
		}
	}
}

func TestExpressions(t *testing.T) {
	e := newEvent(t, 7, eventwire.Event{
		Type: "Placed", ContentType: "application/json", Data: []byte(`{"n": 1.50, "region": "eu", "at": "2026-01-02T03:04:05Z", "ms": 1700000000000, "none": null}`),
	}, "a")
	e.State = &event.State{Payload: event.Payload{Data: []byte(`{"sum": 2.0}`)}}
	gone := e
	gone.State = nil
	for declared, want := range map[string]string{
		`topic: "orders.{data.region}-{data.n}"`:         `orders.eu-1.50 "a"`,
		`topic: t, key: data.region`:                     `t "eu"`,
		`topic: t, key: "  key "`:                        `t "a"`,
		`topic: t, key: data.n`:                          `t "1.50"`,
		`topic: t, key: data.none`:                       `t null`,
		`topic: t, data: data.n`:                         `t "a" 1.50 application/json`,
		`topic: t, data: '{"r": data.region}'`:           `t "a" {"r":"eu"} application/json`,
		`topic: t, data: data.region`:                    `t "a" "eu" application/json`,
		`topic: t, data: state`:                          `t "a" {"sum": 2.0} application/json`,
		`topic: t, data: data.none`:                      `t "a" null application/json`,
		`topic: t, data: 'type == "Gone" ? null : data'`: `t "a" as it is`,
		`topic: t, timestamp: data.at`:                   `t "a" 2026-01-02T03:04:05Z`,
		`topic: t, timestamp: data.ms`:                   `t "a" 2023-11-14T22:13:20Z`,
		`topic: t, timestamp: data.region`:               `to.kafka.timestamp: "eu" is not a valid time`,
		`topic: t, key: data.missing`:                    `to.kafka.key: the expression reads a field that the event does not have`,
		`topic: t, data: data.missing`:                   `to.kafka.data: the expression reads a field that the event does not have`,
		`topic: "a{data.missing}"`:                       `to.kafka.topic: the expression reads a field that the event does not have`,
		`topic: "{data.at}"`:                             `to.kafka.topic is "2026-01-02T03:04:05Z", which is not a valid Kafka topic name`,
	} {
		r, err := record(t, declared, e)
		if err != nil {
			f := err.(*subscription.Failure)
			if !strings.HasPrefix(f.Message, want) || f.Fault != subscription.FaultEvent {
				t.Errorf("%s: %v, want %s", declared, f, want)
			}
			continue
		}
		got := r.Topic + " null"
		if r.Key != nil {
			got = r.Topic + ` "` + string(r.Key) + `"`
		}
		switch {
		case r.Value == nil:
			got += " null " + header(r, "content-type")
		case string(r.Value) != `{"n": 1.50, "region": "eu", "at": "2026-01-02T03:04:05Z", "ms": 1700000000000, "none": null}`:
			got += " " + string(r.Value) + " " + header(r, "content-type")
		case strings.Contains(declared, "data: "):
			got += " as it is"
		}
		if !r.Timestamp.Equal(now) {
			got += " " + r.Timestamp.UTC().Format(time.RFC3339)
		}
		if got != want {
			t.Errorf("%s: %s, want %s", declared, got, want)
		}
	}
	if r, err := record(t, "topic: t, data: state", gone); err != nil || r.Value != nil {
		t.Errorf("deleted stream: %v, %v", r, err)
	}
}
