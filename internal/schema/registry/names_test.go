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
	b, k := newTestRegistry(t, names)
	now := b.View()
	for _, c := range []struct{ topic, typ, want string }{
		{"orders", "OrderPlaced", "OrderPlaced OrderCreated com.shop.Order"},
		{"orders", "OrderCreated", "OrderCreated OrderPlaced com.shop.Order"},
		{"orders", "Other", "Other"},
		{"plain", "OrderPlaced", "OrderPlaced"},
		{"unknown", "OrderPlaced", "OrderPlaced"},
		{"", "OrderPlaced", "OrderPlaced OrderCreated com.shop.Order"},
	} {
		types := [][]byte{[]byte(c.typ)}
		if got := string(bytes.Join(b.WithAliases([]byte(c.topic), types), []byte(" "))); got != c.want {
			t.Errorf("%s of topic %q: %s; want %s", c.typ, c.topic, got, c.want)
		}
		v := eventwire.View{Topic: []byte(c.topic), Type: []byte("OrderCreated")}
		if got := now.HasType(&v, types); got != (c.topic == "orders" && c.typ != "Other" || c.typ == "OrderCreated") {
			t.Errorf("in topic %q, OrderCreated is %s: %t", c.topic, c.typ, got)
		}
	}
	only := func(name string) func(string) bool { return func(topic string) bool { return topic == name } }
	if now.Fingerprint(only("plain")) != 0 || now.Fingerprint(only("orders")) == 0 {
		t.Error("only events of topic orders should be transformed on read")
	}
	k.apply(t, "kind: schema\nname: other\ntopic: plain\ntype: Other\naliases: [Another]\nversions: {0: {json: {}}}\n")
	next := b.View()
	if now := now.ResourceVersion(); next.ChangedSince(only("orders"), now) || !next.ChangedSince(only("plain"), now) || next.ChangedSince(only("plain"), now+1) {
		t.Error("since that change, only topic plain should be read differently")
	}
	if next.Fingerprint(only("orders")) != now.Fingerprint(only("orders")) || next.Fingerprint(only("plain")) == 0 || next.ResourceVersion() != now.ResourceVersion()+1 {
		t.Error("a schema of one topic must not affect how another is read")
	}
}
