package kafka

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

func headers(all ...string) (list []kgo.RecordHeader) {
	for i := 0; i < len(all); i += 2 {
		list = append(list, kgo.RecordHeader{Key: all[i], Value: []byte(all[i+1])})
	}
	return list
}

// TestRecordConversion sends records through a broker that are known to cause problems in other products.
func TestRecordConversion(t *testing.T) {
	const trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	at := time.Date(2026, 1, 2, 3, 4, 5, 6e6, time.UTC)
	framed := "\x00\x00\x00\x00\x07{\"a\":1}"
	k := newKafkaFixture(t, 1, "message.timestamp.after.max.ms=9223372036854775807") // accepts the timestamp in microseconds
	j := k.source()
	for _, c := range []struct {
		name   string
		record kgo.Record
		want   source.Event
		listed string // kafka_headers
	}{
		{"JSON", kgo.Record{Key: []byte("a"), Value: []byte(`{"a":1}`)}, source.Event{Key: "a", Type: typeRecord, ContentType: jsondata.TypeJSON}, ""},
		{"text", kgo.Record{Key: []byte("a"), Value: []byte(`hello`)}, source.Event{Key: "a", Type: typeRecord, ContentType: jsondata.TypeBytes}, ""},
		{"no text in JSON", kgo.Record{Key: []byte("a"), Value: []byte("\"\xff\"")}, source.Event{Key: "a", Type: typeRecord, ContentType: jsondata.TypeBytes}, ""},
		{"schema's number", kgo.Record{Key: []byte("a"), Value: []byte(framed)}, source.Event{Key: "a", Type: typeRecord, ContentType: jsondata.TypeBytes}, ""},
		{"tombstone", kgo.Record{Key: []byte("a")}, source.Event{Key: "a", Type: kafka.TombstoneType}, ""},
		{"empty value", kgo.Record{Key: []byte("a"), Value: []byte{}}, source.Event{Key: "a", Type: typeRecord}, ""},
		{"the text null", kgo.Record{Key: []byte("a"), Value: []byte("null")}, source.Event{Key: "a", Type: typeRecord, ContentType: jsondata.TypeJSON}, ""},
		{"no key", kgo.Record{Value: []byte("1")}, source.Event{Key: `\N0`, Type: typeRecord, ContentType: jsondata.TypeJSON}, ""},
		{"empty key", kgo.Record{Key: []byte{}, Value: []byte("1")}, source.Event{Key: "", Type: typeRecord, ContentType: jsondata.TypeJSON}, ""},
		{"binary key", kgo.Record{Key: []byte{0, 'a', 0xff}, Value: []byte("1")}, source.Event{Key: "\x00a\\xff", Type: typeRecord, ContentType: jsondata.TypeJSON}, ""},
		{"headers", kgo.Record{Key: []byte("a"), Value: []byte("1"), Headers: append(headers("b", "1", "a", "", "b", "2", "traceparent", trace, "x", "\xff"), kgo.RecordHeader{Key: "n"})},
			source.Event{Key: "a", Type: typeRecord, ContentType: jsondata.TypeJSON, Metadata: map[string]string{metaTrace: trace}},
			`[["b","1"],["a",""],["b","2"],["traceparent","` + trace + `"],["x",{"base64":"/w=="}],["n",null]]`},
		{"media type", kgo.Record{Key: []byte("a"), Value: []byte("1"), Headers: headers("Content-Type", "text/csv", "content-type", "a/b")},
			source.Event{Key: "a", Type: typeRecord, ContentType: "text/csv"}, `[["content-type","a/b"]]`},
		{"no media type", kgo.Record{Key: []byte("a"), Value: []byte("1"), Headers: headers("content-type", "csv")},
			source.Event{Key: "a", Type: typeRecord, ContentType: jsondata.TypeJSON}, `[["content-type","csv"]]`},
		{"microseconds for milliseconds", kgo.Record{Key: []byte("a"), Value: []byte("1"), Timestamp: time.UnixMilli(at.UnixMicro() * 1000)},
			source.Event{Key: "a", Type: typeRecord, ContentType: jsondata.TypeJSON}, ""},
		{"CloudEvent", kgo.Record{Key: []byte("a"), Value: []byte("1"), Headers: headers("ce_specversion", "1.0", "ce_id", "7", "ce_source", "/shop", "ce_type", "Paid",
			"ce_time", "2020-01-01T00:00:00Z", "ce_actor", "ada", "content-type", "application/json", "other", "x")},
			source.Event{Key: "a", ID: "7", Source: "/shop", Type: "Paid", ContentType: jsondata.TypeJSON, Time: time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC),
				Metadata: map[string]string{"actor": "ada"}}, `[["other","x"]]`},
		{"half a CloudEvent", kgo.Record{Key: []byte("a"), Value: []byte("1"), Headers: headers("ce_specversion", "1.0")},
			source.Event{Key: "a", Type: typeRecord, ContentType: jsondata.TypeJSON}, `[["ce_specversion","1.0"]]`},
		{"append that comes back", kgo.Record{Key: []byte("a"), Value: []byte("1"), Headers: headers("ce_specversion", "1.0", "ce_id", "8", "ce_source", "/shop", "ce_type", "Paid",
			"ce_gestaexpects", "3")}, source.Event{Key: "a", ID: "8", Source: "/shop", Type: "Paid"}, "-"},
	} {
		sent := c.record
		if sent.Timestamp.IsZero() {
			sent.Timestamp = at
		}
		k.produce(&sent)
		if j.feed == nil {
			must(t, j.open())
		}
		got := j.take(1)[0]
		metadata := metadataOf(&got)
		want := c.want
		if want.Topic = "here"; want.ID == "" {
			want.ID = j.checkpointField("topic").(string) + "/0/" + metadata[kafka.OffsetName]
		}
		if want.Time.IsZero() && c.listed != "-" && c.record.Timestamp.IsZero() {
			want.Time = at
		}
		if c.listed == "-" {
			if len(metadata) > 0 {
				t.Errorf("%s has metadata: %v", c.name, metadata)
			}
		} else if metadata["kafka_headers"] != c.listed || metadata[kafka.PartitionName] != "0" || metadata[kafka.OffsetName] == "" {
			t.Errorf("%s has metadata: %v", c.name, metadata)
		}
		for name, value := range c.want.Metadata {
			if metadata[name] != value {
				t.Errorf("%s: %s is %q", c.name, name, metadata[name])
			}
		}
		if string(got.Data) != string(c.record.Value) || (got.Data == nil) != (c.record.Value == nil) {
			t.Errorf("%s has the value %q", c.name, got.Data)
		}
		if got.Data, want.Metadata = nil, nil; !equalEvents(&got, &want) {
			t.Errorf("%s\ngot  %+v\nwant %+v", c.name, got, want)
		}
	}
}

