package derived

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/source"
)

func orderPlaced(key, data string) eventwire.Recorded {
	return eventwire.Recorded{Topic: "orders", Key: key, Revision: 1, Event: eventwire.Event{Type: "OrderPlaced", SchemaVersion: 2, Data: []byte(data)}}
}

// formatEvent formats an event on one line.
func formatEvent(e *source.Event) string {
	return strings.TrimSpace(fmt.Sprintf("%s/%s %s %s", e.Topic, e.Key, e.Type, e.Data))
}

// TestMappings checks the results of various mappings for two orders and a deletion.
func TestMappings(t *testing.T) {
	reason := func(key string, revision int, id, reason string) string {
		return fmt.Sprintf(`made/%s gesta.refused {"topic":"orders","key":"%[1]s","revision":%d,"id":"%s","reason":"%s"}`, key, revision, id, reason)
	}
	for name, c := range map[string]struct {
		events string
		want   []string
	}{
		"all": {`{topic: orders}`, []string{
			`made/7 OrderPlaced {"total": 12.50, "items": [{"sku": "a", "price": 1100}, {"sku": "b", "price": 3}]}`,
			`made/8 OrderPlaced {"total": 9007199254740993}`, `made/7 gesta.deleted`, `made/9 Noted plain text`,
		}},
		"types": {`{topic: orders, types: [gesta.deleted]}`, []string{`made/7 gesta.deleted`}},
		"large items": {`{topic: orders, types: [OrderPlaced], split: data.items, where: item.price > 1000, key: item.sku, type: ItemOrdered, data: item}`,
			[]string{`made/a ItemOrdered {"sku": "a", "price": 1100}`}},
		"items as they are": {`{topic: orders, split: data.items}`, []string{
			`made/7 OrderPlaced {"sku": "a", "price": 1100}`, `made/7 OrderPlaced {"sku": "b", "price": 3}`,
		}},
		"mapped": {`{topic: orders, where: has(data.total), type: "orders.{type}", data: '{"order": key, "total": data.total}'}`, []string{
			`made/7 orders.OrderPlaced {"order":"7","total":12.50}`, `made/8 orders.OrderPlaced {"order":"8","total":9007199254740993}`,
		}},
		"deletions too": {`{topic: orders, where: 'type == "gesta.deleted" || data.total > 100'}`, []string{
			`made/8 OrderPlaced {"total": 9007199254740993}`, `made/7 gesta.deleted`,
		}},
		"failing data": {`{topic: orders, types: [OrderPlaced], data: "data.items[0].price + 1.0"}`, []string{
			`made/7 OrderPlaced 1101`, reason("8", 1, "e-1-2", "events.data: the expression reads a field that the event does not have"),
		}},
		"failing key": {`{topic: orders, key: data.items}`, []string{
			reason("7", 1, "e-1-1", "events.key: the expression must return a string or a number"),
			reason("8", 1, "e-1-2", "events.key: the expression reads a field that the event does not have"),
			reason("9", 1, "e-1-4", "events.key: the expression reads a field that the event does not have"),
		}},
		"failing split": {`{topic: orders, split: data.total}`, []string{
			reason("7", 1, "e-1-1", "events.split: the expression must return a list"), reason("8", 1, "e-1-2", "events.split: the expression must return a list"),
		}},
		"failing where": {`{topic: orders, types: [OrderPlaced], where: data.total}`, []string{
			reason("7", 1, "e-1-1", "events.where: the expression must return a boolean"), reason("8", 1, "e-1-2", "events.where: the expression must return a boolean"),
		}},
		"a type without a name": {`{topic: orders, types: [OrderPlaced], type: '{data.total > 100.0 ? "" : type}'}`, []string{
			`made/7 OrderPlaced {"total": 12.50, "items": [{"sku": "a", "price": 1100}, {"sku": "b", "price": 3}]}`,
			reason("8", 1, "e-1-2", "type is required, for example OrderPlaced"),
		}},
	} {
		t.Run(name, func(t *testing.T) {
			log := newMemLog(1)
			log.topic("orders", 1)
			log.append(1, orderPlaced("7", `{"total": 12.50, "items": [{"sku": "a", "price": 1100}, {"sku": "b", "price": 3}]}`), orderPlaced("8", `{"total": 9007199254740993}`))
			log.append(1, eventwire.Recorded{Topic: "orders", Key: "7", Revision: 2, Event: eventwire.Event{Type: "gesta.deleted"}})
			log.append(1, eventwire.Recorded{Topic: "orders", Key: "9", Revision: 1, Event: eventwire.Event{Type: "Noted", ContentType: "text/plain", Data: []byte("plain text")}})
			log.append(1, eventwire.Recorded{Topic: "orders", Key: "1", Revision: 1, Event: eventwire.Event{Type: "gesta.refused", Data: []byte("{}")}})
			w := derive(t, log, "topic: made\nevents: "+c.events+"\n", 0, 1)
			w.mustOpen()
			var chunks []string
			for _, e := range w.until(len(c.want)) {
				chunks = append(chunks, formatEvent(&e))
			}
			if diff := cmp.Diff(c.want, chunks); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// TestResultsInheritAttributes verifies that a result has its input's tags, time and metadata, and the input's ID as
// its cause.
func TestResultsInheritAttributes(t *testing.T) {
	log := newMemLog(1)
	log.topic("orders", 1)
	e := orderPlaced("7", `{"n": 1}`)
	e.Time, e.Tags, e.Metadata = time.Unix(5, 0).UTC(), []string{"eu"}, map[string]string{"actor": "ada", "causation_id": "before"}
	log.append(1, e, orderPlaced("8", `{}`))
	w := derive(t, log, "topic: made\nevents: {topic: orders}\n", 0, 1)
	w.mustOpen()
	chunks := w.until(2)
	want := source.Event{
		Topic: "made", Key: "7", ID: chunks[0].ID, Type: "OrderPlaced", SchemaVersion: 2, Data: []byte(`{"n": 1}`), Time: e.Time, Tags: e.Tags,
		Metadata: map[string]string{"actor": "ada", "causation_id": "e-1-1"},
	}
	if diff := cmp.Diff(want, chunks[0]); diff != "" || chunks[0].ID == chunks[1].ID || chunks[1].Time.Unix() != 1_700_000_000 {
		t.Errorf("%s%+v", diff, chunks)
	}
}
