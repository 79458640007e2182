package registry

import (
	"bytes"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
)

const names = `
kind: schema
name: placed
topic: orders
type: OrderPlaced
aliases: [OrderCreated, com.shop.Order]
versions: {0: {json: {}}}
---
kind: schema
name: plain
topic: plain
type: OrderPlaced
versions: {0: {json: {}}}
`

// A type and its aliases are equivalent, but only in the schema's topic.
func TestTypeAliases(t *testing.T) {
	b, k := newBook(t, names)
	now := b.Reading()
	for _, c := range []struct{ topic, typ, want string }{
		{"orders", "OrderPlaced", "OrderPlaced OrderCreated com.shop.Order"},
		{"orders", "OrderCreated", "OrderCreated OrderPlaced com.shop.Order"},
		{"orders", "Other", "Other"},
		{"plain", "OrderPlaced", "OrderPlaced"},
		{"unknown", "OrderPlaced", "OrderPlaced"},
		{"", "OrderPlaced", "OrderPlaced OrderCreated com.shop.Order"},
	} {
		types := [][]byte{[]byte(c.typ)}
		if got := string(bytes.Join(b.Names([]byte(c.topic), types), []byte(" "))); got != c.want {
			t.Errorf("%s of topic %q: %s; want %s", c.typ, c.topic, got, c.want)
		}
		v := eventwire.View{Topic: []byte(c.topic), Type: []byte("OrderCreated")}
		if got := now.Is(&v, types); got != (c.topic == "orders" && c.typ != "Other" || c.typ == "OrderCreated") {
			t.Errorf("in topic %q, OrderCreated is %s: %t", c.topic, c.typ, got)
		}
	}
	only := func(name string) func(string) bool { return func(topic string) bool { return topic == name } }
	if now.Mark(only("plain")) != 0 || now.Mark(only("orders")) == 0 {
		t.Error("only events of topic orders should be transformed on read")
	}
	k.declare(t, "kind: schema\nname: other\ntopic: plain\ntype: Other\naliases: [Another]\nversions: {0: {json: {}}}\n")
	next := b.Reading()
	if now := now.Change(); next.Since(only("orders"), now) || !next.Since(only("plain"), now) || next.Since(only("plain"), now+1) {
		t.Error("since that change, only topic plain should be read differently")
	}
	if next.Mark(only("orders")) != now.Mark(only("orders")) || next.Mark(only("plain")) == 0 || next.Change() != now.Change()+1 {
		t.Error("a schema of one topic must not affect how another is read")
	}
}