// metadataOf returns an event's Metadata and Further entries together.
func metadataOf(e *source.Event) map[string]string {
	all := maps.Clone(e.Metadata)
	if all == nil {
		all = map[string]string{}
	}
	for _, p := range e.ExtraMetadata {
		if _, duplicate := all[p.Name]; duplicate {
			all[p.Name] += ", twice"
		} else {
			all[p.Name] = p.Value
		}
	}
	return all
}

func equalEvents(a, b *source.Event) bool {
	return a.Topic == b.Topic && a.Key == b.Key && a.ID == b.ID && a.Source == b.Source && a.Type == b.Type && a.ContentType == b.ContentType && a.Time.Equal(b.Time)
}

// checkpointField returns a member of the checkpoint.
func (j *fakeLog) checkpointField(name string) any { return j.checkpoint[name] }

// TestLoopsAreSkipped verifies that records which originated in the target topic are skipped and counted, except for a
// Kafka-backed topic.
func TestLoopsAreSkipped(t *testing.T) {
	k := newKafkaFixture(t, 1)
	event := func(id, origin string) *kgo.Record {
		return &kgo.Record{Key: []byte("a"), Value: []byte(id), Headers: headers("ce_specversion", "1.0", "ce_id", id, "ce_source", "/shop", "ce_type", "Paid",
			"ce_gestaorigin", origin)}
	}
	k.produce(event("1", "home/here"), event("2", "home/there"), event("3", "away/here"), event("4", "home/there home/here"), event("5", "x"))
	j := k.source()
	must(t, j.open())
	j.expect("2", "3", "5")
	if s := j.feed.Status(); !strings.Contains(strings.Join(s.Notes, ""), "skipped 2 records") {
		t.Errorf("%+v", s)
	}
	backed := k.source(asBackedTopic)
	must(t, backed.open())
	backed.expect("1", "2", "3", "4", "5")
}

// TestDuplicateID covers retrying producers that write two records with the same ID, which must not share a commit.
func TestDuplicateID(t *testing.T) {
	k := newKafkaFixture(t, 1)
	for _, id := range strings.Split("12231", "") {
		k.produce(&kgo.Record{Key: []byte("a"), Value: []byte("1"), Headers: headers("ce_specversion", "1.0", "ce_id", id, "ce_source", "/shop", "ce_type", "Paid")})
	}
	j := k.source()
	must(t, j.open())
	j.take(5)
	var ids []string
	for _, b := range j.commits {
		for i := range b.Events {
			ids = append(ids, b.Events[i].ID)
		}
		ids = append(ids, "-")
	}
	if got := strings.Trim(strings.Join(ids, ""), "-"); got != "12-231" {
		t.Errorf("the commits have the ids %s", got)
	}
}

// asBackedTopic makes the source that of a Kafka-backed topic.
func asBackedTopic(j *fakeLog) {
	j.env.Backing = &resource.KafkaTopic{KafkaCluster: j.spec.Kafka.KafkaCluster, Topic: j.spec.Kafka.Topic}
	j.spec.Kafka = nil
}

// TestBackedTopicKeepsOrder verifies that the log preserves Kafka's order although a commit groups events by stream.
func TestBackedTopicKeepsOrder(t *testing.T) {
	k := newKafkaFixture(t, 1)
	for _, key := range strings.Split("abbacbbcda", "") {
		k.produce(&kgo.Record{Key: []byte(key), Value: []byte("1")})
	}
	j := k.source(asBackedTopic)
	must(t, j.open())
	j.take(10)
	var order string
	for _, b := range j.commits {
		for i := range b.Events {
			for later := i; later < len(b.Events); later++ { // in commit order
				if b.Events[later].Key == b.Events[i].Key && !strings.Contains(order, metadataOf(&b.Events[later])[kafka.OffsetName]) {
					order += metadataOf(&b.Events[later])[kafka.OffsetName]
				}
			}
		}
	}
	if order != "0123456789" {
		t.Errorf("the log has offsets in the order %s", order)
	}
}
