package integration

import (
	"io"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/test/testcluster"
)

const paidResources = `
kind: schema
name: paid
topic: orders
type: Paid
mode: enforce
versions:
  0: {message: shop.Paid, proto: 'syntax = "proto3"; package shop; message Paid { string buyer = 1; int64 cents = 2; }'}
---
kind: source
name: large
topic: large
from: start
events: {topic: orders, where: data.cents > 100, data: '{"cents": data.cents}'}
---
kind: schema
name: large
topic: large
type: Paid
mode: enforce
versions:
  0: {message: shop.Large, proto: 'syntax = "proto3"; package shop; message Large { int64 cents = 1; }'}
---
kind: subscription
name: paid-table
topic: orders
where: data.cents > 100
to: {sqlite: {file: x.db, table: paid, upsert: {id: key, buyer: data.buyer, cents: data.cents}}}
---
kind: subscription
name: paid-here
topic: orders
where: data.cents > 100
`

// A Protobuf event is JSON to filters, sinks and readers that ask for JSON, and binary to other readers.
func TestProtobufIsReadAsJSON(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		files := &sqlite.Files{Dir: t.TempDir()}
		n := testcluster.StartNode(t, sqliteSinks(files))
		c := n.Client()
		if _, err := c.CreateTopic(testcluster.Context(t), "orders"); err != nil {
			t.Fatal(err)
		}
		applyAt(t, n, paidResources)
		for key, e := range map[string]client.Event{
			"ann": {Type: "Paid", ContentType: "application/json", Data: []byte(`{"buyer": "Ann", "cents": 120}`)},
			"bob": {Type: "Paid", ContentType: "application/protobuf", Data: []byte("\n\x03Bob\x10\x32")},
		} {
			if _, err := c.Append(testcluster.Context(t), client.Append{Topic: "orders", Key: key, Events: []client.Event{e}}); err != nil {
				t.Fatal(err)
			}
		}
		for want, o := range map[string]client.ReadOptions{
			"application/protobuf \n\x03Ann\x10x":            {Where: "data.cents > 100"},
			`application/json {"buyer":"Ann","cents":"120"}`: {Where: "data.cents > 100", JSON: true},
			`application/json {"buyer":"Bob","cents":"50"}`:  {Where: `data.buyer == "Bob"`, JSON: true},
			"application/protobuf " + "\n\x03Bob\x10\x32":    {Where: "data.cents == 50"},
		} {
			var got []string
			for e, err := range c.Read(testcluster.Context(t), client.TopicScope("orders"), o).All() {
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, e.ContentType+" "+string(e.Data))
			}
			if len(got) != 1 || got[0] != want {
				t.Errorf("%+v: %q; want %q", o, got, want)
			}
		}
		if status, body := get(t, n, "/v1/streams/orders/ann/events"); status != 200 ||
			!strings.Contains(body, `"content_type":"application/json","data":{"buyer":"Ann","cents":"120"}`) {
			t.Errorf("by HTTP: %d %s", status, body)
		}
		pulled, err := testcluster.HTTPClient(t).Post("http://"+n.HTTPAddr()+"/v1/subscriptions/paid-here/pull", "application/json",
			strings.NewReader(`{"wait_seconds": 30}`))
		if err != nil {
			t.Fatal(err)
		}
		defer pulled.Body.Close()
		if body, err := io.ReadAll(pulled.Body); err != nil || !strings.Contains(string(body), `"buyer": "Ann"`) {
			t.Errorf("pulled: %v %s", err, body)
		}
		made := c.Read(testcluster.Context(t), client.TopicScope("large"), client.ReadOptions{Follow: true})
		defer made.Close()
		if e, err := made.Next(); err != nil || string(e.Data) != "\x08x" || e.ContentType != "application/protobuf" {
			t.Errorf("derived: %+v, %v", e, err)
		}
		if err := c.WaitForSubscription(testcluster.Context(t), "paid-table", ""); err != nil {
			t.Fatal(err)
		}
		file, err := files.Reader("x.db")
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		var row string
		if err := file.QueryRow("select count(*) || ' ' || group_concat(id || ' ' || coalesce(buyer, '?') || ' ' || coalesce(cents + 1, '?')) from paid").Scan(&row); err != nil || row != "1 ann Ann 121" {
			t.Errorf("the table has %q, %v", row, err)
		}
	})
}
