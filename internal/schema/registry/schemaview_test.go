package registry

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

const moved = `
kind: schema
name: placed
topic: orders
type: Placed
aliases: [Created]
versions:
  0: {json: {type: object}}
  1: {json: {type: object}, migrate: {set: {buyer: data.customer, address.city: data.address.town}, drop: [customer, address.town]}}
  3: {json: {type: object}, migrate: {data: '{"buyer": data.buyer, "amount": {"value": data.total, "currency": "EUR"}}'}}
`

// stored encodes an event in the log's format.
func stored(typ string, version uint32, contentType, data string) []byte {
	e := eventwire.Event{ID: "id", Type: typ, SchemaVersion: version, ContentType: contentType, Data: []byte(data)}
	return eventwire.AppendBegins(eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &e), 9, 3, []byte("orders"),
		[]byte("o-1"), 5))
}

// read returns an event as seen by a reader that accepts only some versions.
func read(t testing.TB, r SchemaView, recorded []byte, reads func([]byte, uint32) bool) (eventwire.Recorded, error) {
	t.Helper()
	var v eventwire.View
	if err := eventwire.ViewRecorded(recorded, &v); err != nil {
		t.Fatal(err)
	}
	made, err := r.MigrateFor(recorded, &v, reads)
	var e eventwire.Recorded
	if err := eventwire.DecodeRecorded(made, &e); err != nil {
		t.Fatal(err)
	}
	if e.Offset != 9 || e.Revision != 3 || e.Key != "o-1" || e.ID != "id" || !v.Begins || string(v.Type) != e.Type {
		t.Errorf("the event's position or view was lost: %+v, %+v", e, v)
	}
	return e, err
}

func TestOldEventsAreMigrated(t *testing.T) {
	b, _ := newTestRegistry(t, strings.ReplaceAll(moved, "  3:", "  2:"))
	for _, c := range []struct {
		typ     string
		version uint32
		data    string
		want    string
	}{
		{"Created", 0, `{"customer": "Ann", "total": 1.50, "address": {"town": "Bonn"}}`, `{"buyer":"Ann","amount":{"value":1.50,"currency":"EUR"}}`},
		{"Placed", 1, `{"buyer": "Ann", "total": 12345678901234567890}`, `{"buyer":"Ann","amount":{"value":12345678901234567890,"currency":"EUR"}}`},
		{"Placed", 2, `{"buyer": "Ann" }`, `{"buyer": "Ann" }`},
	} {
		e, err := read(t, b.View(), stored(c.typ, c.version, typeJSON, c.data), nil)
		if err != nil || e.Type != "Placed" || e.SchemaVersion != 2 || string(e.Data) != c.want {
			t.Errorf("%s %d %s: %s %d %s, %v", c.typ, c.version, c.data, e.Type, e.SchemaVersion, e.Data, err)
		}
	}
}

func TestReadersGetAcceptedVersion(t *testing.T) {
	b, _ := newTestRegistry(t, moved)
	old := stored("Created", 0, typeJSON, `{"id": 1e0, "customer": "Ann", "address": {"town": "Bonn", "zip": "0"}}`)
	for reads, want := range map[string]string{
		"Created 0": `Created 0 {"id": 1e0, "customer": "Ann", "address": {"town": "Bonn", "zip": "0"}}`,
		"Placed 0":  `Placed 0 {"id": 1e0, "customer": "Ann", "address": {"town": "Bonn", "zip": "0"}}`,
		"Placed 1":  `Placed 1 {"id":1e0,"address":{"zip":"0","city":"Bonn"},"buyer":"Ann"}`,
		"Placed 2":  `Created 0 {"id": 1e0, "customer": "Ann", "address": {"town": "Bonn", "zip": "0"}}`,
	} {
		e, err := read(t, b.View(), old, func(typ []byte, version uint32) bool { return formatTypeVersion(typ, version) == reads })
		if got := formatTypeVersion([]byte(e.Type), e.SchemaVersion) + " " + string(e.Data); err != nil || got != want {
			t.Errorf("%s: %s, %v", reads, got, err)
		}
	}
}

func formatTypeVersion(typ []byte, version uint32) string {
	return string(typ) + " " + formatVersions([]uint32{version})
}

