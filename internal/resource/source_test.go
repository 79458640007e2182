package resource

import (
	"strings"
	"testing"
)

const shopSource = `kind: source
name: shop
topic: "shop.{table}"
postgres: {url: {secret: shop-db}, tables: [public.Orders, sales.users], exclude_columns: [sales.users.password], wal_limit: 10240MiB}
`

func TestReadSource(t *testing.T) {
	d := read(t, shopSource)[0]
	want := `source shop {"topic":"shop.{table}","postgres":{"url":{"secret":"shop-db"},"tables":["public.Orders","sales.users"],` +
		`"exclude_columns":["sales.users.password"],"wal_limit":"10GiB"}}`
	if got := specs([]*Declaration{d}); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	s := d.Body.(*Source)
	if s.From != FromStart || s.Postgres.OnGap != "stop" || s.Postgres.WALLimit != 10<<30 || s.SingleTopic() != "" {
		t.Errorf("defaults: %+v", s.Postgres)
	}
	if got := strings.Join(s.Topics(), " "); got != "shop.orders shop.users" {
		t.Errorf("topics: %s", got)
	}
}

// The existing rows of an outbox can be read only with order_by.
func TestOutboxStartingPoint(t *testing.T) {
	for order, want := range map[string]string{"": FromEnd, ", order_by: id": FromStart} {
		text := `{kind: source, name: a, topic: "{aggregatetype}", postgres: {url: "postgres://h/d", outbox: outbox` + order + `}}`
		if s := read(t, text)[0].Body.(*Source); s.From != want || s.TopicOf(map[string]string{NameAggregateType: "Order Line"}) != "order-line" {
			t.Errorf("%s: from %s", text, s.From)
		}
	}
}

func TestSourceProblems(t *testing.T) {
	postgres := func(rest string) string { return `postgres: {url: "postgres://h/d", ` + rest + `}` }
	for text, want := range map[string]string{
		``: "exactly one of postgres, mysql, kafka and events",
		postgres(`tables: [a]`) + ", events: {topic: b}":                     "exactly one of postgres, mysql, kafka and events",
		postgres(`tables: [a], outbox: b`):                                   "cannot be combined with tables",
		postgres(`publication: p`):                                           "is missing; list the tables",
		postgres(`tables: [a, public.b, a]`):                                 "which is a duplicate",
		postgres(`tables: [a.]`):                                             "expected schema.table",
		postgres(`tables: [a], order_by: id`):                                "is supported only with outbox",
		postgres(`tables: [a], exclude_columns: [b.c]`):                      "one of the captured tables",
		postgres(`tables: [a], wal_limit: 10`):                               "use 512MiB or 10GiB",
		postgres(`tables: [a], on_gap: rsync`):                               "did you mean resync?",
		postgres(`tables: [a], slot: My-Slot`):                               "lowercase letters, digits and underscores",
		postgres(`tabels: [a]`):                                              "did you mean tables?",
		postgres(`outbox: a, on_gap: resync`):                                "cannot be resync for an outbox",
		postgres(`outbox: a`) + ", from: start":                              "set postgres.order_by",
		postgres(`tables: [a]`) + ", from: yesterday":                        "must be start or end",
		postgres(`tables: [a]`) + `, topic: "{tabel}"`:                       "did you mean table?",
		postgres(`tables: [x.a, y.a]`) + `, topic: "s.{table}"`:              "add {schema} to the topic name",
		`postgres: {url: {secret: A_B}, tables: [a]}`:                        "secret names may contain only",
		`mysql: {url: "postgres://h/d", tables: [a]}`:                        "mysql://",
		`mysql: {url: "mysql://h/d", tables: [a]}, topic: "{schema}.x"`:      "expected database.table",
		`mysql: {url: "mysql://h/d", tables: [a.b], exclude_columns: [b.c]}`: "expected database.table.column",
		`mysql: {url: "mysql://h/d", outbox: a}, from: start`:                "set mysql.order_by",
		`events: {}`:                           "events.topic is missing",
		`events: {topic: "t*"}`:                "infinite loop",
		`events: {topic: a}, topic: "{table}"`: "does not support placeholders",
		`events: {topic: a, type: "a{"}`:       "unmatched brace",
	} {
		if !strings.Contains(text, ", topic: \"") {
			text += `, topic: to`
		}
		_, err := Read(File{Text: []byte("{kind: source, name: s, " + strings.TrimPrefix(text, ", ") + "}")})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot  %v\nwant %s", text, err, want)
		}
	}
}
