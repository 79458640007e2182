package postgres

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

func outbox(payload uint32) *Relation {
	return &Relation{Schema: "public", Table: "outbox", Columns: []Column{{Name: "id", Type: 2950, Key: true}, {Name: "aggregatetype", Type: 1043},
		{Name: "aggregateid", Type: 1043}, {Name: "type", Type: 1043}, {Name: "payload", Type: payload}, {Name: "correlation_id", Type: 25}}}
}

func outboxSource() *cdc.Outbox {
	s := &resource.Source{Topic: "{aggregatetype}", Postgres: &resource.PostgresSource{Outbox: "public.outbox"}}
	return translatorOf(s)().(*cdc.Outbox)
}

func TestOutbox(t *testing.T) {
	const text, jsonb = 25, 3802
	for _, c := range []struct {
		payload uint32
		row     []Cell
		want    string
	}{
		{jsonb, cells("e-1", "Order", "o/7", "OrderPlaced", `{"total": 12.50}`, "-"), `order/o/7 OrderPlaced e-1  {"total": 12.50} map[]`},
		{text, cells("e-1", "Order", "7", "OrderPlaced", `{"total": 12.50}`, "c-1"), `order/7 OrderPlaced e-1  {"total": 12.50} map[correlation_id:c-1]`},
		{text, cells("e-1", "Order", "7", "OrderPlaced", `say "hi"`, "-"), `order/7 OrderPlaced e-1  "say \"hi\"" map[]`},
		{bytea, cells("e-1", "Order", "7", "OrderPlaced", `\x6869`, "-"), `order/7 OrderPlaced e-1 application/octet-stream hi map[]`},
		{jsonb, cells("e-1", "Order", "7", "OrderPaid", "-", "-"), `order/7 OrderPaid e-1   map[]`},
		{jsonb, cells("e-1", "Order", "7", "-", "1", "-"), `outbox/ gesta.refused   {"table":"public.outbox","id":"e-1","place":"0/16B3748",` +
			`"reason":"column type is empty; it must contain the event type"} map[]`},
		{jsonb, cells("e-1", "-", "7", "OrderPaid", "1", "-"), `outbox/ gesta.refused   {"table":"public.outbox","id":"e-1","place":"0/16B3748",` +
			`"reason":"column aggregatetype does not yield a valid topic name"} map[]`},
	} {
		got := outboxSource().Append(nil, &Change{Op: opInsert, Relation: outbox(c.payload), New: c.row}, testPosition)[0]
		if text := fmt.Sprintf("%s/%s %s %s %s %s %v", got.Topic, got.Key, got.Type, got.ID, got.ContentType, got.Data, got.Metadata); text != c.want {
			t.Errorf("got  %s\nwant %s", text, c.want)
		}
	}
}

// A topic prefix alone is not a valid topic. If all events go to one topic, aggregatetype may be empty.
func TestOutboxRowsWithoutAnAggregateType(t *testing.T) {
	for topic, want := range map[string]string{"shop.{aggregatetype}": "shop.outbox gesta.refused", "shop": "shop OrderPaid"} {
		o := outboxSource()
		o.Source.Topic = topic
		e := o.Append(nil, &Change{Op: opInsert, Relation: outbox(3802), New: cells("e-1", "", "7", "OrderPaid", "1", "-")}, testPosition)[0]
		if got := e.Topic + " " + e.Type; got != want {
			t.Errorf("%s: got %s, wanted %s", topic, got, want)
		}
	}
}

// Updates and deletions of outbox rows produce no events.
func TestOutboxIgnoresUpdatesAndDeletes(t *testing.T) {
	o, row := outboxSource(), cells("e-1", "Order", "7", "OrderPaid", "1", "-")
	for _, op := range []byte{opUpdate, opDelete, opTruncate} {
		if got := o.Append(nil, &Change{Op: op, Relation: outbox(3802), Old: row, New: row}, testPosition); len(got) > 0 {
			t.Errorf("%c gives %v", op, got)
		}
	}
}

func TestOutboxWithMissingColumns(t *testing.T) {
	rel := &Relation{Schema: "public", Table: "outbox", Columns: []Column{{Name: "id"}, {Name: "aggregatetype"}, {Name: "aggregate_id"}, {Name: "type"}}}
	if got := fmt.Sprint(cdc.MissingOutboxColumns(rel)); got != "[aggregateid payload]" {
		t.Error(got)
	}
	e := outboxSource().Append(nil, &Change{Op: opInsert, Relation: rel, New: cells("e-1", "Order", "7", "OrderPaid")}, testPosition)[0]
	if e.Type != tabledef.ChangeRefused || e.Topic != "outbox" {
		t.Errorf("%+v", e)
	}
}

// The outbox table from Debezium's documentation works unchanged. A row becomes an event even if it is deleted
// immediately, with any payload.
func TestDebeziumOutbox(t *testing.T) {
	url, sql := database(t)
	run(t, sql, `create table outboxevent(id uuid not null, aggregatetype varchar(255) not null, aggregateid varchar(255) not null,
		type varchar(255) not null, payload jsonb)`)
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "outboxevent"}}, outbox: true, fromEnd: true})
	j.connector.translate = translatorOf(&resource.Source{Topic: "{aggregatetype}", Postgres: &resource.PostgresSource{Outbox: "outboxevent"}})
	must(t, j.open())
	j.awaitSlot()
	const insert = "insert into outboxevent values ('5b30857f-0bfa-48b5-ac0b-5c64e2807800', 'Order', "
	run(t, sql, "begin; "+insert+`'1', 'OrderCreated', '{"total": 12.50}'); delete from outboxevent; commit`)
	run(t, sql, insert+"'2', 'OrderPaid', null)")
	run(t, sql, "update outboxevent set type = 'OrderLost'; truncate outboxevent")
	run(t, sql, insert+`'3', 'OrderNoted', '"a text"'), ('5b30857f-0bfa-48b5-ac0b-5c64e2807801', 'Order', '3', 'OrderNoted', 'null')`)
	var got []string
	for len(got) < 4 {
		b, err := j.next()
		must(t, err)
		j.write(b)
		for _, e := range b.Events {
			got = append(got, fmt.Sprintf("%s/%s %s %s", e.Topic, e.Key, e.Type, e.Data))
		}
	}
	want := []string{`order/1 OrderCreated {"total": 12.50}`, `order/2 OrderPaid `, `order/3 OrderNoted "a text"`, `order/3 OrderNoted null`}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
