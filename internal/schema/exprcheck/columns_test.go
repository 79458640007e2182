package exprcheck

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// derive returns the types of a resource's columns in the order of their names, or "refused".
func derive(t *testing.T, c *Catalog, d *resource.Declaration, stored ...*resource.Declaration) string {
	t.Helper()
	derived, problems := c.DeriveColumns(d, stored)
	if len(problems) > 0 {
		return "refused"
	}
	if again, _ := c.DeriveColumns(derived, stored); string(again.Spec) != string(derived.Spec) {
		t.Errorf("a second derivation returns %s, want %s", again.Spec, derived.Spec)
	}
	types := map[string]string{}
	switch body := derived.Body.(type) {
	case *resource.View:
		for name, column := range body.Columns {
			types[name] = column.Type
		}
	case *resource.Subscription:
		for name, column := range body.To.TableMapping().Columns.Each {
			types[name] = column.Type
		}
	}
	var list []string
	for _, name := range slices.Sorted(maps.Keys(types)) {
		list = append(list, types[name])
	}
	return strings.Join(list, ",")
}

func expectColumns(t *testing.T, c *Catalog, cases map[string]string) {
	t.Helper()
	for text, want := range cases {
		if got := derive(t, c, parse(t, text)); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestDerivedColumnTypes(t *testing.T) {
	c := deployment{candidate: shop}.catalog(t)
	expectColumns(t, c, map[string]string{
		`states columns: [address, at, big, by, items, n]`:                                         "json,timestamp,integer,text,json,integer",
		`states columns: [net, note, paid, prices, ratio, status]`:                                 "decimal,text,boolean,json,real,text",
		`states split: state.items, columns: [a: item.price, b: index, c: item, d: state]`:         "decimal,integer,json,json",
		`view columns: [a: data.by.lower(), b: size(data.items), c: recorded, d: metadata.x]`:      "text,integer,timestamp,text",
		`view columns: [a: 'has(data.net) ? data.net : 0', b: data.by + data.by, c: '!data.paid']`: "decimal,text,boolean",
		`view columns: [extra: {type: real}, net: {type: text}]`:                                   "real,text",
		`view types: [Saved], columns: [n]`:                                                        "integer",
		`table columns: [at, by, items, net, ratio, whole: data]`:                                  "timestamptz,text,jsonb,numeric,double precision,",
		`table no_create: true, columns: [net]`:                                                    "",
	})
	for _, text := range []string{
		`view columns: [extra]`, `view columns: [mixed]`, `view columns: [n]`, `view columns: [nope]`, `view columns: [a: data.loose.b]`,
		`states columns: [a: state.n * 2]`, `view columns: [a: double(data.net)]`, `view columns: [a: 'data.paid ? data.at : ""']`,
		`table columns: {a: data.extra}`, `yaml kind: view, topic: undeclared, columns: [a]`,
	} {
		expectColumns(t, c, map[string]string{text: "refused"})
	}
	c = deployment{running: "state 1: {a: integer}", candidate: "state 2: {a: decimal}"}.catalog(t)
	expectColumns(t, c, map[string]string{`states columns: [a]`: "refused", `states state_version: 1, columns: [a]`: "integer"})
	expectColumns(t, c.OfCandidate(), map[string]string{`states columns: [a]`: "decimal"})
	expectColumns(t, NewCatalog(nil), map[string]string{`table columns: {a: data.after.a}`: "", `table columns: [a]`: "refused"})
}

func TestStoredColumnsKeepTheirTypes(t *testing.T) {
	c := deployment{candidate: shop}.catalog(t)
	first := parse(t, `table columns: {net: data.net}`)
	second := parse(t, `table columns: {net: {value: data.net, type: money}, by: data.by}`)
	if got := derive(t, c, parse(t, `table columns: [at, net]`), first); got != "timestamptz," {
		t.Errorf("got %q, want a type for the new column only", got)
	}
	if got := derive(t, c, parse(t, `table columns: [net]`), second, first); got != "" {
		t.Errorf("got %q, want the earlier definition, which has no type", got)
	}
	stored := parse(t, `view columns: [net: {type: decimal}]`)
	if got := derive(t, NewCatalog(nil), parse(t, `view columns: [net]`), stored); got != "decimal" {
		t.Errorf("without a handler: got %q, want the stored type", got)
	}
	if got := derive(t, NewCatalog(nil), parse(t, `view columns: [net]`), parse(t, `view columns: {net: data.net}`)); got != "refused" {
		t.Errorf("without any type: got %q, want a refusal", got)
	}
}

func TestProtobuf(t *testing.T) {
	compiled, problems := registry.Complete(t.Context(), parse(t, `yaml kind: descriptors, proto: 'syntax = "proto3"; package shop;
		import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto"; enum Status { OPEN = 0; }
		message Saved { int64 a = 1; uint64 b = 2; google.protobuf.Timestamp c = 3; google.protobuf.DoubleValue d = 4;
		Status e = 5; map<string, bool> f = 6; string order_id = 7; }'`), nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	descriptors := compiled.Body.(*resource.Descriptors)
	const columns, types = "columns: [a, b, c, d, e, f, orderId]", "integer,decimal,timestamp,real,text,json,text"

	c := NewCatalog(map[string]*Sources{"t": {Descriptors: descriptors}})
	expectColumns(t, c, map[string]string{"view " + columns: types, "states " + columns: types})
	expect(t, c, UnknownField+"?", `value data.order_id`)
	expect(t, c, UnknownField, `view types: [shop.Saved], columns: {a: data.order_id}`)

	message := messageType(decodeSet(descriptors.Descriptors), "shop.Saved")
	build := &declared.Build{Kind: &declared.Kind{State: message, Events: map[string]map[uint32]*declared.Type{"Saved": {0: message}}}}
	c = NewCatalog(map[string]*Sources{"t": {Candidate: build, Descriptors: descriptors}})
	expect(t, c, "", `unique where: state.a == "0" || state.a.startsWith("-"), value: '"" + state.b'`, `value data.a > 1`)
	expect(t, c, OperandType, `value data.a == "0"`)
	expect(t, c, UnknownValue, `value data.e == "open"`)

	// Expressions read a handler's states, but not its events.
	c = NewCatalog(map[string]*Sources{"t": {Candidate: build}})
	expectColumns(t, c, map[string]string{"view " + columns: "refused", "states " + columns: types})
	expect(t, c, UnknownField, `owners data.orderId`)
}

const conduit = `
{kind: view, name: users, topic: user, with_state: true, delete: '!state.active', indexes: [[email], [username]],
 columns: [email: state.account.email.lower(), username: state.account.username, bio: state.account.bio]}
---
{kind: view, name: articles, topic: article, with_state: true, history: true,
 columns: [slug, author, title, tags, created, updated], indexes: [[slug], [created], [author, created]]}
---
{kind: view, name: article_tags, topic: article, with_state: true, split: state.tags,
 columns: [tag: item, created], indexes: [[tag, created]]}
---
{kind: view, name: comments, topic: comment,
 columns: [article, body, author: data.by, created: data.at], indexes: [[article, created], [author]]}
---
{kind: unique, name: slug, topic: article, value: state.slug}
`

func TestCorrectApplicationsHaveNoFindings(t *testing.T) {
	sources := map[string]*Sources{}
	for name, types := range map[string]string{
		"user":    "state: {active: boolean, account~: {email: string, username: string, bio: string|null}}",
		"article": "state: {slug: string|null, author: uuid, title: string, tags: [string], created: date-time, updated~: date-time}",
		"comment": "Posted: {article: string, body: string, by: string, at: date-time}, Edited: {body: string}",
		"orders": "OrderPlaced: {total: number, region: string, items: [{sku: string, price: number}]}, " +
			"OrderPaid: {customer: string}, OrderNoted: {}, OrderDeleted: {}",
	} {
		sources[name] = &Sources{Candidate: &declared.Build{Kind: kindOf(t, types), Started: true}}
	}
	c := NewCatalog(sources)
	files := []resource.File{{Text: []byte(conduit)}}
	names, _ := filepath.Glob("../../../examples/resources/*.yaml")
	if len(names) == 0 {
		t.Fatal("found no examples")
	}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, resource.File{Name: name, Text: text})
	}
	for _, file := range files {
		all, err := resource.Read(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range all {
			derived, problems := c.DeriveColumns(d, nil)
			if findings := c.Check(derived); len(problems)+len(findings) > 0 {
				t.Errorf("%s %s: got %v and %v, want no problems or findings", d.Kind, d.Name, problems, findings)
			}
		}
	}
}

func TestSQLiteComparesDecimalsAsNumbers(t *testing.T) {
	c := deployment{candidate: shop}.catalog(t)
	const sink = "sub to: {sqlite: {file: a.db, table: a, upsert: {id: data.tax}, columns: "
	expectColumns(t, c, map[string]string{sink + "[by, net]}}": "text,real"})
	expect(t, c, UntypedColumn+"?", sink+"{a: data.net}}}", sink+"{a: data.at}}}")
	expect(t, c, "", sink+"{a: {value: data.net, type: real}, b: timestamp(data.at)}}}")
}

func TestSQLiteKeepsTheDigitsOfAnUnsignedID(t *testing.T) {
	c := deployment{candidate: "Saved: {by: string, serial: uint64}"}.catalog(t)
	const sink = "sub to: {sqlite: {file: a.db, table: a, upsert: {id: key}, columns: [by, serial]}}"
	expectColumns(t, c, map[string]string{sink: "text,"})
}
