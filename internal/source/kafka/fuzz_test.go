package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka"
)

// FuzzRecord converts arbitrary records to events. Headers are given as lines of the form name=value.
func FuzzRecord(f *testing.F) {
	const cloudEvent = "ce_specversion=1.0\nce_id=7\nce_source=/shop\nce_type=Paid\n"
	for _, lines := range []string{
		"", "content-type=text/csv\ntraceparent=00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
		cloudEvent + "ce_time=2020-01-01T00:00:00Z\nce_actor=ada\nce_subject=orders/1\nother=\xff",
		cloudEvent + "ce_" + kafka.ExpectedRevisionName + "=1\nce_" + kafka.OffsetName + "=\nce_" + kafka.OriginName + "=a b",
		"content-type=application/cloudevents+json",
	} {
		f.Add([]byte("key"), []byte(`{"specversion":"1.0","id":"1","source":"/","type":"T","data":[1]}`), lines, int64(0))
	}
	f.Fuzz(func(t *testing.T, key, value []byte, lines string, millis int64) {
		r := &kgo.Record{Key: key, Value: value, Timestamp: time.UnixMilli(millis)}
		for line := range strings.SplitSeq(lines, "\n") {
			name, text, _ := strings.Cut(line, "=")
			r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(text)})
		}
		m := &converter{target: "orders", from: "topic", loopOrigin: "cluster/orders"}
		if e, foreign := m.event(r); foreign && (e.ID == "" || e.Type == "") {
			t.Errorf("the event has no ID or no type: %+v", e)
		}
	})
}
