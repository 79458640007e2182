package kafka

import (
	"maps"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/internal/event"
)

// TestContentModes checks that both modes carry the same event, with its original subject and headers.
func TestContentModes(t *testing.T) {
	e := newEvent(t, 7, eventwire.Event{
		ID: "e-1", Source: "/crm", Type: "Signed", ContentType: "application/json", Data: []byte(`{"n":1.50}`),
		Metadata: map[string]string{"actor": "ada", kafka.SubjectName: "42.pdf", kafka.HeadersName: `[["x","1"]]`, kafka.OffsetName: "3"},
	}, "a")
	e.Late = true
	for mode, contentType := range map[string]string{"binary": "application/json", "structured": "application/cloudevents+json; charset=UTF-8"} {
		r, err := record(t, "topic: t, cloudevents: "+mode, e)
		if err != nil {
			t.Fatal(err)
		}
		if string(r.Key) != "a" || header(r, "content-type") != contentType || header(r, "x") != "1" || (len(r.Headers) == 2) != (mode == "structured") {
			t.Errorf("%s: key %s, headers %q", mode, r.Key, r.Headers)
		}
		back, err := kafka.Event(r)
		want := map[string]string{"actor": "ada", kafka.OriginName: "c1/orders", nameLate: "true"}
		if err != nil || back.Key != "42.pdf" || back.ID != "e-1" || back.Type != "Signed" || string(back.Data) != `{"n":1.50}` || !maps.Equal(back.Metadata, want) {
			t.Errorf("%s: read back %+v, %v", mode, back, err)
		}
	}
}

// TestTombstones checks that a deletion has a null value, even if the sink's expressions need data.
func TestTombstones(t *testing.T) {
	for _, of := range []eventwire.Event{
		{Type: kafka.TombstoneType}, {Type: event.Tombstone}, {Type: "Removed", Metadata: map[string]string{kafka.TombstoneName: "true"}},
	} {
		for _, options := range []string{"", ", cloudevents: structured", ", data: data.n, timestamp: data.at", ", data: data", `, data: '{"n": data.n}'`} {
			r, err := record(t, "topic: t"+options, newEvent(t, 1, of, "a"))
			if err != nil || r.Value != nil || header(r, "ce_type") != of.Type || header(r, "ce_gestametadata") != "" || !r.Timestamp.Equal(now) {
				t.Errorf("%s%s: %+v, %v", of.Type, options, r, err)
			}
		}
		if r, err := record(t, `topic: t, data: '{"is": type, "n": data.n}'`, newEvent(t, 1, of, "a")); err != nil || string(r.Value) != `{"is":"`+of.Type+`"}` {
			t.Errorf("%s with an expression that reads the type: %+v, %v", of.Type, r, err)
		}
	}
}

func TestTimestampRange(t *testing.T) {
	for _, at := range []string{"1755933141855875", "-5", `"0001-01-01T00:00:00Z"`, `"9999-12-31T00:00:00Z"`} {
		e := newEvent(t, 1, eventwire.Event{Type: "A", Data: []byte(`{"at":` + at + `}`)}, "a")
		if r, err := record(t, "topic: t, timestamp: data.at", e); err == nil || !strings.Contains(err.Error(), "is not a valid time") {
			t.Errorf("%s: %+v, %v", at, r, err)
		}
	}
}

// TestOldTimestamp checks that a record's timestamp does not count toward its delivery timeout.
func TestOldTimestamp(t *testing.T) {
	k, topic := sharedBroker(t), uniqueTopic()
	declared, old := "topic: "+topic+", timestamp: data.at", testEvent{"A", "a", `{"at":1700000000000}`}
	kafkatest.CreateTopic(t, k.admin, topic, 1, "retention.ms=-1")
	s := k.open(declared)
	s.commit(old)
	r, err := Open(k.subscription(declared+", exactly_once: false"), plainText, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Sink.Close()
	if err := r.Sink.Deliver(t.Context(), s.events(old)); err != nil {
		t.Fatal(err)
	}
	all := k.records(topic)
	if len(all) != 2 || all[0].Timestamp.UnixMilli() != 1700000000000 || !all[1].Timestamp.Equal(all[0].Timestamp) {
		t.Errorf("got the records %v", all)
	}
}