func TestFailedMigrationLeavesEventUnchanged(t *testing.T) {
	b, _ := newTestRegistry(t, strings.Replace(moved, "data.customer,", "int(data.customer),", 1))
	for _, data := range []string{`{"customer": "4111"`, `{"customer": "secret"}`, `{"customer": [4111]}`} {
		e, err := read(t, b.View(), stored("Created", 0, "", data), nil)
		if string(e.Data) != data || e.SchemaVersion != 0 || e.Type != "Created" || errs.CodeOf(err) != errs.Invalid {
			t.Fatalf("%s: %+v, %v", data, e, err)
		}
		if strings.Contains(err.Error(), "4111") || strings.Contains(err.Error(), "secret") {
			t.Errorf("the error reveals a value: %v", err)
		}
	}
}

const paidMigrated = `
kind: schema
name: paid
topic: orders
type: Paid
versions:
  0: {message: shop.Paid, proto: 'syntax = "proto3"; package shop; message Paid { string buyer = 1; int64 cents = 2; }'}
  1:
    message: shop.Paid
    proto: 'syntax = "proto3"; package shop; message Paid { string payer = 1; int64 cents = 2; string by = 3; }'
    migrate: {set: {payer: data.buyer, by: '"card"'}, drop: [buyer]}
`

func TestMessagesAreMigrated(t *testing.T) {
	b, _ := newTestRegistry(t, paidMigrated)
	e, err := read(t, b.View(), stored("Paid", 0, typeProtobuf, "\n\x03Ann\x10\f\x78\x01"), nil)
	if err != nil || e.SchemaVersion != 1 || e.ContentType != typeProtobuf || string(e.Data) != "\x78\x01\n\x03Ann\x10\f\x1a\x04card" {
		t.Errorf("%+v %q, %v", e, e.Data, err)
	}
}

func TestEmptyMigrationPreservesData(t *testing.T) {
	b, _ := newTestRegistry(t, `
kind: schema
name: noted
topic: orders
type: Noted
versions:
  0: {json: {type: string}}
  1: {json: {type: string}, migrate: {}}
`)
	e, err := read(t, b.View(), stored("Noted", 0, "text/plain", ` "as \u0069t is" `), nil)
	if err != nil || e.SchemaVersion != 1 || e.ContentType != "text/plain" || string(e.Data) != ` "as \u0069t is" ` {
		t.Errorf("%+v %q, %v", e, e.Data, err)
	}
}

// Migrations that each double the payload cannot exhaust memory.
func TestMigrationSizeLimit(t *testing.T) {
	text := "kind: schema\nname: grown\ntopic: orders\ntype: Grown\nversions:\n  0: {json: {}}\n"
	for i := range 40 {
		text += fmt.Sprintf("  %d: {json: {}, migrate: {data: '[data, data]'}}\n", i+1)
	}
	b, _ := newTestRegistry(t, text)
	e, err := read(t, b.View(), stored("Grown", 0, typeJSON, `"`+strings.Repeat("x", 1<<20)+`"`), nil)
	if errs.CodeOf(err) != errs.TooLarge || e.SchemaVersion != 0 {
		t.Errorf("version %d, %v", e.SchemaVersion, err)
	}
}

func BenchmarkLatest(b *testing.B) {
	for name, migrate := range map[string]string{
		"none": "", "set": "migrate: {set: {buyer: data.customer}, drop: [customer]}",
		"data": `migrate: {data: '{"buyer": data.customer, "sum": data.total * 2.0}'}`,
	} {
		b.Run(name, func(b *testing.B) {
			registry, _ := newTestRegistry(b, "kind: schema\nname: x\ntopic: orders\ntype: Placed\nversions:\n  0: {json: {}}\n  1: {json: {}, "+migrate+"}\n")
			event := stored("Placed", 0, typeJSON, `{"customer": "Ann Example", "total": 1234.5, "state": "open", "items": [{"sku": "tv-1", "price": 900.5, "n": 1},
				{"sku": "cable", "price": 8, "n": 2}, {"sku": "phone", "price": 326, "n": 1}]}`)
			for b.ReportAllocs(); b.Loop(); {
				var v eventwire.View
				if err := eventwire.ViewRecorded(event, &v); err != nil {
					b.Fatal(err)
				}
				if _, err := registry.Latest(event, &v); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
